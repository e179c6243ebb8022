package nemesis

import (
	"fmt"
	"time"

	"cartwheel/harness"
)

const (
	startAttemptsMin                 = 3
	startBackoffMin, startBackoffMax = 100 * time.Millisecond, 5 * time.Second
)

// retryWithin calls start until it succeeds or the policy gives up, with exponential backoff. It
// also gives up if wait, which makes the pauses, returns false.
func retryWithin(p *harness.RestartPolicy, start func() error, wait func(time.Duration) bool) error {
	err := start()
	deadline := time.Now().Add(p.Limit)
	for tries, pause := 1, startBackoffMin; err != nil; tries, pause = tries+1, min(2*pause, startBackoffMax) {
		left := time.Until(deadline)
		if p.Interrupted() || tries >= startAttemptsMin && p.IsHopeless() {
			left = 0
		}
		if left <= 0 && tries >= startAttemptsMin || !wait(max(startBackoffMin, min(pause, left))) {
			p.OnGiveUp()
			return fmt.Errorf("gave up after %d tries: %w", tries, err)
		}
		err = start()
	}
	return nil
}
