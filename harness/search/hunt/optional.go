package hunt

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/checker/property"
	"cartwheel/harness/finding/claim"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/search/hunt/result"
	"cartwheel/internal/plaintext"
)

// dropTTLWorkloadIfSlow leaves out the ttl workload if no value would expire within a round, unless
// the user has named it.
func (h *Hunt) dropTTLWorkloadIfSlow() {
	const ttl = "ttl"
	o := &h.offer
	at, needs := slices.Index(o.Workloads, ttl), o.Traits[ttl].KeyIdleTime
	if at < 0 || slices.Contains(h.Workloads, ttl) || needs <= max(h.Job.Time, mixedExpiryLoadMax) {
		return
	}
	o.Workloads = slices.Delete(o.Workloads, at, at+1)
	o.UnsupportedWorkloads = append(o.UnsupportedWorkloads, ttl)
	o.Skipped = append(o.Skipped, fmt.Sprintf("workload ttl: with its ttl-granularity, a load must "+
		"last %v for values to expire; test it with --workload ttl --time %[1]v", needs))
}

const quotedErrorCharsMax = 160

const whyUnsupported = "every call of the client's function for it has failed; " +
	`"cartwheel client check" shows why`

// recordFunctionSupport notes in an entry which optional functions have worked. A workload whose
// function has never worked is left out, unless the user has named it.
func (h *Hunt) recordFunctionSupport(e *logEntry, a *attempt) {
	outcomes := a.observer.optionalCallOutcomes()
	for _, owner := range slices.Sorted(maps.Keys(outcomes)) {
		name := cmp.Or(owner, a.round.Workload)
		worked := func(e *logEntry) bool { return slices.Contains(e.Supported, name) }
		switch {
		case slices.ContainsFunc(h.planner.log, worked):
		case outcomes[owner].hasSucceeded:
			e.Supported = append(e.Supported, name)
		case slices.Contains(h.Workloads, name), slices.Contains(h.Workloads, a.round.Workload):
		case a.Stats.OK == 0, nodesFailed(a.Result): // that explains the failed calls
		case len(without(h.planner.offer.Workloads, e.Unsupported)) > 1:
			gap := fmt.Sprintf("workload %s: every call of its function has failed, the first with %q",
				name, plaintext.Truncate(outcomes[owner].firstError, quotedErrorCharsMax))
			h.printNoteOnce("left out: " + gap)
			a.gaps = append(a.gaps, "left out "+gap)
			e.Unsupported = append(e.Unsupported, name)
		}
	}
	// Failed calls explain an outage, but no other failure.
	a.lacksFunction = len(e.Unsupported) > 0 && !slices.ContainsFunc(a.Findings, func(f harness.Finding) bool {
		return f.Verdict == harness.Invalid && f.Checker != "availability"
	})
}

// claimsOfSkippedWorkloads returns an unchecked claim for each workload that was left out, and for
// each that a claim needs although the client lacks its functions.
func (h *Hunt) claimsOfSkippedWorkloads(e logEntry, t harness.Terms) (claims []harness.ClaimResult) {
	dropped := append(without(h.offer.Workloads, h.planner.offer.Workloads), e.Unsupported...)
	for _, r := range property.WorkloadRequirements() {
		name, row, lack := r.Workload, result.WorkloadRowName(r.Workload), r.WhyUncheckable(t)
		switch {
		case slices.Contains(dropped, name):
			// An older client may have a custom function of the same name, which is no defect.
			missed := claim.NotChecked(row, whyUnsupported)
			missed.Unexercised = h.planner.earlier.Tried[row] == 0 && !r.IsStated(t)
			claims = append(claims, missed)
		case lack != "" && slices.Contains(h.Workloads, "all") && !slices.Contains(h.offer.Workloads, name):
			claims = append(claims, claim.NotChecked(row, "the target file has a claim for it, but "+
				lack+": add that, or remove the claim"))
		}
	}
	return claims
}

// faultsOnLeader returns the faults on offer that are aimed at a store's leader, unless the user has
// named them.
func (p *planner) faultsOnLeader() (names []string) {
	named := parseFaultList(p.userChoices.Nemesis)
	for _, f := range expandFaultChoices(p.offer.Faults) {
		if f.name == harness.Coordinator && !slices.Contains(named, f) {
			names = append(names, f.String())
		}
	}
	return names
}

// describeGaps returns what the hunt does not test because of a run, with the store's errors and the
// run's folder. A plain control run is too short for some checks, so a lack of coverage is no gap.
func (a *attempt) describeGaps() (gaps []string) {
	gaps = slices.Clone(a.gaps)
	if a.round.isControl() && !a.cutOff {
		for _, c := range a.Claims {
			if c.FormAccepted != nil && !*c.FormAccepted {
				gaps = append(gaps, "left out "+c.Name+": "+c.Detail)
			}
		}
		if a.Verdict == harness.Unknown && len(a.gaps) == 0 && (a.round.Form != "" || !a.Thin) {
			gaps = append(gaps, fmt.Sprintf("the control run%s had no verdict: %s",
				story.With(" with ", a.round.Form), a.Reasons[0]))
		}
	}

	for i := range gaps {
		gaps[i] += " (" + relativeRunPath(a.Dir) + ")"
	}
	return gaps
}
