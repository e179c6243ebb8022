package verdict

import (
	"context"
	"fmt"
	"iter"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/finding/doubt"
	"cartwheel/harness/history"
)

// A Streamer checks a history line by line.
type Streamer interface {
	Add(op harness.Op)
	Judge(ctx context.Context, again iter.Seq[harness.Op]) []harness.Finding
}

// CheckStream checks a history with a [Streamer]. Each call of lines reads it from its beginning.
func CheckStream(
	ctx context.Context, name string, s Streamer, lines func() iter.Seq2[harness.Op, error], budget time.Duration,
) (harness.Result, error) {
	res := harness.Result{
		Plan:     harness.Plan{Suite: name, Workload: name, Nemesis: "none", Schedule: []harness.Fault{}},
		Phases:   []harness.PhaseRecord{},
		Faults:   []harness.FaultRecord{},
		Events:   []harness.EventRecord{},
		Findings: []harness.Finding{},
	}

	formed, threads := history.NewValidator(), make(map[int]bool)
	successes := functionSuccesses{}
	for op, err := range lines() {
		if err != nil {
			return res, err
		}
		if ctx.Err() != nil {
			return res, context.Cause(ctx)
		}
		if !formed.Add(op) {
			break
		}

		s.Add(op)
		successes.add(&op)
		if op.Process >= 0 {
			AddToStats(&res.Stats, op.Kind)
			threads[op.Process] = true
			res.Plan.Time = op.Time
		}
		if op.Node != "" && !slices.Contains(res.Plan.Nodes, op.Node) {
			res.Plan.Nodes = append(res.Plan.Nodes, op.Node)
		}
	}

	res.Plan.Concurrency = len(threads)
	res.NeverSucceeded = successes.neverSucceeded()
	var doubts doubt.List
	if err := formed.Err(); err != nil {
		doubts.Add(doubt.MalformedHistory, fmt.Sprintf("the history is malformed: %v", err))
	} else {
		within, cancel := context.WithTimeout(ctx, budget)
		defer cancel()
		res.Findings = s.Judge(within, func(yield func(harness.Op) bool) {
			for op, err := range lines() {
				if err != nil || !yield(op) {
					// the history was readable before; now only explanations are missing
					return
				}
			}
		})
	}

	a := Assessment{Result: res, doubts: append(doubts, noSuccessDoubts(res.Stats)...)}
	return a.Decide(), nil
}
