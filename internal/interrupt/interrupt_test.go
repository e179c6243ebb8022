package interrupt

import (
	"context"
	"errors"
	"os"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

func TestSignalsEndTheLoadAndThenStopTheRun(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		signals := make(chan os.Signal)
		var restored atomic.Bool
		ctx, wait := followSignals(signals, func() { restored.Store(true) })
		defer wait()
		run, control := ForRun(ctx)
		defer control.Stop(nil)
		load := BeginLoad(run)

		signals <- syscall.SIGTERM
		signals <- syscall.SIGTERM // a copy
		time.Sleep(time.Second)
		signals <- syscall.SIGHUP
		synctest.Wait()
		if load.Err() == nil || run.Err() != nil || restored.Load() {
			t.Errorf("got %v for the load and %v for the run, want only the load to end", load.Err(), run.Err())
		}

		signals <- os.Interrupt
		time.Sleep(time.Second)
		if !errors.Is(context.Cause(run), ErrSignal) || !restored.Load() {
			t.Errorf("got %v, want a stopped run and the default handling of signals", context.Cause(run))
		}
	})
}

func TestRunIsStoppedUnlessASignalEndsItsLoad(t *testing.T) {
	for _, c := range []struct {
		cause              error
		loadBegan, stopped bool
	}{{ErrSignal, true, false}, {ErrSignal, false, true}, {errors.New("the engine is gone"), true, true}} {
		synctest.Test(t, func(t *testing.T) {
			parent, cancel := context.WithCancelCause(t.Context())
			run, control := ForRun(parent)
			defer control.Stop(nil)
			if c.loadBegan {
				BeginLoad(run)
			}

			cancel(c.cause)
			synctest.Wait()
			if stopped := run.Err() != nil; stopped != c.stopped {
				t.Errorf("%+v: stopped: %t", c, stopped)
			}
		})
	}
}

func TestDeadlineOutlastsTheFirstSignal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		signals := make(chan os.Signal)
		ctx, wait := followSignals(signals, func() {})
		defer wait()
		parent, cancel := WithDeadline(ctx, time.Now().Add(time.Minute))
		defer cancel()
		run, _ := ForRun(parent)
		BeginLoad(run)

		signals <- os.Interrupt
		<-run.Done()
		if got := context.Cause(run); !errors.Is(got, ErrDeadline) {
			t.Errorf("got %v, want %v", got, ErrDeadline)
		}

		signals <- os.Interrupt // ends the goroutine
		time.Sleep(time.Second)
	})
}
