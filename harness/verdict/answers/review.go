package answers

import (
	"maps"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/finding/anomalykind"
	"cartwheel/harness/finding/doubt"
	"cartwheel/harness/finding/label"
	"cartwheel/harness/history/batch"
)

// Review runs a check, and returns a finding whose violations do not depend on any guess.
func Review(h *batch.History, check func(*batch.History) harness.Finding) harness.Finding {
	f := check(h)
	if f.Verdict != harness.Invalid {
		return f
	}

	outline := h.Outline()
	if !slices.ContainsFunc(outline, func(op harness.Op) bool { return op.Answer != nil }) {
		return f
	}

	// The user has stated that these reads say nothing, so the finding may become valid. Final reads
	// are different: without them, nothing would show that the writes have survived.
	if slices.ContainsFunc(outline, isAmbiguousBeforeEnd) && isAboutData(f) {
		if f = check(withFailures(h, isAmbiguousBeforeEnd)); f.Verdict != harness.Invalid {
			return f
		}
	}

	proven := f
	if slices.ContainsFunc(outline, isDoubtfulSuccess) && isAboutData(f) {
		proven = check(withFailures(h, isDoubtfulSuccess))
	}

	evidence := collectEvidence(h, f, proven)
	f, proven = evidence.withQuotes(f), evidence.withQuotes(proven)
	proven = withoutKinds(proven, func(kind string) bool {
		return !hasKind(f, kind) || evidence.failsOnlyByDoubtfulAnswers(proven, kind)
	})
	return combine(f, proven, evidence)
}

func isDoubtfulSuccess(op harness.Op) bool { return op.Kind == harness.OK && op.AnswerDoubt() != "" }

func isAmbiguousBeforeEnd(op harness.Op) bool {
	return op.AnswerDoubt() == harness.AnswerAmbiguous && op.Phase != harness.Final
}

// isAboutData reports whether a violation of a finding may rest on successful requests.
func isAboutData(f harness.Finding) bool {
	return len(f.Anomalies) == 0 || slices.ContainsFunc(f.Anomalies, func(a harness.Anomaly) bool {
		return !anomalykind.Of(a.Kind).RestsOnFailedRequests
	})
}

// withFailures returns a history in which some answers are errors: such a read has shown nothing, and
// such a write may or may not have taken effect.
func withFailures(h *batch.History, isFailure func(harness.Op) bool) *batch.History {
	return h.MapOutcomes(func(op *harness.Op) {
		if !isFailure(*op) {
			return
		}

		op.Kind, op.Siblings, op.Error = harness.Fail, nil, "the meaning of the answer is not known"
		if op.Changes() {
			op.Kind = harness.Info
		}
	})
}

func hasKind(f harness.Finding, kind string) bool {
	return f.Verdict == harness.Invalid &&
		(f.Counts[kind] > 0 || slices.ContainsFunc(f.Anomalies, func(a harness.Anomaly) bool { return a.Kind == kind }))
}

// withoutKinds removes some kinds of anomaly from a finding. It is unknown if no anomaly remains.
func withoutKinds(f harness.Finding, isRemoved func(kind string) bool) harness.Finding {
	kept := slices.DeleteFunc(slices.Clone(f.Anomalies), func(a harness.Anomaly) bool { return isRemoved(a.Kind) })
	switch len(kept) {
	case len(f.Anomalies):
		return f
	case 0:
		return harness.Finding{Verdict: harness.Unknown}
	}

	f.Anomalies, f.Counts = kept, maps.Clone(f.Counts)
	maps.DeleteFunc(f.Counts, func(kind string, _ int) bool { return isRemoved(kind) })
	f.Summary = label.Statement(kept[0])
	return f
}

// combine takes the finding that trusts all answers, and the one that trusts no doubtful answer.
func combine(presumed, proven harness.Finding, evidence *evidence) harness.Finding {
	isProven := proven.Verdict == harness.Invalid
	if isProven && violationCount(proven) >= violationCount(presumed) {
		return proven
	}

	question := evidence.question(presumed)
	for i, a := range presumed.Anomalies {
		if !hasKind(proven, a.Kind) {
			presumed.Anomalies[i].Question = question
		}
	}

	if isProven {
		proven.Warnings = append(slices.Clip(proven.Warnings),
			"further violations depend on an ambiguous answer. "+strings.Join(question, " "))
	} else {
		proven = presumed
		proven.Anomalies = slices.Clone(presumed.Anomalies)
		proven.Verdict, proven.Doubt = harness.Unknown, doubt.DoubtfulAnswer
		proven.Summary = "if the ambiguous answers mean what cartwheel has guessed, " + label.DescribeViolation(presumed)
	}

	proven.Presumed = &presumed
	return proven
}

func violationCount(f harness.Finding) (total int) {
	for _, n := range f.Counts {
		total += n
	}
	return max(total, len(f.Anomalies))
}
