package runner

import (
	"fmt"
	"maps"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/checker/story"
	"cartwheel/internal/text/plaintext"
	"cartwheel/workloads/together"
)

// refusedWrites returns a reason for each workload of an unknown run in which the store has
// accepted almost no write. The run's other reasons, such as missing events, then follow from that.
func refusedWrites(res harness.Result, h []harness.Op) (reasons []string) {
	if res.Verdict != harness.Unknown || res.Stats.OK == 0 {
		return nil
	}
	type outcomes struct {
		all, failed int
		errors      map[string]int
		commonest   string
	}
	byWorkload := map[string]*outcomes{}
	for _, op := range h {
		// A delete has no value to refuse, and a compare-and-set often fails for a good reason.
		if op.Process < 0 || op.Kind == harness.Invoke || !op.Changes() || op.F == harness.Delete ||
			op.F == harness.CAS {
			continue
		}
		name := together.Owner(op.Key)
		if byWorkload[name] == nil {
			byWorkload[name] = &outcomes{errors: map[string]int{}}
		}
		o := byWorkload[name]
		if o.all++; op.Kind != harness.OK {
			o.failed++
			if o.errors[op.Error]++; o.errors[op.Error] > o.errors[o.commonest] {
				o.commonest = op.Error
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(byWorkload)) {
		o := byWorkload[name]
		if o.failed < 3 || o.failed*10 < o.all*9 {
			continue
		}
		reason := fmt.Sprintf("the store refused or failed %d of %d writes%s, most often with %q",
			o.failed, o.all, story.With(" of the workload ", name), plaintext.Clip(o.commonest, 160))
		if size := res.Plan.Terms.Traffic.ValueBytes; size > 0 {
			reason += fmt.Sprintf("; if values of %d bytes are too large for the store, lower "+
				"--value-size, or value-limit in the target file", size)
		}
		reasons = append(reasons, reason)
	}
	return reasons
}
