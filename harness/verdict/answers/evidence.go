package answers

import (
	"cmp"
	"fmt"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/finding/anomalykind"
	"cartwheel/harness/history"
	"cartwheel/harness/history/batch"
	"cartwheel/internal/plaintext"
)

const (
	quotedFormsMax = 4 // of one anomaly
	askedFormsMax  = 3 // of one finding
	quotedCharsMax = 300
)

// evidence has the completions that concern the anomalies of some findings, and the whole answers of
// their history.
type evidence struct {
	byLine  map[int]*harness.Op // by the index of the invocation, and of the completion
	byKey   map[string][]*harness.Op
	samples []*harness.Op // in order
}

func collectEvidence(h *batch.History, findings ...harness.Finding) *evidence {
	e := &evidence{byLine: make(map[int]*harness.Op), byKey: make(map[string][]*harness.Op)}

	lines := h.Excerpt(findings...)
	for _, pair := range history.Pairs(lines) {
		if pair.Completion >= 0 && lines[pair.Completion].Answer != nil {
			done := &lines[pair.Completion]
			e.byLine[lines[pair.Invoke].Index], e.byLine[done.Index] = done, done
			e.byKey[done.Key] = append(e.byKey[done.Key], done)
		}
	}

	for op := range h.Lines() {
		if op.Answer != nil && op.Answer.Text != "" {
			e.samples = append(e.samples, new(*op))
		}
	}
	slices.SortFunc(e.samples, func(a, b *harness.Op) int { return cmp.Compare(a.Index, b.Index) })
	return e
}

// cited returns the completions of an anomaly's operations.
func (e *evidence) cited(a harness.Anomaly) (completions []*harness.Op) {
	for _, index := range a.Ops {
		if done := e.byLine[index]; done != nil {
			completions = append(completions, done)
		}
	}
	return completions
}

// sampleFor returns a completion with a whole answer of the same form, if possible done itself. It
// returns nil if the history has none.
func (e *evidence) sampleFor(done *harness.Op) *harness.Op {
	if done.Answer == nil {
		return nil
	}
	if done.Answer.Text != "" {
		return done
	}

	for _, sample := range e.samples {
		if sample.Answer.Form == done.Answer.Form && sample.Answer.Doubt == done.Answer.Doubt {
			return sample
		}
	}
	return nil
}

// withQuotes returns a finding whose anomalies have the answers to their operations. The history has
// the text of only a few answers. Another request's answer stands in only for a doubtful one.
func (e *evidence) withQuotes(f harness.Finding) harness.Finding {
	f.Anomalies = slices.Clone(f.Anomalies)
	for i := range f.Anomalies {
		a, isQuoted := &f.Anomalies[i], make(map[string]bool)
		for _, index := range a.Ops {
			done := e.byLine[index]
			if done == nil || done.Answer.Text == "" && done.AnswerDoubt() == "" || len(a.Answers) == quotedFormsMax {
				continue
			}

			if sample := e.sampleFor(done); sample != nil && !isQuoted[sample.Answer.Form] {
				isQuoted[sample.Answer.Form] = true
				a.Answers = append(a.Answers, quoteFor(index, done, sample))
			}
		}
	}
	return f
}

func quoteFor(index int, done, sample *harness.Op) string {
	if sample == done {
		return fmt.Sprintf("Op %d: %s", index, quote(sample))
	}
	return fmt.Sprintf("Op %d was answered in the same form as this other request: %s", index, quote(sample))
}

func quote(sample *harness.Op) string {
	request, text := sample.Answer.Request, sample.Answer.Text
	return plaintext.Line(fmt.Sprintf("%s answered %s with %s",
		sample.Node, plaintext.Truncate(request, quotedCharsMax), plaintext.Truncate(text, quotedCharsMax)))
}

// failsOnlyByDoubtfulAnswers reports whether all anomalies of a kind consist of failed requests whose
// answers the client has not understood.
func (e *evidence) failsOnlyByDoubtfulAnswers(f harness.Finding, kind string) bool {
	isCertainSuccess := func(done *harness.Op) bool { return done.Kind == harness.OK && done.AnswerDoubt() == "" }
	isProven := func(a harness.Anomaly) bool {
		failed := slices.DeleteFunc(e.cited(a), isCertainSuccess)
		return a.Kind == kind &&
			!slices.ContainsFunc(failed, func(done *harness.Op) bool { return done.AnswerDoubt() != "" })
	}
	return anomalykind.Of(kind).RestsOnFailedRequests && !slices.ContainsFunc(f.Anomalies, isProven)
}

// question returns the doubtful answers that are closest to a finding's anomalies, each followed by
// its advice.
func (e *evidence) question(f harness.Finding) (lines []string) {
	var cited, ofKeys []*harness.Op
	for _, a := range f.Anomalies {
		cited, ofKeys = append(cited, e.cited(a)...), append(ofKeys, e.byKey[a.Key]...)
	}

	var asked [][]string // several forms may have the same advice
	for _, candidates := range [][]*harness.Op{cited, ofKeys, e.samples} {
		for _, done := range candidates {
			if done.AnswerDoubt() == "" || len(asked) == askedFormsMax {
				continue
			}

			sample := e.sampleFor(done)
			isSame := func(advice []string) bool { return slices.Equal(advice, sample.Answer.Advice) }
			if sample != nil && !slices.ContainsFunc(asked, isSame) {
				asked, lines = append(asked, sample.Answer.Advice), append(lines, questionAbout(sample)...)
			}
		}

		if lines != nil {
			break
		}
	}
	return lines
}

func questionAbout(sample *harness.Op) []string {
	return append([]string{quote(sample)}, sample.Answer.Advice...)
}
