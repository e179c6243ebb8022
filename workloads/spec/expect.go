package spec

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/onsi/ginkgo/v2"

	"cartwheel/harness"
	"cartwheel/harness/checker/script"
	"cartwheel/harness/finding/label"
	"cartwheel/harness/report"
	"cartwheel/harness/verdict/evidence"
)

// ExpectValid fails the spec unless the run is valid.
func ExpectValid(res harness.Result) {
	ginkgo.GinkgoHelper()
	if res.Verdict != harness.Valid {
		failWithVerdict(res, Describe(res))
	}
}

// failWithVerdict fails the spec. Ginkgo keeps only its first failure, which may be a step of a
// script, so [PrintSummary] gets the explanation separately.
func failWithVerdict(res harness.Result, explanation string) {
	ginkgo.GinkgoHelper()
	noteViolation(res)
	addHiddenEntry("explanation", explanation)
	ginkgo.Fail(explanation)
}

// ExpectAnomalies fails the spec unless a control has shown each of these kinds of anomaly, and no
// other. The failure leaves the intended anomalies out.
func ExpectAnomalies(res harness.Result, kinds ...string) {
	ginkgo.GinkgoHelper()
	if rest := withoutKinds(res, kinds); len(rest.Findings) > 0 {
		addHiddenEntry("verdict", string(rest.Verdict))
		addHiddenEntry("cause", causeOf(rest))
		failWithVerdict(rest, Describe(rest))
	}

	for _, kind := range kinds {
		if !slices.ContainsFunc(res.Findings, func(f harness.Finding) bool { return f.Counts[kind] > 0 }) {
			addHiddenEntry("verdict", "no "+kind)
			addHiddenEntry("cause", "")
			res.Findings = nil
			ginkgo.Fail("the checkers did not detect the expected " + kind + "\n" + Describe(res))
		}
	}
}

// withoutKinds returns what is wrong with a run apart from these kinds of anomaly.
func withoutKinds(res harness.Result, kinds []string) harness.Result {
	rest := harness.Result{Plan: res.Plan, Dir: res.Dir, Verdict: harness.Valid}
	for _, f := range res.Findings {
		all := len(f.Anomalies)
		f.Anomalies = slices.DeleteFunc(slices.Clone(f.Anomalies), func(a harness.Anomaly) bool {
			return slices.Contains(kinds, a.Kind)
		})
		if f.Verdict == harness.Valid || all > 0 && len(f.Anomalies) == 0 {
			continue
		}

		rest.Verdict, rest.Findings = harness.Worst(rest.Verdict, f.Verdict), append(rest.Findings, f)
		rest.Reasons = append(rest.Reasons, label.Reason(f))
	}
	return rest
}

// leadingAnomaly returns the anomaly that is closest to the cause of a failure. That is the earliest
// violated invariant, because it names a mechanism of the store. Otherwise it is the first anomaly.
func leadingAnomaly(res harness.Result) (lead harness.Anomaly) {
	for _, f := range res.Findings {
		for _, a := range f.Anomalies {
			if f.Verdict == harness.Invalid && (lead.Kind == "" || a.At != 0 && (lead.At == 0 || a.At < lead.At)) {
				lead = a
			}
		}
	}
	return lead
}

// causeOf returns a name that failures with the same cause share, or "" if the cause is not known.
func causeOf(res harness.Result) string {
	lead := leadingAnomaly(res)
	if lead.Kind == script.FailedStep {
		return "" // each scenario has steps of its own
	}
	return cmp.Or(lead.Invariant, lead.Kind)
}

// Describe returns the verdict, its explanation, the path of the report and the command that
// repeats the run, for the message of an assertion.
func Describe(res harness.Result) string {
	lines := slices.Clone(res.Reasons)
	if lead := leadingAnomaly(res); len(lead.Story) > 0 && len(lines) > 0 {
		lines = append(lines[:1], evidence.Explain(lead)...)
	}

	if res.Dir != "" {
		lines = append(lines, "see "+filepath.Join(res.Dir, report.IndexFile))
	}
	return fmt.Sprintf("%s: %s\nrepeat: %s", res.Verdict, strings.Join(lines, "\n"), res.Plan.Repeat)
}
