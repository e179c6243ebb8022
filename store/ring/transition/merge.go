package transition

import (
	"fmt"
	"maps"
	"slices"

	"cartwheel/store"
	"cartwheel/store/ring"
)

// Merge joins what two nodes know. It is commutative, associative and idempotent.
//
// The result starts with the oldest version of the history that has settled further. If the
// histories have different versions under one number, the higher-ranking one stays, with all
// versions after it (see outranks), and the progress recorded for the other is discarded.
//
// The error is ErrForked if the histories belong to different clusters, or settled on different
// layouts. The latter happens only if one of them comes from a node that was removed by force, or
// that was restored to a layout in which it was the only member.
func Merge(a, b History) (History, error) {
	switch {
	case len(a.live) == 0:
		a, b = b, a
		fallthrough
	case len(b.live) == 0:
		return a, nil
	}
	if a.Oldest().Number < b.Oldest().Number {
		a, b = b, a
	}

	// a has settled further. Versions that only b has come after those that both have.
	old := a.Oldest()
	if at, ok := b.version(old.Number); ok && at.ID != old.ID || a.cluster != b.cluster || !a.knowsMembersOf(b) {
		return History{}, fmt.Errorf("version %d of cluster %016x, version %d of %016x: %w",
			old.Number, a.cluster, b.Newest().Number, b.cluster, ErrForked)
	}

	common, winner := resolveFork(a, b)
	out := History{cluster: a.cluster, removed: union(a.removed, b.removed)}
	out.swept = max(a.swept, b.swept)
	for _, v := range winner.live {
		if v.Number < old.Number {
			continue
		}
		for _, other := range []History{a, b} {
			if o, ok := other.version(v.Number); ok && o.ID == v.ID {
				v.synced = union(v.synced, o.synced)
			}
		}
		out.live = append(out.live, v)
	}

	for _, h := range []History{a, b} {
		most := h.Newest().Number
		if !winner.Knows(h.Newest()) { // discard acks of versions that lost
			most = min(most, common)
		}
		for n, number := range h.ack {
			out.ack = withRaisedEntry(out.ack, n, min(number, most))
		}
		for n, number := range h.syncAck {
			out.syncAck = withRaisedEntry(out.syncAck, n, min(number, most))
		}
	}
	return out.dropUnusedVersions(), nil
}

// knowsMembersOf reports whether the members that earlier has settled on are members in h, or were
// removed. Otherwise h does not continue earlier.
func (h History) knowsMembersOf(earlier History) bool {
	return !slices.ContainsFunc(earlier.Oldest().Layout.Roles(), func(r ring.Role) bool {
		_, isMember := h.Member(r.ID)
		return !isMember && !h.Fenced(r.ID)
	})
}

// resolveFork returns the number of the newest version that both know, and the history whose later
// versions stay. a has settled at least as far as b.
func resolveFork(a, b History) (common uint64, winner History) {
	common = a.Oldest().Number
	if b.Newest().Number < common {
		return b.Newest().Number, a
	}

	for number := common; ; number++ {
		x, inA := a.version(number)
		y, inB := b.version(number)
		switch {
		case !inA:
			return common, b // b may have no further version either
		case !inB:
			return common, a
		case x.ID == y.ID:
		case y.outranks(x):
			return common, b
		default:
			return common, a
		}
		common = number
	}
}

func (h History) version(number uint64) (Version, bool) {
	if len(h.live) == 0 || number < h.live[0].Number || number > h.Newest().Number {
		return Version{}, false
	}
	return h.live[number-h.live[0].Number], true
}

func union[V any](a, b map[store.NodeID]V) map[store.NodeID]V {
	if len(a)+len(b) == 0 {
		return nil
	}
	out := maps.Clone(a)
	if out == nil {
		out = map[store.NodeID]V{}
	}
	maps.Copy(out, b)
	return out
}
