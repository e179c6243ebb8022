package replica

import (
	"context"
	"fmt"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/finding"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/history/timeline"
)

// Progress checks that the store finishes its background work within a time limit after the last
// fault: delivering hints, converging replicas, completing membership changes and collecting
// tombstones. The verdict is unknown if the store's status could not be queried. It is also
// unknown if faults may have corrupted several copies of a record, since those can never converge.
func Progress() harness.Checker { return batch.NewChecker("progress", checkProgress) }

func checkProgress(_ context.Context, h *batch.History) harness.Finding {
	c := finding.Collect(finding.Terms{}, harness.Unfinished)
	begun, waited := harness.Op{}, 0
	for _, op := range h.Shared() {
		if op.Phase != harness.Settle || op.Process != harness.FinalProcess {
			continue
		}
		if op.Kind == harness.Invoke {
			begun = op
			continue
		}
		if waited++; len(op.Flaws) > 0 && mayHaveIrreparableDamage(h.Shared()) {
			return finding.Unknown("the store had not finished, but faults may have damaged several copies of a record")
		}

		for _, flaw := range op.Flaws {
			c.Add(flaw.Kind, 0, func() harness.Anomaly {
				return harness.Anomaly{
					Ops: []int{begun.Index, op.Index},
					Story: []string{fmt.Sprintf("%v after the last fault was healed the store had not finished: %s.",
						(op.Time - begun.Time).Round(time.Millisecond), flaw.What)},
				}
			})
		}
	}

	if waited == 0 {
		return finding.Unknown("the run did not wait for the store")
	}
	return c.WithCases(waited).Finding(story.Count(waited, "wait for the store", "waits for the store"), nil, nil)
}

// mayHaveIrreparableDamage reports whether an audit has found a record that may be beyond repair.
func mayHaveIrreparableDamage(h []harness.Op) bool {
	corrupted := corruptedNodes(timeline.Windows(h))
	return slices.ContainsFunc(h, func(op harness.Op) bool {
		return slices.ContainsFunc(op.Flaws, func(f harness.Flaw) bool {
			return mayBeBeyondRepair(f, op.Node, corrupted)
		})
	})
}
