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
	unserved map[string]calls.Call // by key: the last request, if none has succeeded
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

		a, served := absence{Window: w, restart: restart, unserved: map[string]calls.Call{}}, map[string]bool{}
		for _, c := range requests {
			switch {
			case c.Inv.Time < w.From || c.Inv.Time > w.Healing || served[c.Inv.Key] || c.Done.GivenUp:
			case c.Done.Kind == harness.OK:
				served[c.Inv.Key] = true
				delete(a.unserved, c.Inv.Key)
			default:
				a.unserved[c.Inv.Key] = c
			}
		}
		if a.keys = len(served) + len(a.unserved); a.keys > 0 {
			all = append(all, a)
		}
	}
	return all
}

func (c checker) Check(_ context.Context, h []harness.Op) harness.Finding {
	all := absencesOf(h)
	found := finding.Collect(finding.Terms{}, Lost).WithCases(len(all))
	checked := fmt.Sprintf("that the other nodes served in %s of a node", story.Count(len(all), "absence", "absences"))

	i := slices.IndexFunc(all, absence.hasFailed)
	if i < 0 {
		return withClaim(found.Finding(checked, nil, nil), "no node was taken away")
	}

	first := all[i]
	wasSpared := func(a absence) bool { return a.restart == "" && a.node() == first.node() }
	switch {
	case !c.terms.ToleratesOneAway && !slices.ContainsFunc(all[:i], wasSpared):
		why := first.describeFailure() + ", and the store does not claim to serve then"
		return withClaim(found.WithCases(0).Finding("nothing: "+why, nil, nil), why)
	case first.length() < FailoverTime(c.terms.TimeLimits, true):
		return finding.Unknown("%s, but the run did not wait any longer", first.describeFailure())
	case len(first.unserved) == first.keys && uptime.WasOverloadedBetween(h, first.From, first.LastConfirmedActive):
		unknown := finding.Unknown("%s, but the machine was overloaded", first.describeFailure())
		return doubt.IfUnknown(unknown, doubt.Overloaded)
	}

	found.Add(Lost, 0, func() harness.Anomaly { return c.explain(first, all) })
	f := found.Finding(checked, nil, nil)
	f.Summary = first.describeFailure()
	return f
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

func (c checker) explain(first absence, all []absence) harness.Anomaly {
	key := slices.Min(slices.Collect(maps.Keys(first.unserved)))
	last := first.unserved[key]
	a := harness.Anomaly{
		Key: key, Ops: []int{last.Inv.Index}, Faults: []string{first.Fault.ID},
		Story: []string{"At " + story.Time(first.From) + ", " + first.describeFailure() + "."},
	}

	var needed, spared []harness.NodeID
	for _, other := range all {
		switch {
		case other.restart != first.restart:
		case other.hasFailed():
			needed = append(needed, other.node())
		default:
			spared = append(spared, other.node())
		}
	}
	if len(spared) > 0 {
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
