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

// agreed returns own, unless a majority is ahead of it, or behind it, by more than the tolerance.
// Then it returns the nearest clock of that majority. It returns false if the unknown clocks could
// change the result.
func (v clockVotes) agreed(own time.Time) (time.Time, bool) {
	isAhead := func(t time.Time) bool { return t.Sub(own) > Tolerance }
	isBehind := func(t time.Time) bool { return own.Sub(t) > Tolerance }

	known, m := v.peerOrigins, v.majority
	switch {
	case m <= 1:
		return own, true
	case len(known) >= m && isAhead(known[len(known)-m]):
		return known[len(known)-m], true
	case len(known) >= m && isBehind(known[m-1]):
		return known[m-1], true
	}

	// With this node, a majority is not ahead, and a majority is not behind.
	return own, len(known) >= m-1 && !isAhead(known[m-2]) && !isBehind(known[len(known)-m+1])
}

// bounds returns the earliest and the latest clock that may be right. They differ only while no
// majority decides. last has all clocks that were ever known, including those of v.
func (v clockVotes) bounds(own time.Time, last clockVotes) (earliest, latest time.Time) {
	if agreed, ok := v.agreed(own); ok {
		return agreed, agreed
	}
	// An old answer may confirm this node's clock, so that a wrong peer gains nothing when another
	// one stops. It never overrules that clock, which may have been corrected since.
	if agreed, ok := last.agreed(own); ok && agreed.Equal(own) {
		return own, own
	}

	earliest, latest = own, own
	if known := last.peerOrigins; len(known) > 0 {
		if own.Sub(known[0]) > Tolerance {
			earliest = known[0]
		}
		if known[len(known)-1].Sub(own) > Tolerance {
			latest = known[len(known)-1]
		}
	}
	return earliest, latest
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
