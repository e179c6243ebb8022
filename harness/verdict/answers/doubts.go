package answers

import (
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/finding/anomalykind"
	"cartwheel/harness/finding/doubt"
	"cartwheel/harness/finding/label"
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
				"a possible violation ("+anomalykind.Singular(a.Kind)+") depends on what an answer of the store means",
				"as cartwheel has read the answers: "+label.Statement(a))
		}

		// Checkers often ask about the same answer, with different examples.
		isAsked := func(text string) bool { return strings.Contains(text, a.Question[len(a.Question)-1]) }
		if len(a.Question) > 0 && !slices.ContainsFunc(doubts.Texts(), isAsked) {
			doubts.Add(doubt.DoubtfulAnswer, strings.Join(a.Question, "\n"))
		}
	}
	return doubts
}
