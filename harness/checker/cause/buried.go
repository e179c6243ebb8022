package cause

import (
	"time"

	"cartwheel/harness/history/timeline"
)

// A LostPut has the facts that tell a buried write from an ordinary loss.
type LostPut struct {
	Sent          time.Duration
	FollowsDelete bool // a delete of its key was acknowledged before it was sent
	EndsEmpty     bool // the final reads that lack it show no value at all
	SkewExplains  bool // a skewed clock may have given that delete the later timestamp
}

// IsBuried reports whether an older delete appears to have won over the put. After a crash, that
// delete may simply be the last write that reached the disk.
func (p LostPut) IsBuried(faults timeline.Faults) bool {
	return p.FollowsDelete && p.EndsEmpty &&
		(p.SkewExplains || !faults.Losing(timeline.LosesMemory).Spans().Overlap(p.Sent, timeline.Forever))
}
