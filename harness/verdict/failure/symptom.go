package failure

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/internal/plaintext"
)

// A Symptom is a kind of anomaly in a run, with an example.
type Symptom struct {
	Checker string
	harness.Anomaly
}

// String returns the kind, and for a crash its site. It omits the checker, because several
// checkers can report the same anomaly.
func (s Symptom) String() string {
	text := s.Kind
	if strings.Contains(s.Site, " ") {
		text += " (" + s.Site + ")"
	} else if s.Site != "" {
		text += " in " + s.Site
	}
	return plaintext.Line(strings.Join(strings.Fields(text), " "))
}

// exampleSymptoms returns all anomalies of a finding, and at least one of each kind that was counted.
// A finding that is not invalid has none.
func exampleSymptoms(f harness.Finding) (all []Symptom) {
	if f.Verdict != harness.Invalid {
		return nil
	}

	found := slices.Clone(f.Anomalies)
	for _, kind := range slices.Sorted(maps.Keys(f.Counts)) { // not every kind has an example
		ofKind := func(a harness.Anomaly) bool { return a.Kind == kind }
		if f.Counts[kind] > 0 && !slices.ContainsFunc(found, ofKind) {
			found = append(found, harness.Anomaly{Kind: kind, Story: []string{f.Summary}})
		}
	}
	if len(found) == 0 {
		found = []harness.Anomaly{{Kind: f.Checker, Story: []string{f.Summary}}}
	}

	for _, a := range found {
		all = append(all, Symptom{f.Checker, a})
	}
	return all
}

// ChooseSymptom returns the symptom of a run that a user has asked for. wanted is a kind of
// anomaly, a symptom, or the whole name of a failure. If wanted is empty, ChooseSymptom returns the
// first symptom.
func ChooseSymptom(res harness.Result, wanted string) (Symptom, error) {
	var others []string
	named := Parse(wanted).Symptom
	for _, in := range InstancesInRun(res, nil) {
		s := in.Symptom
		if wanted == "" || wanted == s.Kind || s.HasName(wanted) || s.HasName(named) {
			return s, nil
		}
		if !slices.Contains(others, s.String()) {
			others = append(others, s.String())
		}
	}

	if len(others) > 0 {
		return Symptom{}, fmt.Errorf("the run has no anomaly %q, only %s", wanted, strings.Join(others, ", "))
	}
	return Symptom{}, fmt.Errorf("the run has no anomaly to keep: it is %s", res.Verdict)
}
