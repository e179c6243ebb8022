package report

import (
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/finding/anomalykind"
)

// An anomalyGroup is all anomalies of one kind in a finding.
type anomalyGroup struct {
	kind     string
	count    int
	examples []*harness.Anomaly // the best first
}

// groupAnomalies groups the first anomaliesMax anomalies of a finding by kind, the worst kind
// first.
func groupAnomalies(f harness.Finding) (groups []anomalyGroup) {
	for i, an := range f.Anomalies {
		at := slices.IndexFunc(groups, func(g anomalyGroup) bool { return g.kind == an.Kind })
		if at < 0 && i >= anomaliesMax {
			continue
		}
		if at < 0 {
			at, groups = len(groups), append(groups, anomalyGroup{kind: an.Kind})
		}
		if groups[at].count++; i < anomaliesMax {
			groups[at].examples = append(groups[at].examples, &f.Anomalies[i])
		}
	}

	for i, g := range groups {
		groups[i].count = max(g.count, f.Counts[g.kind])
	}
	return groups
}

func (g anomalyGroup) title() string {
	return FormatCount(g.count, anomalykind.Singular(g.kind), anomalykind.Plural(g.kind))
}

// anomalyCount is how many anomalies a checker found; it lists only a few of each kind.
func anomalyCount(f harness.Finding) int {
	n := 0
	for _, c := range f.Counts {
		n += c
	}
	return max(n, len(f.Anomalies))
}

// warnings returns those of all checkers.
func warnings(res harness.Result) (all []string) {
	for _, f := range res.Findings {
		all = append(all, f.Warnings...)
	}
	return all
}
