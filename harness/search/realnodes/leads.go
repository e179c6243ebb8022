package realnodes

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/uptime"
	"cartwheel/harness/runner"
	"cartwheel/harness/search/hunt"
	"cartwheel/nemesis"
	"cartwheel/nemesis/schedule"
	"cartwheel/workloads/kv"
)

// A lead is something that a run has noted but must allow. It gets one follow-up: the run that
// would turn it into a violation.
type lead struct {
	hunt.Lead
	Kind     string `json:"kind"`
	Workload string `json:"workload"`
	// The fault that has caused the lead, or the last one before it.
	FaultKind string `json:"fault_kind,omitempty"`
	FaultName string `json:"fault_name,omitempty"`
	// Of a lost copy: that fault on all nodes, the time without faults before it, and the size of its
	// cluster, see [engine.Test].
	OnAllNodes *harness.Fault `json:"on_all_nodes,omitempty"`
	Gap        time.Duration  `json:"gap,omitempty"`
	Nodes      int            `json:"nodes,omitempty"`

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
	if res.Verdict == harness.Invalid { // its leads are probably effects of its failure
		return
	}

	var all []harness.Lead
	for _, f := range res.Findings {
		all = append(all, f.Leads...)
	}

	hasFollowUp := func(l lead) bool { return len(p.faultsForLead(l).faults) > 0 }
	for _, found := range append(all, slowRecoveryLeads(res)...) {
		l := newLead(found, e.Round, res)
		same := filter(append(p.leads(), e.Leads...), func(o lead) bool { return o.Name == l.Name })
		switch {
		case l.Kind == harness.LeadLoggedError && p.earlier.Planned[l.followUpCountKey()] > 0:
		case len(same) == 0:
			e.Leads = append(e.Leads, l)
			if f := l.OnAllNodes; f != nil && !hasFollowUp(l) {
				l.Text += fmt.Sprintf("; to follow it up, let the hunt inject %v", namedFault{f.Kind, f.Name})
			}
			e.Finding.Record.Leads = append(e.Finding.Record.Leads, l.Lead)
		case hasFollowUp(l) && !slices.ContainsFunc(same, hasFollowUp):
			e.Leads = append(e.Leads, l)
		}
	}
}

func newLead(found harness.Lead, r round, res harness.Result) lead {
	l := lead{Kind: found.Kind, Workload: r.Workload, Lead: hunt.Lead{
		Name: found.Kind + " " + found.Site, Text: found.Text, Seed: r.Seed, Run: relativeRunPath(res.Dir),
	}}

	var lastHeal time.Duration
	for _, f := range res.Faults {
		began := f.Evidence.Began()
		if f.Fault.ID == found.Fault && found.Fault != "" || 0 < f.Evidence.Injected && began <= found.At {
			l.FaultKind, l.FaultName, l.Gap = f.Fault.Kind, f.Fault.Name, began-lastHeal
		}
		lastHeal = max(lastHeal, f.Evidence.Healed)
	}

	if l.Kind == harness.LeadLostCopy {
		l.OnAllNodes, l.Nodes = faultOnAllNodes(res, found.Fault), r.Nodes
	}
	if l.needsLongerFault() || l.OnAllNodes != nil {
		l.Name += " under " + l.FaultKind
	}
	return l
}

func (l lead) needsLongerFault() bool {
	return l.Kind == harness.LeadShortOutage || l.Kind == harness.LeadSlowRecovery
}

// faultsForLead returns the faults that follow up a lead. There are none if the hunt lacks them.
func (p *planner) faultsForLead(l lead) faultSelection {
	s, offered := faultSelection{faultPattern: inTurn}, expandFaultChoices(p.offer.Faults)
	wanted := func(f namedFault) bool {
		return f.kind == l.FaultKind && (f.name == l.FaultName || f.name == "")
	}

	if l.Kind == harness.LeadLostCopy { // no replica is left to hide the loss
		wanted = func(f namedFault) bool { return f == namedFault{nemesis.KillKind, "all"} }
		if f := l.OnAllNodes; f != nil {
			wanted = func(other namedFault) bool { return other == namedFault{f.Kind, f.Name} }
		}
		if p.offer.StartsNodes {
			s.faultPattern = rapidRestartsPattern
		}
	}

	for _, f := range shuffledCopy(p.rand, offered) {
		if wanted(f) && s.canAdd(f) {
			s = s.withFault(f)
		}
	}
	return s
}

func (p *planner) followUpRound(l lead, s faultSelection) round {
	r := p.newRound(forLead)
	r.About, r.Form, r.Workload = l.Name, plainData, l.Workload
	r.Choices[l.followUpCountKey()]++
	if l.Kind == harness.LeadLostCopy && slices.Contains(p.offer.Workloads, kv.Unique) {
		r.Workload = kv.Unique
	} else if !p.offersWorkloads(r) {
		r.Workload = joinWorkloads(p.chooseWorkloads(s.faultPattern))
	}
	if l.needsLongerFault() {
		long := 2 * uptime.AllowedRecoveryTime(p.offer.TimeLimits)
		setDefault(&r.FaultTime, long)
		r.Time = max(r.Time, min(3*long, long+faultTurnsTargetTime))
	}

	p.fillRound(&r, s, r.workloads())
	if l.OnAllNodes != nil {
		r.repeatOnAllNodes(l)
		if p.userChoices.Nodes == 0 {
			r.useClusterSize(l.Nodes, p.offer)
		}
	}
	return r
}

// repeatOnAllNodes fills the round with the fault of a lead. Each repeat comes as long after a restart
// as the lead's fault did, because a store may be at risk only while its log is new, or only later.
func (r *round) repeatOnAllNodes(l lead) {
	const repeatsMin, gapMin, gapMax = 4, 500 * time.Millisecond, 10 * time.Second

	f, gap := *l.OnAllNodes, min(max(l.Gap, gapMin), gapMax).Round(time.Millisecond)
	for f.Stop = 0; len(r.Faults) < repeatsMin || f.Stop+gap < r.Time; {
		f.Start = f.Stop + gap
		f.Stop = f.Start + briefOutage
		r.Faults = append(r.Faults, f)
	}

	r.Faults, r.Time = schedule.Merge(r.Faults), f.Stop+time.Second
	r.FaultsUntil = max(r.FaultsUntil, 2*r.Time)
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
