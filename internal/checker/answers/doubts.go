package answers

import (
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/internal/checker/doubt"
	"cartwheel/internal/report/label"
)

// Doubts returns a headline and a question if a run has an answer that its client could not read, or
// else if it has a violation that is only presumed. outline has at least the first doubtful answers.
func Doubts(findings []harness.Finding, outline []harness.Op) (doubts doubt.List) {
	for i := range outline {
		if op := &outline[i]; op.Answer != nil && op.Answer.Doubt == harness.AnswerUnreadable {
			doubts.Add(doubt.UnreadableAnswer, "the client cannot read an answer of the store: "+op.Error,
				strings.Join(questionAbout(op), "\n"))
			return doubts
		}
	}

	for _, f := range findings {
		if f.Doubt != doubt.DoubtfulAnswer || len(f.Anomalies) == 0 {
			continue
		}

		a := f.Anomalies[0]
		if doubts == nil {
			doubts.Add(doubt.DoubtfulAnswer,
				"a possible violation ("+label.AnomalyKind(a.Kind)+") depends on what an answer of the store means",
				"as cartwheel has read the answers: "+strings.Join(label.ExplanationStart(a), " "))
		}

		// Checkers often ask about the same answer, with different examples.
		isAsked := func(text string) bool { return strings.Contains(text, a.Question[len(a.Question)-1]) }
		if len(a.Question) > 0 && !slices.ContainsFunc(doubts.Texts(), isAsked) {
			doubts.Add(doubt.DoubtfulAnswer, strings.Join(a.Question, "\n"))
		}
	}
	return doubts
}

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

	res.Verdict = harness.Invalid
	res.AllDoubts = slices.DeleteFunc(slices.Clone(res.AllDoubts), func(d harness.Doubt) bool {
		return d.Kind == doubt.DoubtfulAnswer
	})
	return res
}
