package realnodes

import (
	"context"
	"encoding/json"
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/story"
	"cartwheel/harness/cluster/sim/seeds"
	"cartwheel/harness/hunt"
	"cartwheel/harness/runner"
	"cartwheel/harness/shrink"
	"cartwheel/harness/suite"
	"cartwheel/internal/search/failure"
	"cartwheel/internal/search/repro"
)

const (
	// shrinkTime is the time for repeating and shrinking one failure in a hunt without a budget.
	shrinkTime = 15 * time.Minute
	// shrinkRuns is the least number of runs worth giving to a failure.
	shrinkRuns = 5
)

// shrink reproduces and shrinks the failure of a seed, in its share of the remaining budget.
func (h *Hunt) shrink(ctx context.Context, seed uint64) (seeds.Outcome, error) {
	began, open := time.Now(), h.part.Unshrunk()
	dir := filepath.Join(h.Folder, filepath.FromSlash(open[seed].Run))
	s := suite.Shrinking{
		Path: dir, Budget: shrinkTime, Results: filepath.Dir(dir), Program: h.Knobs.Program,
		Made: suite.Made{Store: h.Knobs.Store, There: h.Knobs.There},
		Note: func(text string) { h.Say("    %s", text) },
	}
	if left := h.cutOff() - h.part.Took; h.Budget > 0 {
		s.Budget = min(left, max(left/time.Duration(len(open)), shrinkRuns*h.usualLength()))
	}
	for _, g := range h.part.Groups {
		if slices.Contains(g.Samples, *open[seed]) {
			s.Anomaly = g.Name
		}
	}
	data, _ := json.Marshal(h.smallest(ctx, s)) // strings always marshal
	return seeds.Outcome{Seed: seed, Took: time.Since(began), Report: seeds.Report{Data: data}},
		context.Cause(ctx)
}

func (h *Hunt) smallest(ctx context.Context, s suite.Shrinking) hunt.Smallest {
	small := hunt.Smallest{Shape: "not shrunk", Size: "the budget was used up"}
	if stored, err := runner.Stored(s.Path); err == nil && len(stored.Plan.Schedule) == 0 &&
		len(hunt.WorkloadRows(stored.Plan.Workload)) == 1 {
		small.Size = "it had no fault to remove"
		return small
	}
	if s.Budget <= h.usualLength() {
		return small
	}
	ctx, cancel := context.WithTimeout(ctx, s.Budget)
	defer cancel()
	out, err := suite.Shrink(ctx, s)
	switch {
	case err == nil && (out.Outcome.Minimal || out.Outcome.Case.Size() != out.From || out.Workload != ""):
		small = hunt.SmallestOf(out.Outcome)
		small.Shape = strings.Replace(small.Shape, "no operation under", "shrunk to", 1) +
			story.With(", with only ", out.Workload)
		small.Shrunk = h.relative(out.Result.Dir)
		small.Rename = h.rename(s.Anomaly, out.Result)
	case errors.Is(err, shrink.ErrNotShown):
		small.Size = "no replay failed"
	case err != nil && ctx.Err() == nil:
		small.Size = err.Error()
	}
	if out.Replays != "" {
		small.Shape = out.Replays + "; " + small.Shape
	}
	return small
}

// rename returns a better name for a failure, if its smallest run lacks the faults of its name. A
// name on the list is none: shrinking must not make a new failure known.
func (h *Hunt) rename(name string, smallest harness.Result) string {
	instances, err := repro.Instances(smallest, failure.Parse(name).Symptom)
	if err != nil {
		return ""
	}
	t := failure.Triage{Known: h.known, New: []string{name}, Workloads: h.triage.Workloads}
	if failures := t.Sort(instances); len(failures) == 1 && len(t.New) == 2 {
		return failures[0].Name
	}
	return ""
}
