package property

import (
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/timeline"
	"cartwheel/harness/history"
	"cartwheel/internal/checker/nodestate"
)

// A span is a stretch of time.
type span struct{ from, to time.Duration }

func (s span) overlap(o span) time.Duration { return max(0, min(s.to, o.to)-max(s.from, o.from)) }

// A request is a completed operation of a client.
type request struct {
	span
	node          harness.NodeID
	write, served bool
	err           string
	timedOut      bool
	line          int // the index of its completion
}

// requestsOf returns the requests of a history in the order of their completions.
func requestsOf(h []harness.Op) (all []request) {
	pairs := slices.DeleteFunc(history.Pairs(h), func(p history.Pair) bool {
		return p.Completion < 0 || h[p.Invoke].Process < 0 || h[p.Completion].GivenUp
	})
	slices.SortFunc(pairs, func(a, b history.Pair) int { return a.Completion - b.Completion })
	for _, p := range pairs {
		inv, done := &h[p.Invoke], &h[p.Completion]
		mismatch := done.Kind == harness.Fail && done.Error == "" // see harness.ErrOtherValue
		all = append(all, request{
			span{inv.Time, done.Time},
			inv.Node, inv.Changes(), done.Kind == harness.OK || mismatch,
			done.Error, nodestate.TimedOut(*done, done.Time-inv.Time), done.Index,
		})
	}
	return all
}

// outages returns the spans in which the store served no write, or no read. A span counts only if
// requests failed on every node: a store with one primary rejects writes on all other nodes.
func outages(requests []request, writes bool) (all []span) {
	nodes := make(map[harness.NodeID]bool)
	for _, r := range requests {
		nodes[r.node] = true
	}
	var lastServed time.Duration
	asked := make(map[harness.NodeID]time.Duration) // when its last request ended
	// Nobody asks a node while its clients restart. If it has not failed since such a gap began, it
	// may have been back all along.
	idle := make(map[harness.NodeID]time.Duration)
	from, failed := timeline.Forever, make(map[harness.NodeID]bool)
	for i, r := range requests {
		ends := r.served && r.write == writes
		if !r.served {
			from, failed[r.node] = min(from, max(r.from, lastServed)), true
			delete(idle, r.node)
		} else if _, was := idle[r.node]; !was && r.from-asked[r.node] >= downMin {
			idle[r.node] = asked[r.node]
		}
		if (ends || i == len(requests)-1) && len(failed) == len(nodes) {
			to := r.to
			if since, was := idle[r.node]; was && ends {
				to = max(from, since)
			}
			all = append(all, span{from, to})
		}
		asked[r.node] = r.to
		if ends {
			lastServed, from = r.to, timeline.Forever
			clear(failed)
		}
	}
	return all
}

// faultFree returns the periods of the load outside of all faults and their recovery times.
func faultFree(faults []fault, recovery, end time.Duration) (free []span) {
	var from time.Duration
	for _, f := range faults {
		if to := min(f.Begun, end); to > from {
			free = append(free, span{from, to})
		}
		from = max(from, min(f.Healed, end)+recovery)
	}
	if end > from {
		free = append(free, span{from, end})
	}
	return free
}
