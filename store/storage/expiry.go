package storage

import (
	"slices"
	"time"

	"cartwheel/store"
	"cartwheel/store/clock"
	"cartwheel/store/version"
)

// versionsMax limits the versions of a key, expired ones included. It matters only while these
// cannot be removed, because the clocks of too few members are known.
const versionsMax = 10 * store.SiblingsMax

// A ClusterClock is the time by which values expire, as the members of a cluster agree on it.
type ClusterClock interface {
	// Now returns the best estimate of the time.
	Now() time.Time
	// Passed returns a time that a majority's clocks have reached. Only what expired by then may be
	// removed for good.
	Passed() time.Time
}

// A localClock is the ClusterClock of a node without peers.
type localClock struct{ clock.Clock }

func (c localClock) Passed() time.Time { return c.Now() }

// crowded reports whether a write may bring a key to the size of a warning. Only then are expired
// versions removed: what stays cannot be removed too early.
func crowded(s version.Set, w Write) bool {
	return len(s.Versions)+1 >= store.SiblingsWarn ||
		valueBytes(s)+len(w.Value) >= store.ObjectSizeBytesWarn
}

// counted returns the versions that count towards the limit of siblings. Expired ones do not,
// unless the key can hold no more of them.
func (r *Replica) counted(s version.Set, w Write) version.Set {
	if n := len(s.Versions); n < store.SiblingsMax || n >= versionsMax ||
		valueBytes(s)+len(w.Value) > store.ObjectSizeBytesMax {
		return s
	}
	return withoutExpired(s, r.opts.Expiry.Now())
}

// withoutExpired returns s without the versions that have expired at a time.
func withoutExpired(s version.Set, at time.Time) version.Set {
	s.Versions = slices.DeleteFunc(slices.Clone(s.Versions), func(v version.Version) bool {
		return v.Expires != 0 && v.Expires <= at.UnixNano()
	})
	return s
}

// mayLive reports whether a set has a value with a time to live that is not over for certain: by
// this node's clock and by a majority's.
func (r *Replica) mayLive(s version.Set) bool {
	return slices.ContainsFunc(s.Versions, func(v version.Version) bool {
		return v.Expires != 0 &&
			v.Expires > min(r.opts.Clock.Now().UnixNano(), r.opts.Expiry.Passed().UnixNano())
	})
}
