package realnodes

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/internal/checker/claim"
	"cartwheel/internal/search/hunt"
	"cartwheel/workloads/together"
)

// dropSlowExpiry leaves out the ttl workload if no value would expire within a round, unless the
// user has named it.
func (h *Hunt) dropSlowExpiry() {
	const ttl = "ttl"
	o := &h.offer
	at, needs := slices.Index(o.Workloads, ttl), o.Traits[ttl].Rest
	if at < 0 || slices.Contains(h.Workloads, ttl) || needs <= max(h.Knobs.Time, restMax) {
		return
	}
	o.Workloads = slices.Delete(o.Workloads, at, at+1)
	o.Unfit = append(o.Unfit, ttl)
	o.Skipped = append(o.Skipped, fmt.Sprintf("workload ttl: with its ttl-granularity, a load must "+
		"last %v for values to expire; test it with --workload ttl --time %[1]v", needs))
}

// dropUnsupported leaves out the workloads that the user has not named, and whose optional function
// has never succeeded. It returns the round to repeat, or the same one.
func (h *Hunt) dropUnsupported(r round, res harness.Result, seen *observer) round {
	h.mu.Lock()
	defer h.mu.Unlock()
	offered := &h.planner.offer.Workloads
	for owner, succeeded := range seen.optionalCalls() {
		name := cmp.Or(owner, r.Workload)
		if succeeded && !slices.Contains(h.supported, name) {
			h.supported = append(h.supported, name)
		}
		if slices.Contains(h.supported, name) || slices.Contains(h.Workloads, name) ||
			slices.Contains(h.Workloads, r.Workload) || res.Stats.OK == 0 || len(*offered) == 1 {
			continue
		}
		if nodesFailed(res) { // that explains the failed calls
			continue
		}
		const why = "every call of the client's function for it has failed; " +
			"\"cartwheel client check\" shows why"
		h.Say("  left out: workload %s: %s", name, why)
		// An older client may have a custom function of the same name, which is no defect.
		missed := claim.NotChecked("workload "+name, why)
		worked := h.earlier.Tried[hunt.WorkloadRow(name)] > 0
		missed.Unexercised = !worked && !isClaimed(name, res.Plan.Terms)
		h.dropped = append(h.dropped, missed)
		is := func(w string) bool { return w == name }
		*offered = slices.DeleteFunc(slices.Clone(*offered), is)
		h.planner.unsupported = append(h.planner.unsupported, name)
	}
	// Failed calls explain an outage, but no other failure.
	if slices.ContainsFunc(res.Findings, func(f harness.Finding) bool {
		return f.Verdict == harness.Invalid && f.Checker != "availability"
	}) {
		return r
	}
	r.Workload = h.planner.supported(r.Workload)
	return r
}

// supported returns a round's workloads without those that were left out, or else another.
func (p *planner) supported(workload string) string {
	parts := slices.DeleteFunc(strings.Split(workload, together.Separator), func(name string) bool {
		return slices.Contains(p.unsupported, name)
	})
	return cmp.Or(strings.Join(parts, together.Separator), p.offer.Workloads[0])
}

// isClaimed reports whether the target file states a claim that only this workload checks.
func isClaimed(workload string, t harness.Terms) bool {
	var usual time.Duration
	if t.Has(harness.PutTTL) {
		usual = time.Second
	}
	return workload == "scan" && t.Listings != harness.Listings{} ||
		workload == "ttl" && t.TTLGranularity != usual
}

// missedWorkloads returns a claim for each workload that was left out since the last call, and one
// for each that a claim needs and the client has no function for.
func (h *Hunt) missedWorkloads(t harness.Terms) []harness.ClaimResult {
	h.mu.Lock()
	defer h.mu.Unlock()
	dropped := h.dropped
	h.dropped = nil
	all := len(h.Workloads) == 0 || slices.Contains(h.Workloads, "all")
	for _, w := range []struct{ name, function string }{
		{"scan", harness.Scan}, {"ttl", harness.PutTTL},
	} {
		if all && isClaimed(w.name, t) && !t.Has(w.function) {
			dropped = append(dropped, claim.NotChecked("workload "+w.name, "the target file has a "+
				"claim for it, but the client has no "+w.function+": add that, or remove the claim"))
		}
	}
	return dropped
}
