package custom

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"maps"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/checker/availability"
	"cartwheel/harness/checker/property"
	"cartwheel/harness/generator"
	"cartwheel/harness/history/batch"
	"cartwheel/workloads"
)

// defaultRate is the total operations per second, unless the workload or the test sets a rate.
const defaultRate = 100

// A Workload is what a user supplies. Name, Generator and Checker are required.
type Workload struct {
	Name              string   // passed to clients
	Guarantee         string   // what the checker verifies, for the verdict
	RequiredFunctions []string // functions that clients must have
	Rate              float64
	// Generator need not limit its rate. If it is an io.Closer, the runner closes it after the
	// load, and an error makes the run unknown.
	Generator func(harness.Setup) harness.Generator
	FinalRead func(key string) harness.Op // see [harness.Workload].FinalRead
	Checker   harness.Checker
}

// New returns the workload for one run of a store.
func (c Workload) New(t harness.Terms) (harness.Workload, error) {
	if err := workloads.RequireFunctions(t, c.RequiredFunctions); err != nil {
		return harness.Workload{}, fmt.Errorf("workload %s %w", c.Name, err)
	}

	t.Guarantee = cmp.Or(c.Guarantee, "the claim of workload "+c.Name)
	checker := WrapChecker(c.Checker, t.Guarantee)
	w := harness.Workload{
		Name:      c.Name,
		Terms:     t,
		FinalRead: c.FinalRead,
		Checkers: []harness.Checker{
			checker, property.LivenessChecker(), informationalChecker{availability.Outcomes()},
		},
		Generator: func(s harness.Setup) harness.Generator {
			own := c.Generator(s)
			return closableGenerator{generator.Stagger(cmp.Or(s.Rate, c.Rate, defaultRate), s.Seed, own), own}
		},
	}
	if t.Model != harness.Linearizable && t.Model != harness.StrictSerializable {
		w.UnconvergedKeys = (&convergenceTracker{checker: c.Checker}).unconvergedKeys
	}

	w.Invoke = w.Perform
	return w, nil
}

// informationalChecker marks the counts of requests as a measurement, because they check no claim.
type informationalChecker struct{ harness.Checker }

func (c informationalChecker) Check(ctx context.Context, h []harness.Op) harness.Finding {
	return c.CheckBatches(ctx, batch.Of(h))
}

func (c informationalChecker) CheckBatches(ctx context.Context, h *batch.History) harness.Finding {
	f := batch.Check(ctx, c.Checker, h)
	f.Claims, f.Informational = []harness.ClaimResult{}, true
	return f
}

// closableGenerator forwards Close to the generator that the rate limiter wraps.
type closableGenerator struct {
	harness.Generator
	own harness.Generator
}

func (g closableGenerator) Close() error {
	if c, ok := g.own.(io.Closer); ok {
		return c.Close()
	}
	return nil
}

// convergenceTracker decides when the final reads can stop. Nodes may agree on an incomplete
// answer, which only the user's checker can detect, so a violation counts only if it persists until
// the deadline.
type convergenceTracker struct {
	checker harness.Checker
	history []harness.Op // the load, and all rounds of final reads so far
}

func (t *convergenceTracker) unconvergedKeys(ctx context.Context, h []harness.Op) []string {
	first := len(t.history) == 0
	if first {
		t.history = make([]harness.Op, 0, len(h))
	}

	state, left := map[string]string{}, map[string]bool{}
	for _, op := range h {
		if first || op.F == harness.ReplicaRead && op.Index > t.history[len(t.history)-1].Index {
			t.history = append(t.history, op)
		}
		if op.F != harness.ReplicaRead || op.Kind == harness.Invoke {
			continue
		}
		if other, seen := state[op.Key]; op.Kind != harness.OK || seen && other != op.CopyState() {
			left[op.Key] = true
		}
		state[op.Key] = op.CopyState()
	}

	ctx, cancel := context.WithTimeout(ctx, responseTimeout)
	defer cancel()

	if len(left) < len(state) && t.checker.Check(ctx, clientView(t.history)).Verdict == harness.Invalid {
		return slices.Collect(maps.Keys(state))
	}
	return slices.Collect(maps.Keys(left))
}

// GoCheckerSuffix is appended to the name of a workload whose checker is a Go value, so that the
// stored run is not rechecked as the built-in workload of the same name.
const GoCheckerSuffix = " (Go)"
