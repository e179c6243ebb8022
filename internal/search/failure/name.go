package failure

import (
	"regexp"
	"slices"
	"strings"

	"cartwheel/harness"
)

const under, withoutFaults, in = " under ", " without faults", " in "

var (
	// located matches the symptoms that say where the store has failed, and so are whole names.
	located      = regexp.MustCompile(`^(crash|sanitizer-report) (in \S+|\(.*\))$`)
	workloadName = regexp.MustCompile(`^[a-z][a-z0-9-]*$`)
)

// A Signature is a name in its parts.
type Signature struct {
	Symptom  string
	Kinds    []string // of the faults that it needs
	Workload string   // empty: any
}

// String returns the name.
func (s Signature) String() string {
	name := s.Symptom + withoutFaults
	if len(s.Kinds) > 0 {
		name = s.Symptom + under + strings.Join(slices.Sorted(slices.Values(s.Kinds)), ",")
	}
	switch {
	case s.Workload != "":
		return name + in + s.Workload
	case len(s.Kinds) == 0 && located.MatchString(s.Symptom):
		return s.Symptom
	}
	return name
}

// Parse is the reverse of [Signature.String]. The symptom is empty if the text is no name.
func Parse(name string) Signature {
	if located.MatchString(name) {
		return Signature{Symptom: name}
	}
	if i := strings.LastIndex(name, in); i >= 0 && workloadName.MatchString(name[i+len(in):]) {
		s := Parse(name[:i])
		s.Workload = name[i+len(in):]
		return s
	}
	if symptom, ok := strings.CutSuffix(name, withoutFaults); ok {
		return Signature{Symptom: symptom}
	}
	i := strings.LastIndex(name, under)
	if i < 0 {
		return Signature{}
	}
	s := Signature{Symptom: name[:i]}
	for kind := range strings.SplitSeq(name[i+len(under):], ",") {
		s.Kinds = append(s.Kinds, strings.TrimSpace(kind))
	}
	if slices.Contains(s.Kinds, "") {
		return Signature{}
	}
	return s
}

// HasName reports whether the symptom part of a name refers to this symptom. A crash also has the
// less exact names that earlier releases gave it, because users' files still contain those names.
func (s Symptom) HasName(symptom string) bool {
	return symptom == s.String() || slices.ContainsFunc(s.Aliases, func(site string) bool {
		return symptom == Symptom{Anomaly: harness.Anomaly{Kind: s.Kind, Site: site}}.String()
	})
}

// Name names a symptom under some kinds of fault, in any workload.
func Name(symptom string, kinds []string) string {
	return Signature{Symptom: symptom, Kinds: kinds}.String()
}

// StopsNodes reports whether the failure with a name keeps nodes from serving.
func StopsNodes(name string) bool {
	kind, _, _ := strings.Cut(Parse(name).Symptom, " ")
	return slices.Contains([]string{"crash", "oom-kill", "unexplained-exit", "hang"}, kind)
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
	return Union(kinds)
}

// Union returns the kinds or names of some lists, sorted and each once.
func Union(lists ...[]string) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(lists...))))
}

// Under returns the sorted kinds of the faults that a run has begun.
func Under(res harness.Result) []string {
	var begun []harness.Fault
	for _, r := range res.Faults {
		begun = append(begun, r.Fault)
	}
	return Kinds(begun)
}
