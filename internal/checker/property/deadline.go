package property

import (
	"fmt"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/datatype"
	"cartwheel/harness/checker/replica"
	"cartwheel/internal/checker/isolation"
)

// curable are the kinds of anomalies that a store might have repaired, given more time.
var curable = []string{
	replica.LostWrite, replica.Resurrected, replica.BuriedWrite, replica.StaleReplica,
	replica.Divergent, datatype.LostElement, datatype.LostCount, isolation.WrongBalance,
}

// allowForDelay qualifies an invalid finding that depends only on the final reads. Eventual
// consistency has no deadline, but a run does. If the store was still converging at the deadline,
// the finding becomes unknown. Otherwise its first example ends by saying whether the store
// reported quiescence or a timer ended the wait.
func allowForDelay(f harness.Finding, h []harness.Op) harness.Finding {
	for kind := range f.Counts {
		if !slices.Contains(curable, kind) {
			return f
		}
	}
	start := slices.IndexFunc(h, func(op harness.Op) bool { return op.Phase == harness.Settle })
	if start < 0 {
		return f
	}
	waited := seconds(h[len(h)-1].Time - h[start].Time)
	if slices.ContainsFunc(h[start:], stillConverging) {
		f.Verdict, f.Anomalies, f.Counts = harness.Unknown, nil, nil
		f.Summary = fmt.Sprintf("%s after %s, but the store had not finished", f.Summary, waited)
	}
	if len(f.Anomalies) == 0 {
		return f
	}
	why := "only a timer ended the wait, after " + waited +
		". If the store needs longer to converge, raise --settle."
	if h[start].Action == harness.AskQuiescent {
		why = "the wait took " + waited + ", and the store had reported that it was quiescent."
	}
	f.Anomalies[0].Story = append(f.Anomalies[0].Story, "Note: "+why)
	return f
}

// stillConverging reports whether a history line shows that the runner stopped waiting too early:
// the store was not quiescent, or keys were still converging.
func stillConverging(op harness.Op) bool {
	return op.Phase == harness.Settle && op.Kind == harness.Info ||
		slices.ContainsFunc(op.Flaws, func(f harness.Flaw) bool {
			return f.Kind == harness.Unfinished
		})
}

func seconds(d time.Duration) string { return fmt.Sprintf("%.1f s", d.Seconds()) }
