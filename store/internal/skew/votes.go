package skew

import (
	"slices"
	"time"
)

// clockVotes holds the peers' clocks. A clock is represented by its origin: the wall time that it
// showed when this node's monotonic clock was zero. The methods take and return origins.
type clockVotes struct {
	// Size of a majority of the members, including this node; 0 until they are known.
	majority    int
	peerOrigins []time.Time // the known origins, in ascending order
}

// clampToMajority returns own, unless a majority is ahead of it, or behind it, by more than the
// tolerance. Then it returns the nearest clock of that majority.
func (v clockVotes) clampToMajority(own time.Time) time.Time {
	if v.majority == 0 || len(v.peerOrigins) < v.majority {
		return own
	}
	if ahead := v.peerOrigins[len(v.peerOrigins)-v.majority]; ahead.Sub(own) > Tolerance {
		return ahead
	}
	if behind := v.peerOrigins[v.majority-1]; own.Sub(behind) > Tolerance {
		return behind
	}
	return own
}

// reachedByMajority returns the latest time that a majority has reached, or false if too few clocks
// are known.
func (v clockVotes) reachedByMajority(own time.Time) (time.Time, bool) {
	if v.majority == 0 || len(v.peerOrigins)+1 < v.majority {
		return time.Time{}, false
	}
	all := v.sortedWith(own)
	return all[len(all)-v.majority], true
}

// median returns the median of all known clocks. Of two, it returns the one farther from own.
func (v clockVotes) median(own time.Time) time.Time {
	all := v.sortedWith(own)
	low, high := all[(len(all)-1)/2], all[len(all)/2]
	if own.Sub(low) > high.Sub(own) {
		return low
	}
	return high
}

func (v clockVotes) sortedWith(own time.Time) []time.Time {
	at, _ := slices.BinarySearchFunc(v.peerOrigins, own, time.Time.Compare)
	return slices.Insert(slices.Clip(v.peerOrigins), at, own)
}
