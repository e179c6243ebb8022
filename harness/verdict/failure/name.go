package failure

import (
	"regexp"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/checker/crash"
	"cartwheel/harness/finding/anomalykind"
	"cartwheel/internal/rustname"
)

const underSeparator, withoutFaults, inSeparator = " under ", " without faults", " in "

// anyFault takes the place of the kinds of fault in a name that matches with and without faults.
const anyFault = underSeparator + "any fault"

var (
	// symptomWithSite matches the symptoms that say where in its code the store has failed, such as
	// "crash in main.compact". Such a symptom is a complete name without any kind of fault.
	symptomWithSite = regexp.MustCompile(`^(crash|sanitizer-report) (in \S+|\(.*\))$`)
	workloadName    = regexp.MustCompile(`^[a-z][a-z0-9-]*$`)
)

// A Signature is the name of a failure, split into its parts.
type Signature struct {
	Symptom  string
	Kinds    []string // the kinds of fault that the symptom needs
	Workload string   // empty: any workload
	// The name says "under any fault". Kinds is then empty, although the symptom may need a fault.
	AnyFault bool
}

// String returns the name.
func (s Signature) String() string {
	name := s.Symptom + withoutFaults
	if s.AnyFault {
		name = s.Symptom + anyFault
	} else if len(s.Kinds) > 0 {
		name = s.Symptom + underSeparator + strings.Join(slices.Sorted(slices.Values(s.Kinds)), ",")
	}
	switch {
	case s.Workload != "":
		return name + inSeparator + s.Workload
	case len(s.Kinds) == 0 && symptomWithSite.MatchString(s.Symptom):
		return s.Symptom
	}
	return name
}

// Parse is the reverse of [Signature.String]. The symptom is empty if the text is not a name.
func Parse(name string) Signature {
	if symptomWithSite.MatchString(name) {
		return Signature{Symptom: name}
	}
	if before, after, ok := strings.CutLast(name, inSeparator); ok && workloadName.MatchString(after) {
		s := Parse(before)
		s.Workload = after
		return s
	}

	if symptom, ok := strings.CutSuffix(name, withoutFaults); ok {
		return Signature{Symptom: symptom}
	}
	if symptom, ok := strings.CutSuffix(name, anyFault); ok {
		return Signature{Symptom: symptom, AnyFault: true}
	}

	before, after, ok := strings.CutLast(name, underSeparator)
	if !ok {
		return Signature{}
	}

	s := Signature{Symptom: before}
	for kind := range strings.SplitSeq(after, ",") {
		s.Kinds = append(s.Kinds, strings.TrimSpace(kind))
	}

	if slices.Contains(s.Kinds, "") {
		return Signature{}
	}
	return s
}

// Names returns the texts by which a name can refer to this symptom, the exact one first. Some
// symptoms also have the less exact names that earlier releases gave them, because users' files
// contain those.
func (s Symptom) Names() []string {
	names := append([]string{s.String()}, anomalykind.Of(s.Kind).EarlierIDs...)
	if s.Site == "" {
		return append(names, s.Aliases...)
	}

	for _, site := range s.Aliases {
		names = append(names, Symptom{Kind: s.Kind, Site: site}.String())
	}
	return names
}

// HasName reports whether the symptom part of a name refers to this symptom. The name of a crash may
// have the generic arguments of Rust functions, as earlier releases printed them.
func (s Symptom) HasName(symptom string) bool {
	names := s.Names()
	return slices.Contains(names, symptom) || s.Site != "" && slices.Contains(names, rustname.Simplify(symptom))
}

// NameWithWorkload returns a name with its workload replaced. An empty workload stands for any.
func NameWithWorkload(name, workload string) string {
	s := Parse(name)
	s.Workload = workload
	return s.String()
}

var notInFileName = regexp.MustCompile(`[^A-Za-z0-9]+`)

// FileName returns a form of a failure's name that is safe as the name of a file.
func FileName(name string) string {
	name = notInFileName.ReplaceAllString(name, "-")
	return strings.Trim(name[:min(len(name), 100)], "-")
}

// Name returns the name of the failure that has this symptom and needs these kinds of fault. The
// name has no workload, so it matches in any workload.
func Name(symptom string, kinds []string) string {
	return Signature{Symptom: symptom, Kinds: kinds}.String()
}

// KeepsNodesFromServing reports whether the failure with a name or a symptom keeps nodes from
// serving.
func KeepsNodesFromServing(name string) bool {
	return anomalykind.Of(AnomalyKind(name)).StopsNode
}

// FaultKind returns the kind of a fault as it appears in names. Each script is a kind of its own. A
// power loss at a crash point counts as "power", and the restart for an upgrade as "upgrade".
func FaultKind(f harness.Fault) string {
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

// IsInjected reports whether a nemesis has caused a fault. Not every fault is injected: a run also
// records a fault when a node crashes by itself or is evicted.
func IsInjected(f harness.Fault) bool {
	return f.Name != harness.OwnCrash && f.Name != crash.EvictionFaultName
}

// FaultKinds returns the sorted kinds of some faults.
func FaultKinds(faults []harness.Fault) (kinds []string) {
	for _, f := range faults {
		kinds = append(kinds, FaultKind(f))
	}
	return Union(kinds)
}

// Union returns the kinds or names of some lists, sorted and each once.
func Union(lists ...[]string) []string {
	return slices.Compact(slices.Sorted(slices.Values(slices.Concat(lists...))))
}

// BegunFaultKinds returns the sorted kinds of the faults that a run has begun.
func BegunFaultKinds(res harness.Result) []string {
	var begun []harness.Fault
	for _, r := range res.Faults {
		begun = append(begun, r.Fault)
	}
	return FaultKinds(begun)
}
