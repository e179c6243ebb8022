package interrupt

import (
	"context"
	"errors"
	"os"
	"os/signal"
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
// stops the runs of that context, and a third one ends the process. Only main calls OnSignals.
func OnSignals() context.Context {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	if !signal.Ignored(syscall.SIGHUP) { // as under nohup
		signal.Notify(signals, syscall.SIGHUP)
	}
	return followSignals(signals, func() { signal.Reset(os.Interrupt, syscall.SIGTERM) })
}

func followSignals(signals <-chan os.Signal, restoreDefaults func()) context.Context {
	final, onSecond := context.WithCancelCause(context.Background())
	ctx, onFirst := context.WithCancelCause(context.WithValue(final, finalKey{}, final))

	go func() {
		<-signals
		first := time.Now()
		onFirst(ErrSignal)

		// When a terminal closes, both the shell and the kernel send SIGHUP.
		for <-signals == syscall.SIGHUP || time.Since(first) < duplicateSignalWindow {
		}
		onSecond(ErrSignal)

		time.Sleep(duplicateSignalWindow)
		restoreDefaults()
	}()
	return ctx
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
