package datatype

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/finding"
	"cartwheel/harness/finding/invariantkind"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/history/timeline"
)

// ModelTests reports the responses that contradicted the model of a [harness.ModelTest] in a stored
// run. It skips time-dependent sequences that ran while a clock was skewed, or so soon afterwards
// that nodes may still have used the skewed time.
func ModelTests() harness.Checker { return batch.NewWholeChecker("episodes", checkModelTests) }

// timeDependentTheme is the Action of a sequence with expiry, or with last-write-wins by node
// clocks.
const timeDependentTheme = "time"

// peerClockRetention is how long a node of the reference store may keep using its peers' clock
// readings, plus a margin for its timers (docs/store/OPERATIONS.md#clocks).
const peerClockRetention = 12 * time.Second

func checkModelTests(_ context.Context, h []harness.Op) harness.Finding {
	c := finding.Collect(finding.Terms{}, invariantkind.WrongAnswer)
	skews := slices.DeleteFunc(timeline.Windows(h), func(w timeline.Window) bool {
		return !w.Fault.Does(harness.SkewsClocks)
	})
	begun, ran, whole := map[int]harness.Op{}, 0, 0
	for _, op := range h {
		if op.F != harness.ModelTest {
			continue
		}
		if op.Kind == harness.Invoke {
			begun[op.Process] = op
			continue
		}
		if op.Action == timeDependentTheme && slices.ContainsFunc(skews, func(w timeline.Window) bool {
			return w.Begun <= op.Time && begun[op.Process].Time-peerClockRetention <= w.To
		}) {
			continue
		}
		if ran++; op.Kind == harness.OK {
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

	if ran == 0 {
		return finding.Unknown("no episode")
	}
	return c.WithCases(ran).Finding(fmt.Sprintf("%s, of which faults cut %d short",
		story.Count(ran, "episode", "episodes"), ran-whole), nil, nil)
}
