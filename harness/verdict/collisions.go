package verdict

import (
	"cmp"
	"context"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/verdict/answers"
	"cartwheel/harness/verdict/collision"
	"cartwheel/workloads/together"
)

// separateClockCollisions returns the findings of a run, which has one for each checker. If the
// store's vector clocks collide, that becomes a further finding, and the checkers that objected
// report only what the collisions do not explain.
func separateClockCollisions(
	ctx context.Context, res harness.Result, checkers []harness.Checker, h *batch.History, budget time.Duration,
) []harness.Finding {
	objects := func(f harness.Finding) bool { return f.Verdict != harness.Valid }
	keepsSiblings := res.Plan.ThirdParty() && res.Plan.Terms.Model.Base() == harness.SiblingsKept
	if !keepsSiblings || !slices.ContainsFunc(res.Findings, objects) {
		return res.Findings
	}

	var rest *batch.History // of the first check, which trusts all answers
	collisions := answers.Review(h, func(h *batch.History) harness.Finding {
		f, unexplained := collision.Separate(ctx, h, res.Plan.Terms, together.Owner)
		rest = cmp.Or(rest, unexplained)
		return f
	})
	if collisions.Verdict != harness.Invalid {
		return res.Findings
	}

	findings := slices.Clone(res.Findings)
	for i := range findings {
		if objects(findings[i]) {
			findings[i] = runCheckers(ctx, PassPlanToCheckers(checkers[i:i+1], res.Plan), rest, budget)[0]
		}
	}
	return slices.Insert(findings, 0, collisions)
}
