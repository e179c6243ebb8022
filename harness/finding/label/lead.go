package label

import (
	"slices"
	"strings"

	"cartwheel/harness"
)

// NotePrefix begins a sentence of an anomaly's story that gives advice, and is not part of what
// happened.
const NotePrefix = "Note: "

// leadSentencesMax is the number of a story's sentences that reports begin with.
const leadSentencesMax = 3

// ExplanationStart returns the beginning of an anomaly's story, without advice and quoted logs.
func ExplanationStart(a harness.Anomaly) []string {
	lead := a.Story[:min(len(a.Story), leadSentencesMax)]
	end := slices.IndexFunc(lead, func(s string) bool {
		return strings.HasPrefix(s, NotePrefix) || a.Site != "" && strings.HasSuffix(s, ":")
	})
	if end >= 0 {
		lead = lead[:end]
	}
	return slices.Clone(lead)
}

// SummaryWithExplanation returns the [FindingSummary] of a finding, followed by the
// [ExplanationStart] of its first violation.
func SummaryWithExplanation(f harness.Finding) string {
	summary := FindingSummary(f)
	if f.Verdict != harness.Invalid || len(f.Anomalies) == 0 {
		return summary
	}
	return strings.Join(slices.Compact(append([]string{summary + "."}, ExplanationStart(f.Anomalies[0])...)), " ")
}
