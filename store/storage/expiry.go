package storage

import (
	"slices"
	"time"

	"cartwheel/store"
	"cartwheel/store/clock"
	"cartwheel/store/version"
)

// versionsMax limits the versions of a key, including expired ones. It matters only while expired
// versions cannot be removed, because the clocks of too few members are known.
const versionsMax = 10 * store.SiblingsMax

// A ClusterClock is the time by which values expire, as the members of a cluster agree on it.
type ClusterClock interface {
	// Now returns the earliest time that it may be. Readers do not see values that expired before
	// it.
	Now() time.Time
	// Latest returns the latest time that it may be, from which a time to live counts.
	Latest() time.Time
	// Passed returns a time that the clocks of a majority have reached. Only values that expired
	// before it may be removed permanently.
	Passed() time.Time
}

// A localClock is the ClusterClock of a node without peers.
type localClock struct{ clock.Clock }

func (c localClock) Latest() time.Time { return c.Now() }
func (c localClock) Passed() time.Time { return c.Now() }

// mayReachSizeWarning reports whether a write may bring a key to the warning threshold for siblings
// or size. Expired versions are removed only then, which limits the harm of a wrong clock.
func mayReachSizeWarning(s version.Set, w Write) bool {
	return len(s.Versions)+1 >= store.SiblingsWarn || valueBytes(s)+len(w.Value) >= store.ObjectSizeBytesWarn
}

// versionsTowardLimit returns the versions that count toward the sibling limit. Expired versions
// count only if the key has reached versionsMax or its size limit.
func (r *Replica) versionsTowardLimit(s version.Set, w Write) version.Set {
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

// hasUnexpiredValue reports whether a set has a value with a TTL that has not yet expired by this
// node's clock, or by the clocks of a majority.
func (r *Replica) hasUnexpiredValue(s version.Set) bool {
	return slices.ContainsFunc(s.Versions, func(v version.Version) bool {
		return v.Expires != 0 && v.Expires > min(r.opts.Clock.Now().UnixNano(), r.opts.Expiry.Passed().UnixNano())
	})
}
