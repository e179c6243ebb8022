package realnodes

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/runner"
	"cartwheel/internal/checker/uptime"
	"cartwheel/internal/search/hunt"
	"cartwheel/nemesis"
	"cartwheel/workloads/kv"
	"cartwheel/workloads/together"
)

// followEvery is the least number of rounds from one follow-up to the next. Each lead gets one.
const followEvery = 3

// A lead is something that a run has noted but must allow, with the trial that would turn it into a
// violation.
type lead struct {
	hunt.Lead
	outline   outline
	workloads []string
	faultTime time.Duration // 0: as usual
}

// row is the name under which the planner counts the lead's trials.
func (l lead) row() string { return "lead " + l.Name }

// leads are those of a hunt.
type leads struct {
	waiting  []lead
	rest     int             // rounds until the next follow-up
	hasTrial map[string]bool // for the name of each that was noted
}

// noteLeads plans the trials for the new leads of a run, and returns those leads. A lead that comes
// again is not new, and neither is a logged error that an earlier hunt has followed up. One for
// which the hunt lacks the faults stays open.
func (p *planner) noteLeads(r round, res harness.Result) (noted []hunt.Lead) {
	if res.Verdict == harness.Invalid { // they are probably effects of its failure
		return nil
	}
	var all []harness.Lead
	for _, f := range res.Findings {
		all = append(all, f.Leads...)
	}
	for _, found := range append(all, slowRecoveries(res)...) {
		l := p.trial(found, r, res)
		possible, logged := len(l.outline.faults) > 0, found.Kind == harness.LeadLoggedError
		l.Lead = hunt.Lead{Name: found.Kind + " " + found.Site, Text: found.Text, Seed: r.Seed}
		if possible && !logged {
			l.Name += " under " + l.outline.faults[0].kind
		}
		hasTrial, again := p.leads.hasTrial[l.Name]
		if hasTrial || logged && p.before[l.row()] > 0 {
			continue
		}
		p.leads.hasTrial[l.Name] = possible
		if possible {
			p.leads.waiting = append(p.leads.waiting, l)
		}
		if !again {
			noted = append(noted, l.Lead)
		}
	}
	return noted
}

// trial returns what would follow up on a lead. It has no faults if the hunt lacks them.
func (p *planner) trial(found harness.Lead, r round, res harness.Result) (l lead) {
	l.workloads = strings.Split(r.Workload, together.Separator)
	if len(hunt.WorkloadRows(r.Workload)) == 1 {
		l.workloads = []string{r.Workload}
	}
	offered := faultsOf(p.offer.Faults)
	var last harness.Fault // before the lead
	for _, f := range res.Faults {
		if 0 < f.Evidence.Injected && f.Evidence.Began() <= found.At {
			last = f.Fault
		}
	}
	wanted := func(f fault) bool {
		return f.kind == last.Kind && (f.name == last.Name || f.name == "")
	}
	l.outline.pattern = inTurn
	switch found.Kind {
	case harness.LeadLostCopy: // no replica is left to hide the loss
		wanted = func(f fault) bool { return f.does(harness.KillsNodes) && f.name == "all" }
		if slices.Contains(offered, fault{nemesis.PowerKind, "all"}) {
			wanted = func(f fault) bool { return f == fault{nemesis.PowerKind, "all"} }
		}
		if p.offer.Own {
			l.outline.pattern = rapid
		}
		if slices.Contains(p.offer.Workloads, kv.Unique) {
			l.workloads = []string{kv.Unique}
		}
	case harness.LeadStaleCopy: // that replica is needed for a quorum
		wanted = fault.isSequence
		l.outline.pattern = staleReplicas
	case harness.LeadShortOutage, harness.LeadSlowRecovery:
		l.faultTime = 2 * uptime.RecoveryTime(p.offer.Pace)
	}
	for _, f := range shuffled(p.rand, offered) {
		if wanted(f) && l.outline.admits(f) {
			l.outline = l.outline.with(f)
		}
	}
	return l
}

// followUp returns the trial for the oldest lead, if one is due.
func (p *planner) followUp(seed uint64) (r round, due bool) {
	p.leads.rest--
	if len(p.leads.waiting) == 0 || p.leads.rest > 0 {
		return r, false
	}
	l := p.leads.waiting[0]
	p.leads.waiting, p.leads.rest = p.leads.waiting[1:], followEvery
	p.planned[l.row()]++
	r = round{Knobs: p.varied, outline: l.outline, form: plainData, follows: l.Name}
	if l.faultTime > 0 {
		r.set("fault-time", l.faultTime)
		r.Time = max(r.Time, min(3*l.faultTime, l.faultTime+turnsTime))
	}
	return p.fill(r, l.workloads, seed), true
}

// slowRecoveries returns a lead for the slowest restart of a run, if it missed the startup limit or
// took much longer than is usual there.
func slowRecoveries(res harness.Result) []harness.Lead {
	var took []time.Duration
	var slowest harness.FaultRecord
	for _, f := range res.Faults {
		e := f.Evidence
		i := slices.IndexFunc(e.Probes, func(p harness.Probe) bool { return p.When == "after" })
		if i < 0 || !f.Fault.Does(harness.KillsNodes) {
			continue
		}
		d := e.Healed - e.Probes[i].Time
		if took = append(took, d); d == slices.Max(took) {
			slowest = f
		}
	}
	if len(took) == 0 {
		return nil
	}
	longest, pace := slices.Max(took), res.Plan.Terms.Pace
	slow := len(took) > 2 && longest > max(5*median(took), uptime.RecoveryTime(pace))
	text := "the nodes of %s (%v) took %v to serve again"
	if slices.ContainsFunc(slowest.Evidence.Probes, failedAfterHeal) {
		slow = slow || longest >= cmp.Or(pace.Startup, runner.DefaultStartup)
		text = "a node of %s (%v) still did not serve after %v"
	}
	if !slow {
		return nil
	}
	f, at := slowest.Fault, slowest.Evidence.Injected
	text = fmt.Sprintf(text, f.ID, fault{f.Kind, f.Name}, longest.Round(time.Second))
	return []harness.Lead{{Kind: harness.LeadSlowRecovery, At: at, Text: text}}
}
