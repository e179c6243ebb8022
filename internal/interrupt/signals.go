package interrupt

import (
	"context"
	"errors"
	"os"
	"os/signal"
	"sync"
	"syscall"
	"time"
)

// ErrSignal is the cause with which a signal ends a context. It matches [context.Canceled].
var ErrSignal error = signalError{}

type signalError struct{}

func (signalError) Error() string { return "the command was interrupted" }
func (signalError) Unwrap() error { return context.Canceled }

// duplicateSignalWindow is the time in which further signals count as copies of the first.
// timeout(1), for example, signals both its child and its process group.
const duplicateSignalWindow = 200 * time.Millisecond

// OnSignals returns a context that ends with the first SIGINT, SIGTERM or SIGHUP. A second signal
// stops the runs of that context, and a third one ends the process. Only main calls OnSignals, and
// it calls stop once.
func OnSignals() (ctx context.Context, stop func()) {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	if !signal.Ignored(syscall.SIGHUP) { // as under nohup
		signal.Notify(signals, syscall.SIGHUP)
	}

	ctx, wait := followSignals(signals, func() { signal.Reset(os.Interrupt, syscall.SIGTERM) })
	return ctx, func() {
		signal.Stop(signals)
		close(signals)
		wait()
	}
}

// followSignals reads signals until the second one, or until the channel is closed.
func followSignals(signals <-chan os.Signal, restoreDefaults func()) (ctx context.Context, wait func()) {
	final, onSecond := context.WithCancelCause(context.Background())
	ctx, onFirst := context.WithCancelCause(context.WithValue(final, finalKey{}, final))

	var following sync.WaitGroup
	following.Go(func() {
		var first time.Time
		for s := range signals {
			switch {
			case first.IsZero():
				first = time.Now()
				onFirst(ErrSignal)
			case s == syscall.SIGHUP: // when a terminal closes, both the shell and the kernel send it
			case time.Since(first) >= duplicateSignalWindow:
				onSecond(ErrSignal)
				time.Sleep(duplicateSignalWindow)
				restoreDefaults()
				return
			}
		}
	})
	return ctx, following.Wait
}

// SurviveClosedOutput makes writes to a closed pipe fail, instead of ending the process. It does
// not ignore SIGPIPE, because child processes would inherit that.
func SurviveClosedOutput() { signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE) }

// IgnoreClosedOutput returns nil for the error of a write to a closed pipe or terminal, and any
// other error as it is.
func IgnoreClosedOutput(err error) error {
	if errors.Is(err, syscall.EPIPE) || errors.Is(err, syscall.EIO) {
		return nil
	}
	return err
}
