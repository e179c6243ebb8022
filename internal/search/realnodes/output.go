package realnodes

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/story"
	"cartwheel/harness/report"
	"cartwheel/harness/runner"
	"cartwheel/internal/search/failure"
	"cartwheel/internal/search/hunt"
)

// announceViolation prints a new violation that a run has found while it goes on. The failure's
// name needs the whole run, so until then the log has it under all kinds of fault of the run.
func (h *Hunt) announceViolation(a *attempt, p runner.Progress) {
	symptom, triage := failure.Symptom{Anomaly: *p.Violation}, h.planner.newTriage()
	if a.round.OnBaseline || slices.ContainsFunc(symptom.Names(), triage.Mentions) {
		return
	}

	setDefault(&a.failedAfter, h.elapsed())
	g := hunt.GroupOf(failure.Failure{
		Instance: failure.Instance{Symptom: symptom},
		Name:     failure.Name(symptom.String(), failure.FaultKinds(a.Plan.Schedule)),
	}, hunt.Example{Seed: a.round.Seed, Repeat: a.Plan.Repeat, Run: relativeRunPath(a.Dir)})

	e := logEntry{Round: round{Test: a.round.Test, Faults: a.Plan.Schedule}}
	e.Seed, e.Extra, e.Provisional, e.Round.Time = a.round.Seed, true, true, a.Plan.Time
	e.Finding = &hunt.Finding{Failures: []hunt.Group{g}, After: h.elapsed()}
	a.provisionalEntries = append(a.provisionalEntries, h.appendEntry(e))
	h.Progressf("  seed %d: %s", e.Seed, p.Note)
}

// printRun prints a run that has been recorded. before has the hunt's failures without that run.
func (h *Hunt) printRun(a *attempt, e logEntry, before []hunt.Group) {
	earlier := map[string]hunt.Group{}
	for _, g := range before {
		earlier[g.Name] = g
	}

	for _, g := range e.failures() {
		switch {
		case !h.planner.isNewFailure(g):
			h.Progressf("  seed %d: %s, known", e.Seed, g.Name)
		case e.Round.Purpose == forComparison && g.Name != e.Round.About && earlier[g.Name].Checker != "":
		case earlier[g.Name].Checker != "":
			h.Progressf("  seed %d: %s, again", e.Seed, g.Name)
		case h.baseline != nil: // the comparison will tell whether its details matter
			h.Progressf("  seed %d: %s", e.Seed, g.Name)
		default:
			h.Progressf("  seed %d: %s, new\n    %s\n    report: %s", e.Seed, g.Name,
				strings.ReplaceAll(g.Says, "\n", "\n    "), filepath.Join(h.Folder, g.First.Run, report.IndexFile))
		}
	}

	if e.Repeat == nil || a.Stats.OK > 0 {
		h.Progressf("  seed %d, %s: %s in %v%s", e.Seed, a.round.describe(cmp.Or(a.Plan.Suite, "no run")),
			a.outcomeLabel(), a.took.Round(time.Second), a.faultCountSuffix())
	}

	for _, g := range h.log.Part.Groups {
		c := g.Comparison
		if c.Answer != earlier[g.Name].Comparison.Answer && c.Answer != hunt.Undecided {
			h.Progressf("  %s: %s: %s", g.Name, c.Answer, c.Evidence)
			if c.Answer != hunt.InBaseline && g.First.Run != "" {
				h.Progressf("    report: %s", filepath.Join(h.Folder, g.First.Run, report.IndexFile))
			}
		}
	}

	for _, l := range h.log.Part.Tally.Leads {
		if slices.Contains(e.Finding.Record.Followed, l.Name) {
			h.Progressf("  the lead of seed %d was followed up: %s", l.Seed, l.Outcome)
		}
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
	case a.Verdict == harness.Unknown && len(a.Reasons) > 0:
		return a.Word() + " (" + a.Reasons[0] + ")"
	}
	return a.Word()
}

// faultCountSuffix continues the line of a run with the number of its verified faults.
func (a *attempt) faultCountSuffix() string {
	if a.cutOff || !a.round.countsAsSeedRun() {
		return ""
	}
	text := ", " + story.Count(hunt.FindingOfRealRun(a.Result).Faults, "fault", "faults")
	aimed := len(filter(a.Faults, func(f harness.FaultRecord) bool {
		return f.Evidence.TriggeredBy != "" && f.Evidence.Proven()
	}))
	if aimed > 0 {
		text += fmt.Sprintf(", %d of them during a change, hook or event", aimed)
	}
	return text
}
