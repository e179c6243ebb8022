package runner

import (
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/uptime"
)

// A store that never repairs must converge only on keys that no fault has disturbed. So its load goes
// on after the last fault until it has written such keys. Otherwise nothing would show whether the
// store replicates at all.

const (
	undisturbedWriteTime = 2 * time.Second  // from the first use of such a key
	newKeyWaitMax        = 30 * time.Second // a workload need not begin new keys
)

// recoveredAt returns from when on the faults so far no longer disturb writes.
func (s *scheduler) recoveredAt() time.Duration {
	healed := time.Duration(s.recoveries.lastHeal.Load())
	if s.recoveries.underway.Load() > 0 {
		healed = s.now()
	}
	return healed + uptime.AllowedRecoveryTime(s.opts.Workload.Terms.TimeLimits)
}

// noteNewKey remembers when the first key was begun that no fault has disturbed.
func (s *scheduler) noteNewKey() {
	if s.undisturbedKeyAt < s.recoveredAt() {
		s.undisturbedKeyAt = s.lastInvocation
	}
}

// undisturbedLoadEnd returns until when the load must last for such keys, or 0.
func (s *scheduler) undisturbedLoadEnd() time.Duration {
	w := &s.opts.Workload
	if w.Terms.Repair != harness.RepairNever || w.UnconvergedKeys == nil || len(s.recoveries.all) == 0 {
		return 0
	}
	if recovered := s.recoveredAt(); s.undisturbedKeyAt < recovered {
		return recovered + newKeyWaitMax
	}
	return s.undisturbedKeyAt + undisturbedWriteTime
}
