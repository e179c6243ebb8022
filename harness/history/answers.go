package history

import "cartwheel/harness"

const (
	samplesPerForm = 3
	// sampledFormsMax limits the size of a history in which no two answers are alike. It applies to
	// each answerClass, so that errors and usual answers leave room for the doubtful ones.
	sampledFormsMax = 200
)

type answerClass struct {
	function string
	kind     harness.Kind
	doubt    harness.AnswerDoubt
}

// answerSamples counts the whole answers that a history has, by class and form.
type answerSamples map[answerClass]map[string]int

// reduce returns what the history keeps of an operation's answer: all of it if it is among the first
// of its form, and otherwise only its form and its doubt.
func (s answerSamples) reduce(op *harness.Op) *harness.Answer {
	a := op.Answer
	if a == nil || a.Text == "" {
		return a
	}

	class := answerClass{op.F, op.Kind, a.Doubt}
	if s[class] == nil {
		s[class] = make(map[string]int)
	}

	counts := s[class]
	if n := counts[a.Form]; n == samplesPerForm || n == 0 && len(counts) == sampledFormsMax {
		return &harness.Answer{Form: a.Form, Doubt: a.Doubt}
	}
	counts[a.Form]++
	return a
}
