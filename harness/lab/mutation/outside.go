package mutation

import (
	"fmt"
	"slices"
	"strings"

	"cartwheel/harness"
)

// TargetFile describes the reference store as a third-party store. A bug is detected from outside if
// a run with that file is invalid. The path is relative to the module's root.
const TargetFile = "harness/lab/bench/reference.yaml"

// FromOutside returns the mutants that a run with [TargetFile] can detect. Each gets the workload and
// the faults of that run, and expects no particular checker.
func FromOutside(all []Mutant) (visible []Mutant) {
	for _, m := range all {
		if m.Outside != "" {
			m.Workload, m.Nemesis, _ = strings.Cut(m.Outside, "; ")
			m.Checker, m.Kind, m.Unseen = "", "", ""
			visible = append(visible, m)
		}
	}
	return visible
}

// outsideCell returns what the results from outside say about a mutant, for a cell of a table.
func (p Published) outsideCell(m Mutant) string {
	if m.Invisible != "" {
		return "invisible: " + m.Invisible
	}

	i := slices.IndexFunc(p.Mutants, func(r Row) bool { return r.Mutant.ID == m.ID })
	if i < 0 {
		return "not measured yet"
	}

	r := p.Mutants[i]
	if r.Killed {
		return fmt.Sprintf("%s, in run %d of %s", formatKinds(r.First()), len(r.Attempts), m.Outside)
	}
	isValid := func(a Attempt) bool { return a.Verdict == harness.Valid }
	unknown := slices.DeleteFunc(slices.Clone(r.Attempts), isValid)
	return fmt.Sprintf("**missed** in %d runs (%d unknown) of %s", len(r.Attempts), len(unknown), m.Outside)
}

// outsideSummary returns the paragraph that explains the results from outside.
func (p Published) outsideSummary(all []Mutant) string {
	control := p.controlTotal()
	return fmt.Sprintf(`**From outside, %d of the %d visible bugs were detected**, with %d false alarms in %d control runs.
For that column, "cartwheel mutants --outside" tests the store as a
[third-party store](../../../../docs/dev/SIMULATION.md#as-a-third-party-store), in up to %d runs of %v.
Any violation counts. The other %d bugs are invisible: the target file's client and faults do not reach
them, or they break none of its claims.`,
		p.killedCount(), len(FromOutside(all)), control.Invalid, control.runs(), p.Runs, p.Time,
		len(all)-len(FromOutside(all)))
}
