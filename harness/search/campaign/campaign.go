package campaign

import (
	"context"
	"errors"
	"iter"
	"time"
)

// saveInterval is the interval between checkpoints. A crash loses at most this much finished work.
const saveInterval = 2 * time.Second

// A Campaign runs tests of type T and tallies their results of type R. Its functions other than
// Pool are never called concurrently.
type Campaign[T, R any] struct {
	Tests iter.Seq[T] // read as workers become free, so a test may depend on earlier results
	Pool  Pool[T, R]
	// Tally counts a result. After Tally has returned false no further test starts, but Tally still
	// receives the results of the tests that are running.
	Tally func(R) (more bool)
	// Save stores the tally: before the first test, every few seconds, and at the end. Optional.
	Save func() error
	// Progress prints the tally, at the growing intervals of a [ProgressBackoff]. Optional.
	Progress func()
}

// Run returns when all tests have ended. An error means that ctx is done, that a test could not be
// run, or that the tally could not be saved. A test that fails is a result, not an error.
func (c Campaign[T, R]) Run(ctx context.Context) error {
	if c.Save == nil {
		c.Save = func() error { return nil }
	}
	if err := c.Save(); err != nil { // detect an unwritable checkpoint before doing any work
		return err
	}

	var saveErr error
	var saved time.Time
	lines := NewProgressBackoff()
	err := c.Pool(ctx, c.Tests, func(r R) bool {
		more := c.Tally(r)
		if saveErr == nil && time.Since(saved) >= saveInterval {
			saveErr, saved = c.Save(), time.Now()
		}
		if c.Progress != nil && lines.IsDue() {
			c.Progress()
		}
		return more && saveErr == nil
	})
	return errors.Join(err, saveErr, c.Save())
}

// Range yields count numbers, counted up from first.
func Range[N int | uint64](first N, count int) iter.Seq[N] {
	return func(yield func(N) bool) {
		for i := range count {
			if !yield(first + N(i)) {
				return
			}
		}
	}
}

// A ProgressBackoff keeps the log of a long campaign short. Lines of progress are five seconds
// apart at first, and ten minutes at most.
type ProgressBackoff struct{ begin, last time.Time }

// NewProgressBackoff returns a ProgressBackoff that starts now.
func NewProgressBackoff() *ProgressBackoff { return &ProgressBackoff{time.Now(), time.Now()} }

// IsDue reports whether it is time for the next line.
func (b *ProgressBackoff) IsDue() bool {
	if time.Since(b.last) < min(5*time.Second+b.last.Sub(b.begin)/4, 10*time.Minute) {
		return false
	}
	b.last = time.Now()
	return true
}
