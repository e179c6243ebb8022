package redundancy

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/uptime"
	"cartwheel/harness/finding"
	"cartwheel/harness/finding/claim"
	"cartwheel/harness/finding/doubt"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history/calls"
	"cartwheel/harness/history/timeline"
	"cartwheel/harness/optional"
)

// Lost is the kind of anomaly: the store does not serve without a node that it must be able to
// spare.
const Lost = "lost-redundancy"

var _ optional.MinimalExplainer = checker{}

// Checker returns the checker for the history of a check of redundancy.
func Checker(p harness.Plan) harness.Checker { return checker{p.Terms} }

type checker struct{ terms harness.Terms }

func (checker) Name() string { return Name }

// ExplainsMinimally says that an explanation has only the last try for one key.
func (checker) ExplainsMinimally() {}

// An absence is the time in which one node was paused, with the requests of that time.
type absence struct {
	timeline.Window
	restart  string                // the ID of the restart before it, if any
	keys     int                   // for which requests were sent
	unserved map[string]calls.Call // by key: the last request, if that has failed
	lastSent time.Duration         // when the last request began
}

func (a absence) node() harness.NodeID { return a.Fault.Nodes[0] }

func (a absence) length() time.Duration { return a.LastConfirmedActive - a.From }

func (a absence) hasFailed() bool { return len(a.unserved) > 0 }

func (a absence) describeFailure() string {
	return fmt.Sprintf("while %s was paused, the other nodes served only %d of %s in %s",
		a.node(), a.keys-len(a.unserved), story.Count(a.keys, "key", "keys"), story.Duration(a.length()))
}

func absencesOf(h []harness.Op) (all []absence) {
	requests, restart := calls.OfClients(h), ""
	for _, w := range timeline.Windows(h) {
		if w.Fault.Does(harness.KillsNodes) {
			restart = w.Fault.ID
		}
		if !w.Fault.Does(harness.FreezesNodes) || len(w.Fault.Nodes) != 1 || w.Healed == timeline.Forever {
			continue
		}

		a, last := absence{Window: w, restart: restart}, map[string]calls.Call{}
		for _, c := range requests {
			if w.From <= c.Inv.Time && c.Inv.Time <= w.Healing && !c.Done.GivenUp {
				last[c.Inv.Key], a.lastSent = c, max(a.lastSent, c.Inv.Time)
			}
		}
		if a.keys = len(last); a.keys == 0 {
			continue
		}

		maps.DeleteFunc(last, func(_ string, c calls.Call) bool { return c.Done.Kind == harness.OK })
		a.unserved = last
		if n := len(all); n > 0 && all[n-1].node() == a.node() && all[n-1].restart == restart {
			all = all[:n-1] // only the last try counts
		}
		all = append(all, a)
	}
	return all
}

const howToClaim = `if it should, state "availability: away=1", and otherwise "availability: none"`

func (c checker) Check(_ context.Context, h []harness.Op) harness.Finding {
	all := absencesOf(h)
	found := finding.Collect(finding.Terms{}, Lost).WithCases(len(all))
	checked := fmt.Sprintf("that the other nodes served in %s of a node", story.Count(len(all), "absence", "absences"))
	unchecked := func(why string) harness.Finding {
		return withClaim(found.WithCases(0).Finding("nothing: "+why, nil, nil), why)
	}

	i := slices.IndexFunc(all, absence.hasFailed)
	wasUndetected := func(a absence) bool { return a.lastSent < a.From+c.terms.TimeLimits.Notice }
	switch {
	case i < 0 && slices.ContainsFunc(all, wasUndetected):
		return unchecked("a pause ended before the other nodes had to detect it")
	case i < 0:
		return withClaim(found.Finding(checked, nil, nil), "no node was taken away")
	}

	first := all[i]
	failure := first.describeFailure()
	switch {
	case !c.terms.ToleratesOneAway:
		return unchecked(failure + ", and the store does not claim to serve then: " + howToClaim)
	case first.length() < FailoverTime(c.terms.TimeLimits, true):
		return finding.Unknown("%s, but the run did not wait any longer", failure)
	case len(first.unserved) == first.keys && uptime.WasOverloadedBetween(h, first.From, first.LastConfirmedActive):
		return doubt.IfUnknown(finding.Unknown("%s, but the machine was overloaded", failure), doubt.Overloaded)
	}

	found.Add(Lost, 0, func() harness.Anomaly { return explain(first, all) })
	f := found.Finding(checked, nil, nil)
	f.Summary = failure + describeSuspects(first, all)
	return f
}

// neededAndSpared returns the nodes without which requests have failed, and the other ones. It takes the
// absences on the same side of the restart as the first failure.
func neededAndSpared(first absence, all []absence) (needed, spared []harness.NodeID) {
	for _, other := range all {
		switch {
		case other.restart != first.restart:
		case other.hasFailed():
			needed = append(needed, other.node())
		default:
			spared = append(spared, other.node())
		}
	}
	return needed, spared
}

// describeSuspects names the nodes whose absence has changed nothing, as that of a dead replica does.
func describeSuspects(first absence, all []absence) string {
	switch _, spared := neededAndSpared(first, all); len(spared) {
	case 0:
		return ""
	case 1:
		return fmt.Sprintf("; the suspect is the replica of %s, the only node that could be spared", spared[0])
	default:
		return fmt.Sprintf("; the suspects are the replicas of %s, which could be spared", story.Nodes(spared))
	}
}

// withClaim gives a valid finding its claim. Without cases, that keeps the run from being valid.
func withClaim(f harness.Finding, whyUnchecked string) harness.Finding {
	result := harness.ClaimResult{Name: Name, Outcome: harness.ClaimHeld, Detail: f.Summary, Checked: f.Checked}
	if f.Unchecked {
		result = claim.NotChecked(Name, whyUnchecked)
	}
	f.Claims = []harness.ClaimResult{result}
	return f
}

func explain(first absence, all []absence) harness.Anomaly {
	key := slices.Min(slices.Collect(maps.Keys(first.unserved)))
	last := first.unserved[key]
	a := harness.Anomaly{
		Key: key, Ops: []int{last.Inv.Index}, Faults: []string{first.Fault.ID},
		Story: []string{"At " + story.Time(first.From) + ", " + first.describeFailure() + "."},
	}

	if needed, spared := neededAndSpared(first, all); len(spared) > 0 {
		a.Story = append(a.Story, fmt.Sprintf("Requests failed without any one of %s, and all succeeded without %s.",
			story.Nodes(needed), story.Nodes(spared)), "If a node's replica is dead, its absence changes nothing.")
	}

	if first.restart == "" {
		a.Story = append(a.Story, "The store must serve while any one node is away.")
		return a
	}
	a.Faults = []string{first.restart, first.Fault.ID}
	a.Story = append(a.Story, "Before all nodes were restarted, the store had served every key with any one node away.")
	return a
}
