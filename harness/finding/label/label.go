package label

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/finding/anomalykind"
	"cartwheel/harness/finding/story"
)

// ConfidenceRunsMin is the least number of runs for which a confidence interval is worth showing.
const ConfidenceRunsMin = 10

// StoredChecker returns the stored name of a checker, given its [OwnChecker] name.
func StoredChecker(name string) string {
	return cmp.Or(strings.TrimPrefix(CheckerNames[name], "the "), name)
}

// Checker names a checker in a sentence, given its [OwnChecker] name.
func Checker(name string) string {
	return InSentence(cmp.Or(shownNames[CheckerNames[name]], StoredChecker(name)))
}

// OwnChecker returns the name that a finding's checker has if its workload runs alone.
func OwnChecker(f harness.Finding) string { return strings.TrimPrefix(f.Checker, f.Workload+" ") }

// Finding returns the display name of a finding's checker: "no lost writes", or in a run of several
// workloads "no lost writes in cart".
func Finding(f harness.Finding) string {
	name := OwnChecker(f)
	if CheckerNames[name] == "" {
		return f.Checker
	}
	return cmp.Or(shownClaim(f), StoredChecker(name)) + story.With(" in ", f.Workload)
}

// StoredClaim returns the stored name of the claim of a finding's checker.
func StoredClaim(f harness.Finding) string {
	name, _, _ := strings.Cut(CheckerNames[OwnChecker(f)], " (")
	return cmp.Or(name, f.Checker)
}

// CheckerClaim returns what a store violates if a finding's checker finds an anomaly.
func CheckerClaim(f harness.Finding) string { return cmp.Or(shownClaim(f), StoredClaim(f)) }

// shownClaim returns "" if a finding's checker is shown by its stored name. The finding may know
// its claim more exactly than the table: under last-write-wins, "no lost writes" is "no lost keys".
func shownClaim(f harness.Finding) string {
	shown := shownNames[CheckerNames[OwnChecker(f)]]
	if len(f.Properties) > 0 && (strings.HasPrefix(shown, "no ") || OwnChecker(f) == "steady") {
		return strings.Join(f.Properties, " and ")
	}
	return shown
}

// InSentence quotes a name such as "no lost writes", which would otherwise negate its sentence.
func InSentence(name string) string {
	if strings.HasPrefix(name, "no ") {
		return `"` + name + `"`
	}
	return name
}

// Reason returns a finding as a reason for a verdict: its name, and what it has found.
func Reason(f harness.Finding) string { return InSentence(Finding(f)) + ": " + DescribeViolation(f) }

// kindCountPattern matches a count as checkers write it in a summary: "2 lost-write".
var kindCountPattern = regexp.MustCompile(`\b(\d+) ([a-z][a-z0-9-]+)(,|;| in |$)`)

// FindingSummary returns the summary of a finding with display names. It leaves out the first
// example, which reports show in full.
func FindingSummary(f harness.Finding) string {
	text := WithoutExample(f.Summary, f)
	ofUser := strings.HasSuffix(text, " in the history") // a user's checker names its own kinds
	return kindCountPattern.ReplaceAllStringFunc(text, func(count string) string {
		m := kindCountPattern.FindStringSubmatch(count)
		if n := f.Counts[m[2]]; ofUser && n > 1 && anomalykind.Of(m[2]).Name == "" {
			return m[1] + " cases of " + m[2] + m[3]
		}
		if m[1] == "1" {
			return "1 " + anomalykind.Singular(m[2]) + m[3]
		}
		return m[1] + " " + anomalykind.Plural(m[2]) + m[3]
	})
}

// WithoutExample removes from a text the sentence about the finding's first anomaly.
func WithoutExample(text string, f harness.Finding) string {
	if len(f.Anomalies) == 0 || len(f.Anomalies[0].Story) == 0 {
		return text
	}
	return strings.Replace(text, ": "+f.Anomalies[0].Story[0], "", 1)
}

// DescribeViolation describes what a finding found and how much. It is the [FindingSummary], except
// that plain data loss is stated as a fraction of the acknowledged writes.
func DescribeViolation(f harness.Finding) string {
	acked := int(f.Figures["acknowledged"])
	for _, loss := range [][2]string{{"lost-write", "writes"}, {"lost-element", "adds"}} {
		n := f.Counts[loss[0]]
		// Leave summaries alone that list several kinds, or have their own wording.
		if acked < max(n, 2) || !strings.HasPrefix(f.Summary, fmt.Sprintf("%d %s in ", n, loss[0])) {
			continue
		}
		verb := "were"
		if n == 1 {
			verb = "was"
		}
		_, remark := cutRemark(WithoutExample(f.Summary, f))
		if remark != "" {
			remark = " (" + remark + ")"
		}
		return fmt.Sprintf("%d of %d acknowledged %s %s lost%s", n, acked, loss[1], verb, remark)
	}
	return FindingSummary(f)
}

// Headline is [DescribeViolation] for a sentence about the whole run. It names the workload that the
// numbers are about, and splits off advice, which is too long for such a sentence.
func Headline(f harness.Finding) (text, remark string) {
	text, remark = cutRemark(DescribeViolation(f))
	if f.Workload != "" {
		text = "in " + f.Workload + ", " + text
	}
	return text, remark
}

var endsWithRemark = regexp.MustCompile(`^(.*) \(([^()]* [^()]*)\)$`)

// cutRemark splits advice in parentheses off the end of a summary.
func cutRemark(summary string) (rest, remark string) {
	if m := endsWithRemark.FindStringSubmatch(summary); m != nil {
		return m[1], m[2]
	}
	return summary, ""
}

// Statement returns the sentence that says how an anomaly violates its claim.
func Statement(a harness.Anomaly) string {
	if len(a.Story) == 0 {
		return ""
	}
	return a.Story[0]
}

// SummaryWithExample returns the [FindingSummary] of a finding, followed by the [Statement] of its
// first violation.
func SummaryWithExample(f harness.Finding) string {
	summary := FindingSummary(f)
	if f.Verdict != harness.Invalid || len(f.Anomalies) == 0 {
		return summary
	}
	return strings.TrimSpace(strings.Join(slices.Compact([]string{summary + ".", Statement(f.Anomalies[0])}), " "))
}
