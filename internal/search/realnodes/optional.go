package realnodes

import (
	"cmp"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/workloads/together"
)

// dropUnsupported leaves out the workloads that the user has not named, and whose optional function
// has never succeeded. An older client may have a custom function of the same name. It returns the
// round to repeat, or the same one.
func (h *Hunt) dropUnsupported(r round, res harness.Result, seen *observer) round {
	h.mu.Lock()
	defer h.mu.Unlock()
	offered, parts := &h.planner.offer.Workloads, strings.Split(r.Workload, together.Separator)
	for owner, succeeded := range seen.optionalCalls() {
		name := cmp.Or(owner, r.Workload)
		if succeeded && !slices.Contains(h.supported, name) {
			h.supported = append(h.supported, name)
		}
		if slices.Contains(h.supported, name) || slices.Contains(h.Workloads, name) ||
			slices.Contains(h.Workloads, r.Workload) || res.Stats.OK == 0 || len(*offered) == 1 {
			continue
		}
		h.Say("  left out: workload %s: every call of the client's function for it has failed; "+
			"\"cartwheel client check\" shows why", name)
		is := func(w string) bool { return w == name }
		*offered = slices.DeleteFunc(slices.Clone(*offered), is)
		parts = slices.DeleteFunc(parts, is)
	}
	// Failed calls explain an outage, but no other failure.
	if slices.ContainsFunc(res.Findings, func(f harness.Finding) bool {
		return f.Verdict == harness.Invalid && f.Checker != "availability"
	}) {
		return r
	}
	r.Workload = cmp.Or(strings.Join(parts, together.Separator), (*offered)[0])
	return r
}
