package failure

import (
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/workloads/together"
)

// ofCluster lists the checkers that are about no single workload.
var ofCluster = []string{"crashes", "liveness", "availability", earlierChecker}

// earlierChecker checks the keys of earlier runs on the same nodes.
const earlierChecker = "earlier"

// An Instance is one anomaly of a run, with the evidence for its cause.
type Instance struct {
	Symptom
	Workload string   // the built-in workload that shows it, if there is one
	Possible []string // the sorted kinds of fault that had begun when it was proved

	faults []harness.Fault // those of its own run, in order
}

// Instances returns the anomalies of a run. earlier has the kinds of fault that its nodes had in
// earlier runs. They have passed the checks of those runs since, so these kinds count only for the
// keys of that time, and if no other fault is possible.
func Instances(res harness.Result, earlier []string) (all []Instance) {
	for _, s := range examples(res) {
		in := Instance{Symptom: s, Workload: workloadOf(res.Plan, s)}
		for _, r := range res.Faults {
			if !slices.Contains(s.Later, r.Fault.ID) {
				in.faults = append(in.faults, r.Fault)
			}
		}
		in.Possible = Kinds(in.faults)
		if len(in.Possible) == 0 || s.Checker == earlierChecker {
			in.Possible = Union(in.Possible, earlier)
		}
		all = append(all, in)
	}
	return all
}

func workloadOf(p harness.Plan, s Symptom) string {
	name := p.Workload
	if strings.Contains(name, together.Separator) {
		name = together.Owner(s.Key)
		if prefix, _, ok := strings.Cut(s.Checker, " "); ok {
			name = prefix
		}
	}
	if slices.Contains(ofCluster, s.Checker) || !workloadName.MatchString(name) {
		return ""
	}
	return name
}

// Is reports whether the evidence allows that the instance is the failure with this name.
func (in Instance) Is(name string) bool {
	s := Parse(name)
	return s.Symptom == in.String() && (s.Workload == "" || s.Workload == in.Workload) &&
		!slices.ContainsFunc(s.Kinds, func(kind string) bool {
			return !slices.Contains(in.Possible, kind)
		})
}

// Among returns the name that fits the instance best, or "" if none matches. One that needs no
// fault explains it without any assumption, so it comes first.
func (in Instance) Among(names []string) (best string) {
	var most suspicion
	for _, name := range names {
		if !in.Is(name) {
			continue
		}
		kinds := Parse(name).Kinds
		if len(kinds) == 0 {
			return name
		}
		s := suspicionOf(likeliest(kinds, []Instance{in}), []Instance{in})
		if best == "" || s.compare(most) > 0 {
			best, most = name, s
		}
	}
	return best
}
