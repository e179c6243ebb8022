package export

import (
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/history/calls"
)

// withOverlappingWrites returns the evidence, and the writes that overlapped one of its requests to
// the same key.
func withOverlappingWrites(evidence, all []calls.Call) (found []calls.Call) {
	for _, c := range all {
		isPartner := func(e calls.Call) bool {
			return e == c || e.Inv.Key == c.Inv.Key && c.Inv.IsWrite() && e.Completed() && c.Completed() &&
				e.Inv.Time < c.Done.Time && c.Inv.Time < e.Done.Time
		}
		if slices.ContainsFunc(evidence, isPartner) {
			found = append(found, c)
		}
	}
	return found
}

// groupOverlapping merges requests that overlapped into one step, unless a fault was injected or
// healed between their beginnings. Each request takes the first lane that is free.
func groupOverlapping(requests, faults []step) (groups []step) {
	var laneEnds []time.Duration // of the last group
	for _, s := range requests {
		last, r := len(groups)-1, s.requests[0]
		isBetween := func(f step) bool { return groups[last].began < f.ended && f.ended < s.began }

		switch {
		case last < 0 || s.began >= groups[last].ended || slices.ContainsFunc(faults, isBetween):
			groups, laneEnds = append(groups, s), []time.Duration{s.ended}
		case r.f == harness.Get && r.client > 0: // the context of a later write must not cover the group
			s.began, s.ended = groups[last].began, groups[last].began
			groups = slices.Insert(groups, last, s)
		default:
			r.lane = slices.IndexFunc(laneEnds, func(end time.Duration) bool { return end <= s.began })
			if r.lane < 0 {
				r.lane, laneEnds = len(laneEnds), append(laneEnds, groups[last].began)
			}

			// A longer pause might end the overlap.
			r.pause, laneEnds[r.lane] = (s.began - laneEnds[r.lane]).Truncate(waitUnit), s.ended
			groups[last].requests = append(groups[last].requests, r)
			groups[last].ended = max(groups[last].ended, s.ended)
		}
	}
	return groups
}

// lanes returns the requests of each lane, in order.
func (s step) lanes() (lanes [][]request) {
	for _, r := range s.requests {
		if r.lane == len(lanes) {
			lanes = append(lanes, nil)
		}
		lanes[r.lane] = append(lanes[r.lane], r)
	}
	return lanes
}

func (s step) isConcurrent() bool { return len(s.lanes()) > 1 }

// hasRacingWrites reports whether several lanes write.
func (s step) hasRacingWrites() bool {
	onlyReads := func(lane []request) bool { return !slices.ContainsFunc(lane, request.isWrite) }
	return len(slices.DeleteFunc(s.lanes(), onlyReads)) > 1
}
