package hunt

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/property"
	"cartwheel/harness/search/hunt/result"
	"cartwheel/harness/verdict/failure"
)

// A stuckMembershipChange is a membership change that neither ended nor was refused. The run cannot
// tell whether the store or the commands of its target file are to blame. A control run can: it
// makes the same change on a new cluster, without data or other faults.
type stuckMembershipChange struct {
	Change     harness.MemberChange `json:"change"`
	Fault      harness.Fault        `json:"fault"`
	Others     []string             `json:"others,omitempty"` // the run's other kinds of fault
	Overloaded bool                 `json:"overloaded,omitempty"`
}

// neverEnded reports whether a change ran out of time, and has never completed on its cluster.
func neverEnded(c harness.MemberChange) bool { return c.Pending && c.TookBefore == 0 }

// firstStuckChange returns the first stuck change of a run, or nil.
func firstStuckChange(res harness.Result) *stuckMembershipChange {
	for _, f := range res.Faults {
		if i := slices.IndexFunc(f.Evidence.Changes, neverEnded); i >= 0 {
			others := without(failure.BegunFaultKinds(res), []string{f.Fault.Kind})
			return &stuckMembershipChange{Change: f.Evidence.Changes[i], Fault: f.Fault, Others: others}
		}
	}
	return nil
}

// asLivenessAnomaly returns the change as the anomaly that the liveness checker would report.
func (s stuckMembershipChange) asLivenessAnomaly() failure.Instance {
	a := harness.Anomaly{Kind: property.StuckChange, Site: s.Change.Name}
	return failure.Instance{Anomaly: a, Possible: []string{s.Fault.Kind}, Size: 1}
}

// planStuckChangeControl calls for the control run if a run had a stuck change, and reports that.
func (p *planner) planStuckChangeControl(e *logEntry, a *attempt) bool {
	if e.Stuck = firstStuckChange(a.Result); e.Stuck == nil {
		return false
	}
	e.Stuck.Overloaded = a.observer.overloaded.Load()
	f := e.Stuck.Fault
	f.ID, f.Start, f.Stop, f.On = "f1", time.Second, 2*time.Second, nil
	r := p.faultFreeRound(forStuckChange, 3*time.Second)
	r.Seed, r.Nodes, r.Settings = e.Round.Seed, e.Round.Nodes, e.Round.Settings
	r.Nemesis, r.Faults = f.Kind, []harness.Fault{f}
	e.Repeat = &r
	return true
}

// decideStuckChange gives the entry of a control run the verdict on the run that was stuck.
func (p *planner) decideStuckChange(e *logEntry, control *attempt) {
	first := p.log[e.Round.Answers]
	s, f := *first.Stuck, *first.Summary
	var took time.Duration // in the control run
	for _, record := range control.Faults {
		for _, c := range record.Evidence.Changes {
			if c.Completed && c.Name == s.Change.Name {
				took = max(took, c.Ended-c.Began, time.Second).Round(time.Second)
			}
		}
	}

	waited := (s.Change.Ended - s.Change.Began).Round(time.Second)
	what := fmt.Sprintf("%s of %s neither ended nor was refused in %v", s.Change.Name, s.Change.Node, waited)
	doubt := ""
	switch {
	case took == 0:
		doubt = ", and it did not end on a new cluster without data or faults either: check the " +
			"membership commands of the target file, or raise --startup"
	case waited < 2*took:
		doubt = fmt.Sprintf(", and it takes %v even without data: raise --startup", took)
	case s.Overloaded:
		doubt = ", but the machine was overloaded: hunt again with --workers 1"
	}

	e.Round.Test, e.Round.Faults = first.Round.Test, first.Round.Faults
	if f.Verdict == harness.Unknown { // the control run decides on the seed
		f.Failures, f.Limits, f.Record, f.LacksCoverage = e.Summary.Failures, nil, e.Summary.Record, false
		f.Reasons, f.Claims = []string{"the " + what + doubt}, nil // it ended before its checks
		e.Summary, e.Extra, e.Replaces = &f, false, append(e.Replaces, e.Round.Answers)
	} else if doubt != "" {
		e.Summary.Limits = []string{fmt.Sprintf("in seed %d the %s%s", e.Seed, what, doubt)}
	}

	example := result.Example{Seed: e.Seed, Repeat: f.Repeat, Run: f.Run}
	if doubt != "" {
		if p.comparison != nil {
			p.addSevereDegradations(e, nil, example)
		}
		return
	}

	named := p.newTriage().Classify([]failure.Instance{s.asLivenessAnomaly()})[0]
	g := result.GroupOf(named, example)
	g.Problem = fmt.Sprintf("The %s, but on a new cluster without data or faults it took %v.", what, took)
	g.Violation = nil // the page shows that sentence
	g.Caveat = "If the store only needs longer to move its data, raise --startup."
	if len(s.Others) > 0 {
		g.Caveat += " The run also had these faults: " + strings.Join(s.Others, ", ") + "."
	}

	e.Summary.Verdict, e.Summary.Failures = harness.Invalid, append(e.Summary.Failures, g)
	e.Summary.Known = !slices.ContainsFunc(e.Summary.Failures, p.isNewFailure)
	e.Summary.After, e.Summary.EndedEarly = p.elapsed+control.took, false
	e.Summary.Record.AddGrid(harness.Result{}, []failure.Failure{named})
	if p.comparison != nil && !named.Known {
		e.Suspects = []suspect{{Group: g, Sighting: newObservedAnomaly(named.Instance), Run: first.Round.asRun()}}
	}
}
