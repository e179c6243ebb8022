package doubt

import (
	"cmp"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/finding/label"
)

// A List is a list of doubts.
type List []harness.Doubt

// Add appends a doubt for each text.
func (l *List) Add(kind harness.DoubtKind, texts ...string) {
	for _, text := range texts {
		*l = append(*l, harness.Doubt{Kind: kind, Text: text})
	}
}

// Texts returns the texts of the doubts.
func (l List) Texts() (texts []string) {
	for _, d := range l {
		texts = append(texts, d.Text)
	}
	return texts
}

// Except returns the doubts that are of none of some classes.
func (l List) Except(classes ...Class) List {
	return slices.DeleteFunc(slices.Clone(l), func(d harness.Doubt) bool {
		return slices.Contains(classes, infoOf(d.Kind).class)
	})
}

// HasClass reports whether a doubt is of a class.
func (l List) HasClass(class Class) bool { return len(l.Except(class)) < len(l) }

// AboutWholeRun returns the doubts that are not those of a single checker.
func (l List) AboutWholeRun() List {
	return slices.DeleteFunc(slices.Clone(l), func(d harness.Doubt) bool { return d.Checker != "" })
}

// Of returns the doubts of a run. Earlier releases stored no such list, and neither has a run that
// was refused. Their doubts are derived from the other fields.
func Of(res harness.Result) (doubts List) {
	if res.AllDoubts != nil {
		return res.AllDoubts
	}

	if res.Trouble != "" {
		doubts.Add(Other, res.Trouble)
	}
	doubts.Add(Other, res.Doubts...)
	doubts = append(doubts, OfFindings(res.Findings)...)

	switch {
	case len(doubts) > 0 || res.Verdict != harness.Unknown:
	case res.Thin:
		doubts.Add(MissingEvent, res.Reasons...)
	default:
		doubts.Add(Other, cmp.Or(strings.Join(res.Reasons, "; "), "the run had no verdict"))
	}
	return doubts
}

// OfFindings returns a doubt for each checker that has not decided.
func OfFindings(findings []harness.Finding) (doubts List) {
	for _, f := range findings {
		if f.Verdict != harness.Valid && f.Verdict != harness.Invalid {
			text := label.Reason(f)
			doubts = append(doubts, harness.Doubt{Kind: cmp.Or(f.Doubt, Other), Checker: f.Checker, Text: text})
		}
	}
	return doubts
}

// Has reports whether a run has a doubt of a kind.
func Has(res harness.Result, kind harness.DoubtKind) bool {
	return slices.ContainsFunc(Of(res), func(d harness.Doubt) bool { return d.Kind == kind })
}

// Advice returns what a user should do about the first doubt of a run.
func Advice(res harness.Result) string {
	doubts := Of(res)
	if len(doubts) == 0 {
		return kinds[Other].advice
	}

	advice := infoOf(doubts[0].Kind).advice
	if advice == runLonger && res.Plan.Episode != "" {
		return repeatEpisode
	}
	return advice
}

// IfUnknown gives an unknown finding a kind of doubt, unless it has one.
func IfUnknown(f harness.Finding, kind harness.DoubtKind) harness.Finding {
	if f.Verdict == harness.Unknown {
		f.Doubt = cmp.Or(f.Doubt, kind)
	}
	return f
}
