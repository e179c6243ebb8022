package verdict

import (
	"fmt"
	"maps"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/history/timeline"
	"cartwheel/internal/plaintext"
	"cartwheel/workloads/together"
)

// refusedWriteReasons returns a reason for each workload of an unknown run in which the store has
// accepted almost no write. The run's other reasons, such as missing events, then follow from that.
func refusedWriteReasons(res harness.Result, h *batch.History) (reasons []string) {
	if res.Verdict != harness.Unknown || res.Stats.OK == 0 {
		return nil
	}

	type outcomes struct {
		all, failed int
		errors      map[string]int // weighted
		commonest   string
	}

	faults := timeline.Attempts(h.Shared()).Spans()
	byWorkload := map[string]*outcomes{}
	for r := range h.Requests().Where(batch.Request.Completed).ByCompletion() {
		// A delete has no value to refuse, and a compare-and-set often fails for a good reason.
		if !r.Inv.Changes || r.Inv.F == harness.Delete || r.Inv.F == harness.CAS {
			continue
		}
		name := together.Owner(r.Inv.Key)
		if byWorkload[name] == nil {
			byWorkload[name] = &outcomes{errors: map[string]int{}}
		}
		o := byWorkload[name]
		if o.all++; r.Done.Kind != harness.OK {
			o.failed++
			weight := h.Len() // one error of a healthy node outweighs all that our own faults have caused
			if faults.On(r.Inv.Node, r.Inv.Time, r.Done.Time) != nil {
				weight = 1
			}
			if o.errors[r.Done.Error] += weight; o.errors[r.Done.Error] > o.errors[o.commonest] {
				o.commonest = r.Done.Error
			}
		}
	}

	for _, name := range slices.Sorted(maps.Keys(byWorkload)) {
		o := byWorkload[name]
		if o.failed < 3 || o.failed*10 < o.all*9 {
			continue
		}
		reason := fmt.Sprintf("the store refused or failed %d of %d writes%s, most often with %q",
			o.failed, o.all, story.With(" of the workload ", name), plaintext.Truncate(o.commonest, 160))
		if size := res.Plan.Terms.Traffic.ValueBytes; size > 0 {
			reason += fmt.Sprintf("; if values of %d bytes are too large for the store, lower "+
				"--value-size, or value-limit in the target file", size)
		}
		reasons = append(reasons, reason)
	}
	return reasons
}
