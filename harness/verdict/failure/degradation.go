package failure

import (
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/finding/anomalykind"
	"cartwheel/harness/finding/label"
)

// The kinds of degradation. A degradation is something that a run could not do. It violates no
// guarantee, so it is a failure only if an older build does far better in the same test.
const (
	// FrequentErrors means that calls of a function fail. Its size is the number of errors for
	// every 100 successful calls.
	FrequentErrors = "frequent-errors"
	// UndecidedCheck means that a checker, or the run as a whole, has reached no verdict.
	UndecidedCheck = "undecided-check"
	// RefusedKeys means that a form of unusual keys or values is refused.
	RefusedKeys = "refused-keys"
)

// AnomalyKind returns the first word of a symptom or of a failure's name, such as "lost-write".
func AnomalyKind(name string) string {
	kind, _, _ := strings.Cut(name, " ")
	return kind
}

// IsDegradation reports whether a symptom or a failure's name is that of a degradation.
func IsDegradation(name string) bool {
	return anomalykind.Of(AnomalyKind(name)).IsDegradation
}

// A Measurement says how much of one degradation a run had. Its Size is 0 if the run could have
// shown the degradation, and has not.
type Measurement struct {
	Instance
	// Severe is set if the degradation is worth a comparison with another build.
	Severe bool
}

// Name returns the name that the degradation has as a failure.
func (m Measurement) Name() string {
	name := Signature{Symptom: m.String(), Workload: m.Workload, Kinds: m.Possible}
	if len(m.Possible) > 1 { // nothing says which of them is the cause
		name.Kinds, name.AnyFault = nil, true
	}
	return name.String()
}

// MeasureDegradations returns a measurement for each degradation that a run could have shown. It
// reads the history in the run's folder. After an error, the result lacks only the errors of calls.
func MeasureDegradations(res harness.Result) ([]Measurement, error) {
	callErrors, err := measureFrequentErrors(res)
	return slices.Concat(callErrors, measureUndecidedChecks(res), measureRefusedKeyForms(res)), err
}

// newBooleanMeasurement returns the measurement of a degradation that a run either has or does not
// have.
func newBooleanMeasurement(kind, site string, occurred bool, explanation string) Measurement {
	m := Measurement{Severe: occurred, Kind: kind, Site: site, Story: []string{explanation}}
	if occurred {
		m.Size = 1
	}
	return m
}

// MeasureUndecidedCheck returns the measurement of one check of a run. The check has decided if
// there is no reason.
func MeasureUndecidedCheck(res harness.Result, check string, reasons ...string) Measurement {
	explanation := "There was no verdict: " + strings.Join(reasons, "; ") + "."
	m := newBooleanMeasurement(UndecidedCheck, check, len(reasons) > 0, explanation)
	m.Possible = BegunFaultKinds(res)
	return m
}

// WholeRunCheck is the check that stands for all conditions on a run, such as that it has finished.
const WholeRunCheck = "the whole run"

// measureUndecidedChecks returns a measurement for each checker, for the verification of each kind
// of fault, and for [WholeRunCheck].
func measureUndecidedChecks(res harness.Result) (all []Measurement) {
	for _, f := range res.Findings {
		var reasons []string
		if f.Verdict == harness.Unknown {
			reasons = []string{f.Summary}
		}

		m := MeasureUndecidedCheck(res, label.StoredChecker(label.OwnChecker(f)), reasons...)
		m.Checker, m.Workload = f.Checker, workloadOf(res.Plan, f, "")
		all = append(all, m)
	}

	hasUnverifiedFault := false
	for _, kind := range BegunFaultKinds(res) {
		var problems []string
		for _, record := range res.Faults {
			if FaultKind(record.Fault) == kind && IsInjected(record.Fault) && !record.Evidence.Missed {
				problems = append(problems, record.Evidence.Problems...)
			}
		}

		m := MeasureUndecidedCheck(res, "verification of "+kind, problems[:min(1, len(problems))]...)
		m.Possible = []string{kind}
		all = append(all, m)
		hasUnverifiedFault = hasUnverifiedFault || m.Severe
	}

	var doubts []string
	isSevere := func(m Measurement) bool { return m.Severe }
	switch {
	case res.Trouble != "":
		doubts = []string{res.Trouble}
	case res.Verdict == harness.Unknown && !res.Thin && !slices.ContainsFunc(all, isSevere):
		doubts = res.Reasons
	case !hasUnverifiedFault:
		doubts = res.Doubts
	}
	return append(all, MeasureUndecidedCheck(res, WholeRunCheck, doubts...))
}

// measureRefusedKeyForms returns a measurement for each form of keys or values that a run has tried.
func measureRefusedKeyForms(res harness.Result) (all []Measurement) {
	if !res.Plan.Terms.Traffic.UnusualKeys {
		return nil
	}

	for _, c := range res.Claims {
		if c.FormAccepted != nil {
			explanation := "The run left out " + c.Name + ", because " + c.Detail + "."
			all = append(all, newBooleanMeasurement(RefusedKeys, c.Name, !*c.FormAccepted, explanation))
		}
	}
	return all
}
