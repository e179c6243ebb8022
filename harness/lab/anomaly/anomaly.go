package anomaly

import (
	"fmt"
	"math"
	"slices"
	"time"

	"cartwheel/harness"
)

// A Scenario is an experiment with a known outcome.
type Scenario struct {
	ID        string // "KA-05"; several scenarios may share an id
	Title     string
	Published string // the published result, with its source

	Workload string
	Nemesis  string
	Settings []string // of the store, each as NAME=VALUE
	Mutant   string   // the seeded bug that the scenario needs; "": none
	// how far the clock of the first coordinator is ahead, during the whole load
	Skew time.Duration
	// use the partition of the reference experiment, n1 n2 | n3 n4 n5, from a quarter to half of
	// the load
	Split bool
	// with Split: many short partitions instead, for anomalies at their beginning and end
	SplitsOften bool

	Verdict harness.Verdict // the required verdict; "": any
	// Minimum fraction of the acknowledged writes that must be lost, 0 to 1.
	Loss float64
	Want []Band // all of them must hold
}

// A Band is the range in which one of a checker's figures must lie.
type Band struct {
	Checker, Figure string
	Min, Max        float64
}

// String returns what is required.
func (b Band) String() string {
	switch {
	case b.Min == b.Max:
		return fmt.Sprintf("%s %g", b.Figure, b.Min)
	case math.IsInf(b.Max, 1):
		return fmt.Sprintf("%s ≥ %g", b.Figure, b.Min)
	}
	return fmt.Sprintf("%s %g to %g", b.Figure, b.Min, b.Max)
}

func exactly(checker, figure string, x float64) Band { return Band{checker, figure, x, x} }

func atLeast(checker, figure string, x float64) Band {
	return Band{checker, figure, x, math.Inf(1)}
}

// An Outcome is the result of one run.
type Outcome struct {
	Seed    uint64
	Figures Figures  // all zero if clients add no elements
	Misses  []string // differences from the published result; empty if there are none
}

// Figures are the numbers that publications give for such runs.
type Figures struct {
	Attempted, Acknowledged, Survivors, Lost, Recovered int
	Siblings                                            int // the most siblings in one answer
}

// LossRate returns the fraction of the acknowledged writes that was lost, 0 to 1. Without writes
// it is 0.
func (f Figures) LossRate() float64 { return float64(f.Lost) / float64(max(f.Acknowledged, 1)) }

// Compare compares a result with the published one.
func (s Scenario) Compare(res harness.Result) Outcome {
	o := Outcome{Seed: res.Plan.Seed}
	findFigure := func(checker, figure string) (float64, bool) {
		i := slices.IndexFunc(res.Findings, func(f harness.Finding) bool { return f.Checker == checker })
		if i < 0 {
			return 0, false
		}
		x, ok := res.Findings[i].Figures[figure]
		return x, ok
	}

	intFigure := func(checker, figure string) int {
		x, _ := findFigure(checker, figure)
		return int(x)
	}

	o.Figures = Figures{
		Attempted:    intFigure("elements", "attempted"),
		Acknowledged: intFigure("elements", "acknowledged"),
		Survivors:    intFigure("elements", "survivors"),
		Lost:         intFigure("elements", "lost"),
		Recovered:    intFigure("elements", "recovered"),
		Siblings:     intFigure("siblings", "siblings_max"),
	}

	if s.Verdict != "" && res.Verdict != s.Verdict {
		o.Misses = append(o.Misses, fmt.Sprintf("the verdict is %s, want %s", res.Verdict, s.Verdict))
	}
	if o.Figures.LossRate() < s.Loss {
		o.Misses = append(o.Misses, fmt.Sprintf("%.1f %% of acknowledged writes were lost, want at least %.1f %%",
			100*o.Figures.LossRate(), 100*s.Loss))
	}

	for _, b := range s.Want {
		x, ok := findFigure(b.Checker, b.Figure)
		switch {
		case !ok:
			o.Misses = append(o.Misses, fmt.Sprintf("%s has no figure %s", b.Checker, b.Figure))
		case x < b.Min || x > b.Max:
			o.Misses = append(o.Misses, fmt.Sprintf("%s is %g, want %v", b.Figure, x, b))
		}
	}

	for _, f := range res.Faults {
		if !f.Evidence.IsVerified() {
			o.Misses = append(o.Misses, "fault "+f.Fault.ID+" was not verified")
		}
	}
	return o
}

// Schedule returns the scenario's own faults for a load of this length. If it returns nil, the
// nemesis draws them.
func (s Scenario) Schedule(nodes []harness.NodeID, load time.Duration) []harness.Fault {
	if s.Skew > 0 {
		return []harness.Fault{{
			ID: "f1", Kind: "clock", Name: "bump", Role: &harness.Role{Name: harness.Coordinator},
			Start: time.Second, Stop: load - 3*time.Second,
			Skew: &harness.Skew{Offset: s.Skew},
		}}
	}
	if !s.Split {
		return nil
	}

	small, large := nodes[:2], nodes[2:]
	var links []harness.Link
	for _, a := range small {
		for _, b := range large {
			links = append(links, harness.Link{From: a, To: b}, harness.Link{From: b, To: a})
		}
	}

	start, stop, every := min(10*time.Second, load/4), load/2, load
	if s.SplitsOften {
		start, stop, every = time.Second, 3*time.Second, 3500*time.Millisecond
	}

	var faults []harness.Fault
	for ; len(faults) == 0 || stop < load-2*time.Second; start, stop = start+every, stop+every {
		faults = append(faults, harness.Fault{
			ID: fmt.Sprintf("f%d", len(faults)+1), Kind: "partition", Name: "halves",
			Nodes: slices.Clone(small), Links: slices.Clone(links), Start: start, Stop: stop,
		})
	}
	return faults
}
