package hunt

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/engine"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/report"
	"cartwheel/harness/runner"
	"cartwheel/harness/search/hunt/result"
	"cartwheel/harness/verdict/failure"
)

// announceViolation prints a new violation that a run has found while it goes on. The failure's
// name needs the whole run, so until then the log has it under all kinds of fault of the run.
func (h *Hunt) announceViolation(a *attempt, p runner.Progress) {
	symptom, triage := failure.Symptom{Anomaly: *p.Violation}, h.planner.newTriage()
	if a.round.OnBaseline || slices.ContainsFunc(symptom.Names(), triage.Mentions) {
		return
	}

	setDefault(&a.failedAfter, h.elapsed())
	g := result.GroupOf(failure.Failure{
		Symptom: symptom,
		Name:    failure.Name(symptom.String(), failure.FaultKinds(a.Plan.Schedule)),
	}, a.example())

	e := logEntry{Round: round{Test: a.round.Test, Faults: a.Plan.Schedule}}
	e.Seed, e.Extra, e.Provisional, e.Round.Time = a.round.Seed, true, true, a.Plan.Time
	e.Summary = &result.RunSummary{Failures: []result.Group{g}, After: h.elapsed()}
	a.provisionalEntries = append(a.provisionalEntries, h.appendEntry(e))
	h.Progressf("  seed %d: %s", e.Seed, p.Note)
}

// printRun prints a run that has been recorded. before has the hunt's failures without that run.
func (h *Hunt) printRun(a *attempt, e logEntry, before []result.Group) {
	earlier := map[string]result.Group{}
	for _, g := range before {
		earlier[g.Name] = g
	}

	h.printFailures(e, earlier)
	if e.Repeat == nil || a.Stats.OK > 0 {
		h.Progressf("  seed %d, %s: %s in %v%s", e.Seed, a.round.describe(cmp.Or(a.Plan.Suite, "no run")),
			a.outcomeLabel(), a.took.Round(time.Second), a.faultCountSuffix())
	}
	h.printAnswers(earlier)

	for _, l := range h.log.Part.Tally.Leads {
		if slices.Contains(e.Summary.Record.Followed, l.Name) {
			h.Progressf("  the observation of seed %d was followed up: %s", l.Seed, l.Outcome)
		}
	}
}

// printFailures prints the failures of a run. Only a failure that fails the hunt gets its details. With
// a baseline, the comparison will tell whether they matter.
func (h *Hunt) printFailures(e logEntry, earlier map[string]result.Group) {
	var first, again, known []string
	for _, g := range e.failures() {
		switch seenBefore := earlier[g.Name].Checker != ""; {
		case !h.planner.isNewFailure(g):
			known = append(known, g.Name)
		case seenBefore && e.Round.Purpose == forComparison: // the line of the replay has its verdict
		case seenBefore:
			again = append(again, g.Name)
		case h.baseline != nil, g.SameCauseAs != "":
			first = append(first, g.Name)
		default:
			statement, _, _ := strings.Cut(g.Problem, "\n")
			h.Progressf("  seed %d: %s, new\n    %s\n    report: %s", e.Seed, g.Name,
				statement, filepath.Join(h.Folder, g.First.Run, report.IndexFile))
		}
	}

	seed := fmt.Sprintf("seed %d: ", e.Seed)
	h.printNames(seed, first, "")
	h.printNames(seed, again, ", again")
	h.printNames(seed, known, ", known")
}

// printAnswers prints the answers of the comparison that have changed.
func (h *Hunt) printAnswers(earlier map[string]result.Group) {
	var old []string
	for _, g := range h.log.Part.Groups {
		switch c := g.Comparison; {
		case c.Answer == earlier[g.Name].Comparison.Answer, c.Answer == result.Undecided, c.SameAs != "":
		case c.Answer == result.InBaseline:
			old = append(old, g.Name)
		default:
			h.Progressf("  %s: %s: %s", g.Name, c.Answer, c.Evidence)
			if g.First.Run != "" {
				h.Progressf("    report: %s", filepath.Join(h.Folder, g.First.Run, report.IndexFile))
			}
		}
	}
	h.printNames("", old, ": "+string(result.InBaseline))
}

// printNames prints one line for some failures, if there are any. One bug often has many names.
func (h *Hunt) printNames(prefix string, names []string, suffix string) {
	const listedMax = 2

	switch {
	case len(names) > listedMax:
		h.Progressf("  %s%s and %d other failures%s", prefix, names[0], len(names)-1, suffix)
	case len(names) > 0:
		h.Progressf("  %s%s%s", prefix, strings.Join(names, " and "), suffix)
	}
}

// outcomeLabel says how a run has ended.
func (a *attempt) outcomeLabel() string {
	switch {
	case a.observer.memberChangeStuck.Load() && a.Verdict == harness.Unknown:
		return "the membership change did not end"
	case a.round.Purpose == forStuckChange && a.observer.membershipReverted.Load():
		return "it ended"
	case a.cutOff && a.endedAtHang.Load():
		return "no anomaly until a node stopped answering"
	case a.cutOff:
		return "cut off"
	case a.Thin && !a.round.countsAsSeedRun(): // other runs have the events that it was too short for
		return "no anomaly"
	case a.Thin:
		return a.Word() + " (no anomaly, but " + a.Reasons[0] + ")"
	case a.Verdict == harness.Unknown && len(a.Reasons) > 0, a.isPresumed:
		return string(harness.Unknown) + " (" + a.Reasons[0] + ")"
	}
	return a.Word()
}

// faultCountSuffix continues the line of a run with the number of its verified faults, and with the
// kinds that it should have had.
func (a *attempt) faultCountSuffix() string {
	if a.cutOff || !a.round.countsAsSeedRun() {
		return ""
	}

	f := result.SummarizeRealRun(a.Result)
	text := ", " + story.Count(f.Faults, "fault", "faults")
	aimed := len(filter(a.Faults, func(f harness.FaultRecord) bool {
		return f.Evidence.TriggeredBy != "" && f.Evidence.IsVerified()
	}))
	if aimed > 0 {
		text += fmt.Sprintf(", %d of them during a change, hook or event", aimed)
	}

	var unverified []string
	for _, kind := range without(a.round.faultKinds(), []string{engine.NoNemesis, engine.AllNemeses}) {
		if !slices.Contains(f.Tried, result.FaultRowName(kind)) {
			unverified = append(unverified, kind)
		}
	}
	return text + story.With("; no verified ", strings.Join(unverified, " or "))
}
