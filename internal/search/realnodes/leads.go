package realnodes

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/hunt"
	"cartwheel/internal/checker/uptime"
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

// leads are those of a hunt.
type leads struct {
	waiting []lead
	rest    int // rounds until the next follow-up
}

// noteLeads plans the trials for the new leads of a run, and returns those leads. A lead that comes
// again is not new, and neither is an error that the store has logged in an earlier hunt.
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
		if len(l.outline.faults) == 0 {
			continue
		}
		l.Name = found.Kind + " " + found.Site + " under " + l.outline.faults[0].kind
		if found.Kind == harness.LeadLoggedError {
			l.Name = found.Kind + " " + found.Site
		}
		row := "lead " + l.Name
		if p.planned[row] > 0 || found.Kind == harness.LeadLoggedError && p.before[row] > 0 {
			continue
		}
		p.planned[row]++
		l.Seed, l.Text = r.Seed, found.Text
		p.leads.waiting = append(p.leads.waiting, l)
		noted = append(noted, l.Lead)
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
	p.leads = leads{p.leads.waiting[1:], followEvery}
	r = round{Knobs: p.varied, outline: l.outline, form: plainData, follows: l.Name}
	if l.faultTime > 0 {
		r.set("fault-time", l.faultTime)
		r.Time = max(r.Time, min(3*l.faultTime, l.faultTime+turnsTime))
	}
	return p.fill(r, l.workloads, seed), true
}

// slowRecoveries returns a lead for a restart that took much longer than is usual in its run.
func slowRecoveries(res harness.Result) (found []harness.Lead) {
	var took []time.Duration
	var slowest harness.Lead
	for _, f := range res.Faults {
		e := f.Evidence
		i := slices.IndexFunc(e.Probes, func(p harness.Probe) bool { return p.When == "after" })
		if i < 0 || !f.Fault.Does(harness.KillsNodes) {
			continue
		}
		d := e.Healed - e.Probes[i].Time
		took = append(took, d)
		if d == slices.Max(took) {
			slowest.At = e.Injected
			text := "the nodes of %s took %v to serve again"
			if slices.ContainsFunc(e.Probes, failedAfterHeal) {
				text = "a node of %s still did not serve after %v"
			}
			slowest.Text = fmt.Sprintf(text, f.Fault.ID, d.Round(time.Second))
		}
	}
	allowed := uptime.RecoveryTime(res.Plan.Terms.Pace)
	if len(took) > 2 && slices.Max(took) > max(5*median(took), allowed) {
		slowest.Kind = harness.LeadSlowRecovery
		found = append(found, slowest)
	}
	return found
}
