package page

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"cartwheel/harness/report"
	"cartwheel/harness/search/hunt/result"
	"cartwheel/harness/verdict/failure"
)

// failureNotes returns the sentences that qualify a failure's name and status.
func (p huntPage) failureNotes(g result.Group) []string {
	var notes []string
	switch {
	case g.Count == 0:
	case p.Plan.Known[g.Name] != "":
		notes = []string{p.failureSizeWarning(g), p.inexactEntryNote(g), p.missingControlNote(g.Name)}
		if g.MayHaveOtherCause {
			notes = append(notes, "This time the anomaly came only after faults, so it may be another bug.")
		}
	default:
		notes = []string{
			g.Caveat, otherCausesNote(g), p.unprovenFaultNote(g), p.similarFailureNote(g), p.regressionNote(g),
		}
		if g.Question != nil {
			notes = slices.Concat([]string{"This depends on what an answer of the store means."}, g.Question, notes)
		}
	}

	for _, s := range g.Shapes() {
		notes = append(notes, s.Shape+": "+s.Size)
	}
	return slices.DeleteFunc(notes, func(note string) bool { return note == "" })
}

// A failure is far larger than before if it has growthFactor times as many violations, and at least
// growthMin. Violations come in bursts, so smaller changes are common.
const growthFactor, growthMin = 10, 20

// failureSizeWarning warns about an accepted or old failure that is far larger than in earlier
// hunts.
func (p huntPage) failureSizeWarning(g result.Group) string {
	before, _ := p.Plan.SeenBefore(g)
	grown := before.Size > 0 && g.Size >= max(growthMin, growthFactor*before.Size)
	if !grown || failsHunt(p.failureStatus(g)) {
		return ""
	}
	return fmt.Sprintf("One run had %s violations, but earlier hunts saw at most %s. A new bug may be "+
		"hiding behind this name.", report.GroupDigits(g.Size), report.GroupDigits(before.Size))
}

func (p huntPage) knownFailures() failure.Known {
	return failure.Known{Failures: p.Plan.Known, Also: p.Plan.KnownAliases}
}

// inexactEntryNote says if the list has a crash only under a less exact name.
func (p huntPage) inexactEntryNote(g result.Group) string {
	exact := g.Symptom().String()
	if g.Site == "" || len(g.Aliases) == 0 || p.knownFailures().Mentions(exact) {
		return ""
	}
	return fmt.Sprintf("This entry matches every such crash. The exact name of this one is %q.", exact)
}

// missingControlNote says if all runs had the faults that a known failure needs, although other
// faults were available.
func (p huntPage) missingControlNote(name string) string {
	kinds := failure.Parse(name).Kinds
	controlled := func(kind string) bool {
		return p.Tally.Tried[result.FaultRowName(kind)].Runs < p.Tally.Seeds-p.Tally.EndedEarly
	}
	other := func(kind string) bool { return !slices.Contains(kinds, kind) }
	if len(kinds) == 0 || slices.ContainsFunc(kinds, controlled) ||
		!slices.ContainsFunc(p.availableWorkloadsOrFaults(result.FaultRowName("")), other) {
		return ""
	}
	return "Every run had this kind of fault, so this entry may have hidden a new failure."
}

// otherCausesNote says if the name does not settle which kind of fault has caused the failure.
func otherCausesNote(g result.Group) string {
	switch kinds := failure.Parse(g.Name).Kinds; {
	case len(kinds) > 1:
		return "The example has several kinds of fault. The name lists them all, although one may be enough."
	case !g.MayHaveOtherCause:
		return ""
	case len(kinds) == 0:
		return "The run had faults, but nothing shows that the failure needs them."
	}
	return "The name has the fault of the example, but other kinds of fault came before it."
}

// unprovenFaultNote says if the hunt has not shown that a failure needs the fault in its name.
func (p huntPage) unprovenFaultNote(g result.Group) string {
	s := failure.Parse(g.Name)
	shown := slices.ContainsFunc(g.Samples, func(s result.Sample) bool { return s.NeedsFault })
	if len(s.Kinds) == 0 || shown {
		return ""
	}

	sameSymptom := func(name string) bool { return failure.Parse(name).Symptom == s.Symptom }
	passes := 0
	for _, workload := range g.Workloads {
		control := p.Tally.Grid[cmp.Or(workload, result.WholeClusterRow)][result.NoFaultsColumn]
		if slices.ContainsFunc(control.Failures, sameSymptom) {
			return "The same anomaly also occurred without faults, so the fault may not be needed."
		}
		passes = max(passes, control.Passed)
	}

	if passes > 0 && (g.MayHaveOtherCause || g.Caveat != "") {
		return fmt.Sprintf("It probably needs a fault, since %s without faults passed, but no run has shown which.",
			report.FormatCount(passes, "run", "runs"))
	}
	if passes > 0 {
		return fmt.Sprintf("The %s fault is the likely cause, since %s without faults passed.",
			strings.Join(s.Kinds, " or "), report.FormatCount(passes, "run", "runs"))
	}
	return "The hunt has not shown that the fault is needed: the failure may also occur without faults."
}

// similarFailureNote names a known failure that has the same symptom as a new one.
func (p huntPage) similarFailureNote(g result.Group) string {
	for _, name := range p.knownFailures().Names() {
		if failure.Parse(name).Symptom == failure.Parse(g.Name).Symptom {
			return "It resembles the known " + name + ", but its faults or its workload differ."
		}
	}
	return ""
}

// regressionNote says whether a failure that no earlier hunt has seen may be a regression.
func (p huntPage) regressionNote(g result.Group) string {
	switch _, seen := p.Plan.SeenBefore(g); {
	case seen, p.hasBaseline(), p.Plan.Image == "", p.Plan.EarlierImage == "":
		return ""
	case p.Plan.Image == p.Plan.EarlierImage:
		return "The last hunt had the same image and settings, so this is a late discovery."
	}
	return "The store's image or settings have changed since the last hunt, so this may be a " +
		"regression. A hunt with --baseline can tell."
}
