package anomaly

//cartwheel:test slow

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"

	"cartwheel/harness"
	"cartwheel/harness/engine"
	"cartwheel/harness/reference"
	"cartwheel/nemesis/schedule"
)

func result(v harness.Verdict, lost float64) harness.Result {
	return harness.Result{
		Plan: harness.Plan{Seed: 7}, Verdict: v,
		Findings: []harness.Finding{
			{Checker: "elements", Figures: map[string]float64{
				"attempted": 10, "acknowledged": 8,
				"survivors": 8 - lost, "lost": lost, "recovered": 1,
			}},
			{Checker: "siblings", Figures: map[string]float64{"siblings_max": 3}},
		},
		Faults: []harness.FaultRecord{{Fault: harness.Fault{ID: "f1"}, Evidence: harness.Evidence{
			Injected: 1, Healed: 2, Probes: []harness.Probe{{When: "during", Want: true, Got: true}},
		}}},
	}
}

func TestGoldenDifferencesFromThePublishedResult(t *testing.T) {
	losing := Scenario{Verdict: harness.Invalid, Want: []Band{{"elements", "lost", 2, 6}}}
	unproven := result(harness.Invalid, 4)
	unproven.Faults[0].Evidence.Healed = 0
	var explanations strings.Builder
	for _, c := range []struct {
		name   string
		s      Scenario
		res    harness.Result
		misses int
	}{
		{name: "as published", s: losing, res: result(harness.Invalid, 4)},
		{name: "loses too little", s: losing, res: result(harness.Invalid, 1), misses: 1},
		{name: "loses too much", s: losing, res: result(harness.Invalid, 7), misses: 1},
		{
			name: "nobody noticed", s: losing, res: result(harness.Valid, 4),
			misses: 1,
		},
		{
			name: "no such figure", s: Scenario{Want: []Band{atLeast("elements", "gained", 1)}},
			res: result(harness.Valid, 0), misses: 1,
		},
		{
			name: "no such checker", s: Scenario{Want: []Band{exactly("zones", "lost", 0)}},
			res: result(harness.Valid, 0), misses: 1,
		},
		{name: "any verdict", s: Scenario{}, res: result(harness.Unknown, 0)},
		{name: "the fault was not verified", s: losing, res: unproven, misses: 1},
	} {
		t.Run(c.name, func(t *testing.T) {
			o := c.s.Compare(c.res)
			if len(o.Misses) != c.misses {
				t.Errorf("got %q, want %d differences", o.Misses, c.misses)
			}
			fmt.Fprintf(&explanations, "%s: %q\n", c.name, o.Misses)
			if f := o.Figures; f.Attempted != 10 || f.Acknowledged != 8 || f.Recovered != 1 ||
				f.Siblings != 3 || o.Seed != 7 {
				t.Errorf("got %+v, want seed 7 with 10 attempted, 8 acknowledged, 1 recovered and 3 siblings", o)
			}
		})
	}
	datadriven.RunTest(t, "testdata/differences", func(*testing.T, *datadriven.TestData) string {
		return explanations.String()
	})

	if got := (Figures{Acknowledged: 8, Lost: 2}).LossRate(); got != 0.25 {
		t.Errorf("2 of 8 are %g, want 0.25", got)
	}
	if got := (Figures{}).LossRate(); got != 0 {
		t.Errorf("none of none are %g", got)
	}
}

func TestBandString(t *testing.T) {
	for want, b := range map[string]Band{
		"lost 0": exactly("elements", "lost", 0), "lost ≥ 2": atLeast("elements", "lost", 2),
		"lost 1 to 3": {"elements", "lost", 1, 3},
		"lost ≥ 0":    {"elements", "lost", 0, math.Inf(1)},
	} {
		if got := b.String(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// The reference experiment partitions two nodes from three, in both directions, during the load.
func TestReferencePartition(t *testing.T) {
	nodes := []harness.NodeID{"n1", "n2", "n3", "n4", "n5"}
	faults := Scenario{Split: true}.Schedule(nodes, time.Minute)
	if err := schedule.Validate(faults, nodes, time.Minute); err != nil {
		t.Fatal(err)
	}

	f := faults[0]
	if len(f.Links) != 12 || f.Start != 10*time.Second || f.Stop != 30*time.Second ||
		!slices.Equal(f.Nodes, nodes[:2]) {
		t.Errorf("got %+v, want the first two nodes cut off by 12 links from 10s to 30s", f)
	}
	if often := (Scenario{Split: true, SplitsOften: true}).Schedule(nodes, time.Minute); len(often) < 10 ||
		often[1].Start <= often[0].Stop || often[len(often)-1].Stop >= time.Minute {
		t.Errorf("often: got %+v; want at least 10 separate faults within the minute", often)
	}
	if got := (Scenario{}).Schedule(nodes, time.Minute); got != nil {
		t.Errorf("a scenario that leaves its faults to the nemesis has %v", got)
	}
}

func TestScenariosReferToExistingNames(t *testing.T) {
	for _, s := range Catalogue() {
		t.Run(s.ID+" "+s.Title, func(t *testing.T) {
			w, err := reference.Workload(s.Workload)
			if err != nil {
				t.Fatal(err)
			}
			if _, err := engine.ComposeNemeses(s.Nemesis, "", schedule.Timing{}); err != nil {
				t.Error(err)
			}

			for _, b := range s.Want {
				if !slices.ContainsFunc(w.Checkers, func(c harness.Checker) bool {
					return c.Name() == b.Checker
				}) {
					t.Errorf("workload %s has no checker %q", s.Workload, b.Checker)
				}
			}

			if s.Verdict == "" && len(s.Want) == 0 {
				t.Error("it wants nothing, so it cannot fail")
			}
			if s.Title == "" || s.Published == "" {
				t.Error("it does not say what it is")
			}
		})
	}
}
