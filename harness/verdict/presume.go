package verdict

import (
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/finding/doubt"
)

// Presume returns the result that a run has if its doubtful answers mean what the client has guessed.
// The anomalies that depend on a guess have a Question. An unreadable answer gave the client nothing
// to guess, so the result of such a run stays as it is.
func Presume(res harness.Result) harness.Result {
	isPresumed := func(f harness.Finding) bool { return f.Presumed != nil }
	if !slices.ContainsFunc(res.Findings, isPresumed) || doubt.Has(res, doubt.UnreadableAnswer) {
		return res
	}

	res.Findings, res.Claims = slices.Clone(res.Findings), slices.Clone(res.Claims)
	for i, f := range res.Findings {
		if !isPresumed(f) {
			continue
		}

		res.Findings[i] = *f.Presumed
		for j, c := range res.Claims {
			if c.Checker == f.Checker && c.Missed() {
				res.Claims[j].Outcome = harness.ClaimViolated
			}
		}
	}

	res.AllDoubts = slices.DeleteFunc(slices.Clone(res.AllDoubts), func(d harness.Doubt) bool {
		return d.Kind == doubt.DoubtfulAnswer
	})
	res.Verdict = Of(res)
	return res
}
