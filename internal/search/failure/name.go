package failure

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/internal/text/plaintext"
)

const under, withoutFaults = " under ", " without faults"

// A Symptom is a kind of anomaly in a run, with its first example.
type Symptom struct {
	Checker string
	harness.Anomaly
}

// String returns the kind, and for a crash its site. Checkers overlap, so it has none.
func (s Symptom) String() string {
	text := s.Kind
	if strings.Contains(s.Site, " ") {
		text += " (" + s.Site + ")"
	} else if s.Site != "" {
		text += " in " + s.Site
	}
	return plaintext.Line(strings.Join(strings.Fields(text), " "))
}

// Symptoms returns the distinct symptoms of a run, in the order of its report.
func Symptoms(res harness.Result) (all []Symptom) {
	for _, f := range res.Findings {
		if f.Verdict != harness.Invalid {
			continue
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
			s := Symptom{f.Checker, a}
			if !slices.ContainsFunc(all, func(o Symptom) bool { return o.String() == s.String() }) {
				all = append(all, s)
			}
		}
	}
	return all
}

// Find returns a symptom of a run, given as text.
func Find(res harness.Result, symptom string) (Symptom, bool) {
	for _, s := range Symptoms(res) {
		if s.String() == symptom {
			return s, true
		}
	}
	return Symptom{}, false
}

// Choose returns the symptom that a user has named, perhaps only by its kind, or else the first.
func Choose(res harness.Result, wanted string) (Symptom, error) {
	var others []string
	named, _ := Split(wanted)
	for _, s := range Symptoms(res) {
		if wanted == "" || wanted == s.Kind || wanted == s.String() || named == s.String() {
			return s, nil
		}
		others = append(others, s.String())
	}
	if len(others) > 0 {
		return Symptom{}, fmt.Errorf("the run has no anomaly %q, only %s", wanted,
			strings.Join(others, ", "))
	}
	return Symptom{}, fmt.Errorf("the run has no anomaly to keep: it is %s", res.Verdict)
}

// Kind returns the kind of a fault as names have it. Each script is a kind, a power loss at a crash
// point is a power loss, and the restart of an upgrade is no ordinary kill.
func Kind(f harness.Fault) string {
	switch {
	case f.Does(harness.RunsUserCode):
		return f.Name
	case f.Does(harness.DropsUnsynced):
		return "power"
	case f.Upgrade:
		return "upgrade"
	}
	return f.Kind
}

// Kinds returns the sorted kinds of some faults.
func Kinds(faults []harness.Fault) (kinds []string) {
	for _, f := range faults {
		kinds = append(kinds, Kind(f))
	}
	return slices.Compact(slices.Sorted(slices.Values(kinds)))
}

// Under returns the sorted kinds of the faults that a run has begun.
func Under(res harness.Result) []string {
	var begun []harness.Fault
	for _, r := range res.Faults {
		begun = append(begun, r.Fault)
	}
	return Kinds(begun)
}

// Name names a symptom under some kinds of fault.
func Name(symptom string, kinds []string) string {
	if len(kinds) == 0 {
		return symptom + withoutFaults
	}
	return symptom + under + strings.Join(slices.Sorted(slices.Values(kinds)), ",")
}

// Split is the reverse of [Name]. The symptom is empty if the text is no name.
func Split(name string) (symptom string, kinds []string) {
	if symptom, ok := strings.CutSuffix(name, withoutFaults); ok {
		return symptom, nil
	}
	i := strings.LastIndex(name, under)
	if i < 0 {
		return "", nil
	}
	for kind := range strings.SplitSeq(name[i+len(under):], ",") {
		kinds = append(kinds, strings.TrimSpace(kind))
	}
	if slices.Contains(kinds, "") {
		return "", nil
	}
	return name[:i], kinds
}
