package hunt

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/uptime"
	"cartwheel/harness/runner"
	"cartwheel/harness/search/hunt/result"
)

// A lead is something that a run has noted but must allow. It gets one follow-up: the run that
// would turn it into a violation.
type lead struct {
	result.Lead
	Kind     string `json:"kind"`
	Workload string `json:"workload"`
	// The last fault before the lead.
	FaultKind string `json:"fault_kind,omitempty"`
	FaultName string `json:"fault_name,omitempty"`

	Day string `json:"day,omitempty"` // on which the state has taken it
}

// followUpCountKey is the name under which the planner counts the lead's follow-ups.
func (l lead) followUpCountKey() string { return "lead " + l.Name }

// nextFollowUp is the source of follow-ups. It takes the oldest lead for which the hunt has the
// faults.
func (p *planner) nextFollowUp() (round, bool) {
	rounds := p.roundsFor(forSearch, forLead)
	recent := rounds[max(0, len(rounds)-followUpLeadEvery+1):]
	if !p.mayStartSeed(p.replayAndShrinkReserve()) ||
		slices.ContainsFunc(recent, func(r *round) bool { return r.Purpose == forLead }) {
		return round{}, false
	}

	for _, l := range p.leads() {
		s := p.faultsForLead(l)
		follows := func(r *round) bool { return r.About == l.Name }
		if len(s.faults) > 0 && !slices.ContainsFunc(rounds, follows) {
			return p.followUpRound(l, s), true
		}
	}
	return round{}, false
}

// leads returns the leads that earlier hunts have left open, and all of this hunt.
func (p *planner) leads() []lead {
	all := slices.Clone(p.earlier.Leads)
	for _, e := range p.log {
		all = append(all, e.Leads...)
	}
	return all
}

// recordLeads adds the new leads of a run to its entry. A lead that comes again is not new, and
// neither is a logged error that an earlier hunt has followed up.
func (p *planner) recordLeads(e *logEntry, res harness.Result) {
	var all []harness.Lead
	for _, f := range res.Findings {
		all = append(all, f.Leads...)
	}
	all = append(all, slowRecoveryLeads(res)...)

	// Most leads of a failed run are effects of its failure. An error that does not stop either
	// names the cause, or is another bug.
	if res.Verdict == harness.Invalid {
		all = filter(all, func(l harness.Lead) bool { return l.Kind == harness.LeadRecurringError })
	}

	hasFollowUp := func(l lead) bool { return len(p.faultsForLead(l).faults) > 0 }
	for _, found := range all {
		l := newLead(found, e.Round, res)
		same := filter(append(p.leads(), e.Leads...), func(o lead) bool { return o.Name == l.Name })
		switch {
		case l.Kind == harness.LeadLoggedError && p.earlier.Planned[l.followUpCountKey()] > 0:
		case len(same) == 0:
			e.Leads = append(e.Leads, l)
			e.Summary.Record.Leads = append(e.Summary.Record.Leads, l.Lead)
		case hasFollowUp(l) && !slices.ContainsFunc(same, hasFollowUp):
			e.Leads = append(e.Leads, l)
		}
	}
}

func newLead(found harness.Lead, r round, res harness.Result) lead {
	l := lead{
		Kind: found.Kind, Workload: r.Workload,
		Name: found.Kind + " " + found.Site, Text: found.Text, Seed: r.Seed, Run: relativeRunPath(res.Dir),
	}

	for _, f := range res.Faults {
		if 0 < f.Evidence.Injected && f.Evidence.Began() <= found.At {
			l.FaultKind, l.FaultName = f.Fault.Kind, f.Fault.Name
		}
	}

	if l.needsLongerFault() {
		l.Name += " under " + l.FaultKind
	}
	return l
}

func (l lead) needsLongerFault() bool {
	return l.Kind == harness.LeadShortOutage || l.Kind == harness.LeadSlowRecovery
}

// faultsForLead returns the faults that follow up a lead. There are none if the hunt lacks them.
func (p *planner) faultsForLead(l lead) faultSelection {
	s := faultSelection{faultPattern: inTurn}
	for _, f := range shuffledCopy(p.rand, expandFaultChoices(p.offer.Faults)) {
		if f.kind == l.FaultKind && (f.name == l.FaultName || f.name == "") && s.canAdd(f) {
			s = s.withFault(f)
		}
	}
	return s
}

func (p *planner) followUpRound(l lead, s faultSelection) round {
	r := p.newRound(forLead)
	r.About, r.Form, r.Workload = l.Name, plainData, l.Workload
	r.Choices[l.followUpCountKey()]++
	if !p.offersWorkloads(r) {
		r.Workload = joinWorkloads(p.chooseWorkloads(s.faultPattern))
	}
	if l.needsLongerFault() {
		long := 2 * uptime.AllowedRecoveryTime(p.offer.TimeLimits)
		setDefault(&r.FaultTime, long)
		r.Time = max(r.Time, min(3*long, long+faultTurnsTargetTime))
	}

	p.fillRound(&r, s, r.workloads())
	return r
}

// slowRecoveryLeads returns a lead for the slowest restart of a run, if it missed the startup limit
// or took much longer than is usual there.
func slowRecoveryLeads(res harness.Result) []harness.Lead {
	restarts, took := restartsOf(res)
	if len(took) == 0 {
		return nil
	}

	longest, pace := slices.Max(took), res.Plan.Terms.TimeLimits
	slowest := restarts[slices.Index(took, longest)]
	slow := len(took) > 2 && longest > max(5*median(took), uptime.AllowedRecoveryTime(pace))
	text := "the nodes of %s (%v) took %v to serve again"
	if slices.ContainsFunc(slowest.Evidence.Probes, failedAfterHeal) {
		slow = slow || longest >= cmp.Or(pace.Startup, runner.DefaultStartup)
		text = "a node of %s (%v) still did not serve after %v"
	}
	if !slow {
		return nil
	}

	f, at := slowest.Fault, slowest.Evidence.Injected
	text = fmt.Sprintf(text, f.ID, namedFault{f.Kind, f.Name}, longest.Round(time.Second))
	return []harness.Lead{{Kind: harness.LeadSlowRecovery, At: at, Text: text}}
}

// restartsOf returns the faults of a run that have restarted nodes, and how long the nodes of each then
// took to serve.
func restartsOf(res harness.Result) (restarts []harness.FaultRecord, took []time.Duration) {
	for _, f := range res.Faults {
		e := f.Evidence
		i := slices.IndexFunc(e.Probes, func(p harness.Probe) bool { return p.When == "after" })
		if i >= 0 && f.Fault.Does(harness.KillsNodes) {
			restarts, took = append(restarts, f), append(took, e.Healed-e.Probes[i].Time)
		}
	}
	return restarts, took
}

func failedAfterHeal(p harness.Probe) bool { return p.When == "after" && p.Got != p.Want }
