package report

import (
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/checker/crash"
	"cartwheel/harness/finding/anomalykind"
	"cartwheel/harness/finding/label"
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

// activeFaults names the faults of an anomaly. It is empty if the run had no faults, or if the
// result does not say.
func activeFaults(res harness.Result, an *harness.Anomaly) string {
	var names []string
	for _, f := range res.Faults {
		if slices.Contains(an.Faults, f.Fault.ID) {
			names = append(names, f.Fault.ID+" ("+DescribeFault(f.Fault)+")")
		}
	}
	if an.Faults != nil && len(names) == 0 {
		return "none"
	}
	if len(names) > faultsListedMax {
		names = append(names[:faultsListedMax], "and "+GroupDigits(len(names)-faultsListedMax)+" more")
	}
	return strings.Join(names, ", ")
}

// firstViolationSentences says what happened in the first violation of a run, and in its first
// crash, which may be the reason for it. It does not repeat the headline.
func firstViolationSentences(res harness.Result) (sentences []string) {
	lead := firstViolation(res)
	for _, f := range res.Findings {
		if f.Verdict != harness.Invalid || len(f.Anomalies) == 0 {
			continue
		}
		an := &f.Anomalies[0]
		if an != lead && f.Checker != crash.Name {
			continue
		}

		sentences = append(sentences, label.ExplanationStart(*an)...)
		text := strings.Join(sentences, " ")
		unnamed := func(id string) bool { return !strings.Contains(text, id) }
		if slices.ContainsFunc(an.Faults, unnamed) {
			sentences = append(sentences, "Faults at that time: "+activeFaults(res, an)+".")
		}
	}

	head, _ := headline(res)
	return slices.DeleteFunc(sentences, func(s string) bool {
		return strings.Contains(withoutExample(head, res.Findings), strings.TrimSuffix(s, "."))
	})
}
