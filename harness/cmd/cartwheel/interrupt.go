package main

import "context"

const interruptNote = "interrupted: the load ends, and the final state is checked; press Ctrl-C again to skip that"

// onInterrupt calls saveKnownResults when ctx ends. CI services kill a job seconds after they have
// signalled it, and a run may need longer to end. The final results replace the saved ones, so errors
// need no report. stop waits for a call that has begun.
func onInterrupt(ctx context.Context, saveKnownResults func()) (stop func()) {
	saved := make(chan struct{})
	cancel := context.AfterFunc(ctx, func() {
		defer close(saved)
		saveKnownResults()
	})

	return func() {
		if !cancel() {
			<-saved
		}
	}
}
