package gotest

import (
	"context"
	"errors"
	"flag"
	"os"
	"time"
)

// DisableCache keeps "go test" from reusing the result of this binary. It caches a result only
// together with the log of the files that the binary has read (saveOutput in cmd/go/internal/test).
func DisableCache() {
	if log := flag.Lookup("test.testlogfile"); log != nil && log.Value.String() != "" {
		_ = os.Remove(log.Value.String()) // an earlier call may have removed it
	}
}

// SkipRemainingTests keeps further tests from starting once one has failed.
func SkipRemainingTests() { _ = flag.Set("test.failfast", "true") }

var processStart = time.Now()

func timeout() time.Duration {
	f := flag.Lookup("test.timeout")
	if f == nil {
		return 0
	}

	limit, _ := time.ParseDuration(f.Value.String()) // package flag has printed it
	return limit
}

// Deadline returns the earliest time at which the binary may time out, or zero. It is for code that
// has no *testing.T to ask.
func Deadline() time.Time {
	if timeout() <= 0 {
		return time.Time{}
	}
	return processStart.Add(timeout())
}

// ErrTimeout is the cause with which a context from [BeforeTimeout] ends.
var ErrTimeout = errors.New(`the time limit of "go test" is nearly over (raise it with -timeout)`)

// cleanupTimeMax is enough to heal faults and to remove containers.
const cleanupTimeMax = time.Minute

// BeforeTimeout returns a context that ends early enough for a run to clean up before the binary's
// deadline. That is a minute earlier, or a third of the timeout if that is less.
func BeforeTimeout(parent context.Context, deadline time.Time) (context.Context, context.CancelFunc) {
	if deadline.IsZero() {
		return context.WithCancel(parent)
	}
	return context.WithDeadlineCause(parent, deadline.Add(-min(cleanupTimeMax, timeout()/3)), ErrTimeout)
}
