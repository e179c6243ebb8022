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
	"cartwheel/harness/runner"
	"cartwheel/harness/shrink"
	"cartwheel/harness/suite"
	"cartwheel/internal/search/failure"
	"cartwheel/internal/search/hunt"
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
		Note: func(text string) {
			if _, printed := h.noted.Load(text); !printed {
				h.Say("    %s", text)
			}
		},
	}
	if left := h.cutOff() - h.part.Took; h.Budget > 0 {
		s.Budget = min(left, max(left/time.Duration(len(open)), shrinkRuns*median(h.lengths)))
	}
	name := ""
	for _, g := range h.part.Groups {
		if slices.Contains(g.Samples, *open[seed]) {
			name, s.Anomaly = g.Name, g.Name
			// The run of a known failure may have the symptom of another of its names.
			symptom := failure.Symptom{Anomaly: harness.Anomaly{Kind: g.What, Site: g.Site}}
			if symptom.String() != failure.Parse(name).Symptom {
				s.Anomaly = symptom.String()
			}
		}
	}
	// Without faults it would be another failure, if that has a name of its own.
	faultFree := func(other string) bool {
		o := failure.Parse(other)
		return other != name && o.Symptom == failure.Parse(name).Symptom && len(o.Kinds) == 0
	}
	s.NeedsFault = h.earlier.Failures[name].NeedsFault || slices.ContainsFunc(h.names(), faultFree)
	data, _ := json.Marshal(h.smallest(ctx, name, s)) // strings always marshal
	return seeds.Outcome{Seed: seed, Took: time.Since(began), Report: seeds.Report{Data: data}},
		context.Cause(ctx)
}

func (h *Hunt) smallest(ctx context.Context, name string, s suite.Shrinking) hunt.Smallest {
	small := hunt.Smallest{Shape: "not shrunk", Size: "the budget was used up"}
	if stored, err := runner.Stored(s.Path); err == nil && len(stored.Plan.Schedule) == 0 &&
		len(hunt.WorkloadRows(stored.Plan.Workload)) == 1 {
		small.Size = "it had no fault to remove"
		return small
	}
	if s.Budget <= median(h.overheads)+rapidTime {
		small.Unfinished = true
		return small
	}
	ctx, cancel := context.WithTimeout(ctx, s.Budget)
	defer cancel()
	out, err := suite.Shrink(ctx, s)
	smaller := out.Outcome.Case.Size() != out.From || out.Workload != ""
	switch {
	case err == nil && (smaller || out.Outcome.Minimal):
		small = hunt.SmallestOf(out.Outcome)
		small.Shape = strings.Replace(small.Shape, "no operation under", "shrunk to", 1) +
			story.With(", with only ", out.Workload)
		small.Shrunk = h.relative(out.Result.Dir)
		small.Rename = h.rename(name, out.Result)
		if h.known.Failures[name] != "" && small.Rename != "" { // only its user changes the list
			small.Size += "; a better name is " + small.Rename
			small.Rename = ""
		}
	case errors.Is(err, shrink.ErrNotShown):
		small.Size = "no replay failed"
	case err != nil && ctx.Err() == nil:
		small.Size = err.Error()
	}
	small.Unfinished, small.NeedsFault = ctx.Err() != nil, out.NeedsFault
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
