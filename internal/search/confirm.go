package search

import (
	"context"
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/cluster/sim/seeds"
	"cartwheel/harness/hunt"
	"cartwheel/harness/runner"
	"cartwheel/harness/shrink/trial"
	"cartwheel/harness/suite"
)

const (
	// shrinkTime is the time for repeating and shrinking one failure in a hunt without a budget.
	shrinkTime = 15 * time.Minute
	repeatsMax = 3 // of a failure on new nodes
)

// shrink repeats the run of a seed and then shrinks it, in an equal share of the remaining budget.
func (h *TargetHunt) shrink(ctx context.Context, seed uint64) (seeds.Outcome, error) {
	began, open := time.Now(), h.part.Unshrunk()
	budget := shrinkTime
	if h.Budget > 0 {
		budget = (h.Budget - h.part.Took) / time.Duration(len(open))
	}
	limited, cancel := context.WithTimeout(ctx, budget)
	defer cancel()
	dir := filepath.Join(h.Folder, filepath.FromSlash(open[seed].Run))
	small := hunt.Smallest{Shape: "not shrunk", Size: "the budget was used up"}
	stored, err := runner.Stored(dir)
	shown, tries := 0, 0
	if err == nil && h.offer.Own {
		shown, tries = h.repeats(limited, stored)
	}
	switch deadline, _ := limited.Deadline(); {
	case err == nil && len(stored.Plan.Schedule) == 0:
		small.Size = "it had no fault to remove"
	case tries > 0 && shown == 0:
		small.Size = "it is rare, or needs the earlier runs of its nodes"
	case limited.Err() == nil:
		out, err := suite.Shrink(limited, suite.Shrinking{
			Path: dir, Budget: time.Until(deadline), Results: filepath.Dir(dir),
			Program: h.Knobs.Program, Note: func(text string) { h.Say("    %s", text) },
		})
		if err == nil {
			small = hunt.SmallestOf(out.Outcome)
			small.Shape = strings.Replace(small.Shape, "no operation under", "shrunk to", 1)
			small.Shrunk = h.relative(out.Result.Dir)
		} else if limited.Err() == nil {
			small.Size = err.Error()
		}
	}
	if tries > 0 {
		small.Shape = fmt.Sprintf("repeated in %d of %d tries on new nodes; %s", shown, tries,
			small.Shape)
	}
	data, _ := json.Marshal(small) // strings always marshal
	return seeds.Outcome{Seed: seed, Took: time.Since(began), Report: seeds.Report{Data: data}},
		context.Cause(ctx)
}

// repeats replays a failed run on new nodes, and counts how often its first anomaly shows again.
func (h *TargetHunt) repeats(ctx context.Context, stored harness.Result) (shown, tries int) {
	checker, kind := "", ""
	for _, f := range stored.Findings {
		if f.Verdict == harness.Invalid && len(f.Anomalies) > 0 && kind == "" {
			checker, kind = f.Checker, f.Anomalies[0].Kind
		}
	}
	for tries < repeatsMax && ctx.Err() == nil {
		again, err := suite.Replay(ctx, suite.Replaying{
			Path: stored.Dir, Results: filepath.Dir(stored.Dir), Program: h.Knobs.Program,
		})
		if discard(again.Result.Dir) != nil || err != nil || ctx.Err() != nil {
			break
		}
		if tries++; trial.Shows(again.Result, checker, kind) {
			shown++
		}
		h.Say("    seed %d showed it again in %d of %d tries", stored.Plan.Seed, shown, tries)
	}
	return shown, tries
}
