package hunt

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"cartwheel/harness"
	"cartwheel/harness/engine"
	"cartwheel/harness/launch"
	"cartwheel/harness/search/hunt/result"
)

var grossLoss = observedAnomaly{Symptom: "lost-write", Workload: "unique", Possible: []string{"kill"}, Size: 82}

// plannerAfterRotatingKills returns a planner whose run has lost many writes under kill=rotating.
func plannerAfterRotatingKills(offer launch.Offer) (*planner, *suspect) {
	res := harness.Result{Plan: harness.Plan{Nodes: []harness.NodeID{"n1", "n2", "n3"}}}
	s := suspect{Sighting: grossLoss}
	s.Group.Name, s.Run.Test = "lost-write under kill in unique", engine.Test{Workload: "unique", Time: 21 * time.Second}

	for i := range 4 {
		start := time.Duration(1+4*i) * time.Second
		f := harness.Fault{
			ID: fmt.Sprint("f", i+1), Kind: "kill", Name: "rotating", Nodes: res.Plan.Nodes[i%3:][:1],
			Start: start, Stop: start + 4*time.Second,
		}
		s.Run.Faults, res.Faults = append(s.Run.Faults, f), append(res.Faults, harness.FaultRecord{Fault: f})
	}
	s.setClosestFault(res, "f2")

	p := newTestPlanner(offer, engine.Test{}, 0, persistentState{})
	p.comparison = new(baselineComparison)
	p.applyEntry(logEntry{Suspects: []suspect{s}})
	return p, p.comparison.suspects[0]
}

func TestShortcutCanProveARegressionButClearsNothing(t *testing.T) {
	for name, c := range map[string]struct {
		// Whether a build loses writes if all nodes are killed, and if they are killed in turn.
		currentAll, baselineAll, baselineInTurn bool

		want          result.Answer
		wantShortcuts int
	}{
		"it shows the new bug":       {true, false, false, result.Regression, 8},
		"it misses the new bug":      {false, false, false, result.Regression, 2},
		"it shows another, old bug":  {true, true, false, result.Regression, 1},
		"it shows the same old bug":  {true, true, true, result.InBaseline, 1},
		"it misses the same old bug": {false, false, true, result.InBaseline, 2},
	} {
		p, s := plannerAfterRotatingKills(testOffer(true))
		replays := p.replayUntilDecided(func(r round) []observedAnomaly {
			loses := map[[2]bool]bool{
				{true, false}: c.currentAll, {true, true}: c.baselineAll,
				{false, false}: true, {false, true}: c.baselineInTurn,
			}
			if loses[[2]bool{r.IsShortcut, r.OnBaseline}] {
				return []observedAnomaly{grossLoss}
			}
			return nil
		})

		shortcuts := filter(replays, func(r round) bool { return r.IsShortcut })
		if s.answer() != c.want || len(shortcuts) != c.wantShortcuts {
			t.Errorf("%s: got %+v after %d shortcuts, want %s after %d",
				name, s.Group.Comparison, len(shortcuts), c.want, c.wantShortcuts)
		}
		if f := replays[0].Faults; len(f) != 1 || len(f[0].Nodes) != 3 || replays[0].Time > 5*time.Second {
			t.Errorf("%s: the first replay has %+v in %v, want one brief fault on all nodes", name, f, replays[0].Time)
		}
	}
}

func TestMissedShortcutDoesNotLetAHuntPass(t *testing.T) {
	p, s := plannerAfterRotatingKills(testOffer(true))
	p.applyEntry(logEntry{Round: s.tests[0].round, Observed: &runObservation{
		Test: s.tests[0].id, IsShortcut: true, Checks: []string{anyCheck}, Kinds: []string{"kill"},
	}})
	p.applyEntry(logEntry{End: true})

	if got := p.comparison.groupFor(s).Comparison; got.Answer != result.Suspected {
		t.Errorf("got %+v, want a suspected regression", got)
	}
}

func TestShortcutInjectsOnlyWhatTheUserAllows(t *testing.T) {
	offer := testOffer(true)
	_, offer.Faults = splitFaultChoices(offer.Faults, "kill=all")

	_, s := plannerAfterRotatingKills(offer)
	if slices.ContainsFunc(s.tests, func(test *replayTest) bool { return test.IsShortcut }) {
		t.Error("a replay kills all nodes, although the hunt leaves out kill=all")
	}
}

func TestFaultOnAllNodesEndsThemInTheSameWay(t *testing.T) {
	nodes, point := []harness.NodeID{"n1", "n2", "n3"}, &harness.Point{Call: "write", File: "*.log"}
	for name, c := range map[string]struct{ some, all harness.Fault }{
		"kill":  {harness.Fault{Kind: "kill", Name: "one"}, harness.Fault{Kind: "kill", Name: "all"}},
		"power": {harness.Fault{Kind: "power", Name: "one", Tear: 7}, harness.Fault{Kind: "power", Name: "all", Tear: 7}},
		"shutdown": {
			harness.Fault{Kind: "kill", Name: "terminate", Signal: "TERM"},
			harness.Fault{Kind: "kill", Name: "all", Signal: "TERM"},
		},
		"crash point": {
			harness.Fault{Kind: "crash", Name: "call", Point: point}, harness.Fault{Kind: "crash", Name: "all", Point: point},
		},
		"power loss at a point": {
			harness.Fault{Kind: "crash", Name: "power", Point: point},
			harness.Fault{Kind: "crash", Name: "power-all", Point: point},
		},
	} {
		c.some.ID, c.some.Nodes = "f2", nodes[:1]
		c.all.ID, c.all.Nodes = "f1", nodes
		res := harness.Result{Plan: harness.Plan{Nodes: nodes}, Faults: []harness.FaultRecord{{Fault: c.some}}}

		if diff := cmp.Diff(&c.all, faultOnAllNodes(res, "f2")); diff != "" {
			t.Errorf("%s (-want +got):\n%s", name, diff)
		}
	}
}

func TestFaultOnAllNodesKeepsToOneRole(t *testing.T) {
	res := harness.Result{Faults: []harness.FaultRecord{{
		Fault: harness.Fault{ID: "f1", Kind: "power", Nodes: []harness.NodeID{"data-2"}},
	}}}
	res.Plan.Nodes = []harness.NodeID{"gateway", "data-1", "data-2"}
	res.Plan.Layout.Roles = []harness.ServiceRole{{Nodes: res.Plan.Nodes[:1]}, {Nodes: res.Plan.Nodes[1:]}}

	if got := faultOnAllNodes(res, "f1").Nodes; !slices.Equal(got, res.Plan.Nodes[1:]) {
		t.Errorf("got %v, want the two nodes with data", got)
	}
}
