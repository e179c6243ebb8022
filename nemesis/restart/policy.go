package restart

import (
	"context"
	"errors"
	"fmt"
	"time"
)

// ErrGivenUp marks the last error of a node that did not start within its [Policy].
var ErrGivenUp = errors.New("gave up")

const (
	minAttempts              = 3
	initialBackoff, pauseMax = 100 * time.Millisecond, 5 * time.Second
)

// A Policy says when to give up. A node always gets three tries.
type Policy struct {
	Limit time.Duration   // from the first failure until the last try
	Stop  <-chan struct{} // closed if the run is interrupted; optional

	Useless func() bool // reports that tries beyond those three would fail, too; optional
	GivenUp func()      // called when a node has had its tries; optional
}

// Interrupted reports whether the run was interrupted, so that nodes get less than the Limit.
func (p Policy) Interrupted() bool {
	select {
	case <-p.Stop:
		return true
	default:
		return false
	}
}

type policyKey struct{}

// NewContext returns a context that carries a policy.
func NewContext(ctx context.Context, p Policy) context.Context {
	return context.WithValue(ctx, policyKey{}, p)
}

// FromContext returns the policy of a context, if it has one.
func FromContext(ctx context.Context) (p Policy, ok bool) {
	p, ok = ctx.Value(policyKey{}).(Policy)
	return p, ok
}

// Retry calls start until it succeeds, with exponential backoff. It also gives up if wait, which
// makes the pauses, returns false.
func (p Policy) Retry(start func() error, wait func(time.Duration) bool) error {
	err := start()
	deadline := time.Now().Add(p.Limit)
	for tries, pause := 1, initialBackoff; err != nil; tries, pause = tries+1, min(2*pause, pauseMax) {
		left := time.Until(deadline)
		if p.Interrupted() || tries >= minAttempts && p.Useless != nil && p.Useless() {
			left = 0
		}
		if left <= 0 && tries >= minAttempts || !wait(max(initialBackoff, min(pause, left))) {
			if p.GivenUp != nil {
				p.GivenUp()
			}
			return fmt.Errorf("%w after %d tries: %w", ErrGivenUp, tries, err)
		}
		err = start()
	}
	return nil
}
