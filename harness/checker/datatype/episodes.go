package datatype

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/finding"
	"cartwheel/harness/checker/story"
	"cartwheel/harness/checker/timeline"
)

// Episodes reports the answers that the model of a [harness.Episode] has found wrong. While a fault
// sets a clock wrong, and while nodes may remember that clock, it leaves out the episodes that
// go by time.
func Episodes() harness.Checker { return finding.NewChecker("episodes", episodes) }

// clockMemory is how long a node of the reference store may go by what the clocks of its peers
// showed, with a margin for its timers (docs/store/OPERATIONS.md#clocks).
const clockMemory = 12 * time.Second

func episodes(_ context.Context, h []harness.Op) harness.Finding {
	c := finding.Collect(finding.Terms{}, harness.WrongAnswer)
	skews := slices.DeleteFunc(timeline.Windows(h), func(w timeline.Window) bool {
		return w.Fault.Kind != "clock"
	})
	begun, played, whole := map[int]harness.Op{}, 0, 0
	for _, op := range h {
		if op.F != harness.Episode {
			continue
		}
		if op.Kind == harness.Invoke {
			begun[op.Process] = op
			continue
		}
		if op.Action == harness.OfTime && slices.ContainsFunc(skews, func(w timeline.Window) bool {
			return w.Begun <= op.Time && begun[op.Process].Time-clockMemory <= w.To
		}) {
			continue
		}
		if played++; op.Kind == harness.OK {
			whole++
		}
		proof := []int{begun[op.Process].Index, op.Index}
		for _, flaw := range op.Flaws {
			c.Add(flaw.Kind, 0, func() harness.Anomaly {
				calls := strings.Split(flaw.What, "\n")
				head := fmt.Sprintf("The last call of an episode of %s at %s got a wrong answer. %s",
					op.Action, op.Node, calls[len(calls)-1])
				return harness.Anomaly{
					Key: op.Key, Ops: proof,
					Story: append([]string{head}, calls[:len(calls)-1]...),
				}
			})
		}
	}
	if played == 0 {
		return finding.Unknown("no episode")
	}
	return c.Finding(fmt.Sprintf("%s, of which faults cut %d short",
		story.Count(played, "episode", "episodes"), played-whole), nil, nil)
}
