package docker

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"cartwheel/harness"
	"cartwheel/internal/ctxtime"
)

const (
	// setupRetryTimeout is how long a failing command is tried again after all nodes have opened
	// their port. A store that listens may still have to elect a leader.
	setupRetryTimeout    = time.Minute
	setupRetryPause      = time.Second // between two attempts
	setupOutputTailBytes = 4 << 10     // how many trailing bytes of output an error includes
)

// Exit statuses with which shells and the engine report a command that could not be run.
const (
	exitNotExecutable = 126
	exitNotFound      = 127
)

// A setupRunner runs the commands of [Custom.Once] in order. A command that runs or has succeeded
// is never started again, even if callers stop waiting for it.
type setupRunner struct {
	steps int
	// run runs a command and waits for it to exit.
	run func(ctx context.Context, step int) (output string, status int, err error)
	// listening reports whether all nodes have opened the port for clients
	listening func(ctx context.Context) bool

	running sync.WaitGroup
	abort   atomic.Pointer[context.CancelFunc] // cancels the last attempt

	busy         chan struct{} // holds a token while the fields below are used
	next         int           // the first command that has not succeeded
	attempt      chan error    // receives the result of the running command; nil if none runs
	lastErr      error         // the last attempt's error
	failingSince time.Time     // time of the first failure after all nodes were listening
}

// runRemaining runs the remaining commands, up to the first failure. It calls ready before each.
func (s *setupRunner) runRemaining(ctx context.Context, ready func() error) error {
	if err := lock(ctx, s.busy); err != nil {
		return err
	}
	defer unlock(s.busy)

	for ; s.next < s.steps; s.next++ {
		if s.attempt == nil {
			if errors.Is(s.lastErr, harness.ErrSetup) || s.lastErr != nil && !ctxtime.Sleep(ctx, setupRetryPause) {
				return s.lastErr
			}
			if err := ready(); err != nil {
				return err
			}
			attempt, step := make(chan error, 1), s.next
			s.attempt = attempt
			own, abort := context.WithCancel(context.WithoutCancel(ctx))
			s.abort.Store(&abort)
			s.running.Go(func() {
				defer abort()
				attempt <- s.runStep(own, step)
			})
		}

		select {
		case s.lastErr = <-s.attempt:
			s.attempt = nil
		case <-ctx.Done():
			if s.lastErr != nil {
				return s.lastErr
			}
			return fmt.Errorf("once[%d] still runs", s.next)
		}

		switch {
		case s.lastErr == nil:
			s.failingSince = time.Time{}
			continue
		case s.failingSince.IsZero():
			if s.listening(ctx) {
				s.failingSince = time.Now()
			}
		case time.Since(s.failingSince) >= setupRetryTimeout:
			s.lastErr = fmt.Errorf("%w for %v: %w", harness.ErrSetup, setupRetryTimeout, s.lastErr)
		}
		return s.lastErr
	}
	return nil
}

// close stops waiting for a command that still runs.
func (s *setupRunner) close() {
	if abort := s.abort.Load(); abort != nil {
		(*abort)()
	}
	s.running.Wait()
}

// runStep runs a command once. The error is [harness.ErrSetup] if another attempt is useless or
// unsafe.
func (s *setupRunner) runStep(ctx context.Context, step int) error {
	output, status, err := s.run(ctx, step)
	if err != nil { // it may still run
		return fmt.Errorf("%w: once[%d]: %w", harness.ErrSetup, step, err)
	}
	if status == 0 {
		return nil
	}
	output = strings.ToValidUTF8(output[max(0, len(output)-setupOutputTailBytes):], "")
	err = fmt.Errorf("once[%d]: exit status %d: %s", step, status, strings.TrimSpace(output))
	if status == exitNotExecutable || status == exitNotFound {
		return fmt.Errorf("%w: %w", harness.ErrSetup, err)
	}
	return err
}
