package crash

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/checker/nodestate"
	"cartwheel/harness/finding"
	"cartwheel/harness/finding/claim"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/history/timeline"
	"cartwheel/harness/optional"
)

var _ optional.MinimalExplainer = checker{}

// Name is the name of the checker.
const Name = "crashes"

// Kinds of anomalies.
const (
	Crash           = "crash"
	SanitizerReport = "sanitizer-report"
	OOMKill         = "oom-kill"
	UnexplainedExit = "unexplained-exit"
)

var anomalyKinds = []string{Crash, SanitizerReport, OOMKill, UnexplainedExit}

// QuotePrefix is the prefix of the lines in an anomaly's explanation that quote a log.
const QuotePrefix = "| "

const warningsMax = 10

// Checker returns the checker for crashes. It reports one anomaly for each [Signature].
func Checker() harness.Checker { return checker{} }

type checker struct{}

func (checker) Name() string { return Name }

// ExplainsMinimally says that no operations of clients are needed to show a crash.
func (checker) ExplainsMinimally() {}

func (c checker) CheckBatches(ctx context.Context, h *batch.History) harness.Finding {
	return c.Check(ctx, h.Outline())
}

func (checker) Check(_ context.Context, h []harness.Op) harness.Finding {
	f := harness.Finding{Checker: Name, Verdict: harness.Valid}
	incidents, err := Incidents(h)
	if err == nil {
		err = recordObservations(&f, h)
	}
	if err != nil {
		return finding.Unknown("%v", err)
	}

	t := incidentContext{timeline.Attempts(h), incidents, nodestate.FromHistory(h)}
	var violations, warnings []crashEvent
	explained := 0
	for _, e := range t.crashEvents() {
		if e.excuse.id != "" {
			f.Exempt = claim.SumOfExemptions(f.Exempt, map[string]int{string(e.excuse.id): 1})
		}

		switch {
		case e.kind != "" && e.excuse.why == "":
			violations = append(violations, e)
		case e.excuse.warn || e.excuse.why == "":
			warnings = append(warnings, e)
		case e.Type == Exit:
			explained++
		}
	}

	groups := groupEvents(warnings)
	for _, g := range groups[:min(len(groups), warningsMax)] {
		f.Warnings = append(f.Warnings, g.warning())
		if e := g[0]; e.Type == Exception && e.At > 0 {
			f.Leads = append(f.Leads, harness.Lead{
				Kind: harness.LeadLoggedError, Text: g.warning(), Site: e.Site, At: e.At,
			})
		}
	}

	if more := len(groups) - warningsMax; more > 0 {
		f.Warnings = append(f.Warnings, fmt.Sprintf("%d more such warnings are left out", more))
	}
	if explained > 0 {
		f.Summary += "; " + story.Count(explained, "exit was", "exits were") + " expected"
	}

	isUnread := func(e crashEvent) bool { return e.excuse.why == unreadLogDoubt }
	if i := slices.IndexFunc(warnings, isUnread); i >= 0 {
		f.Verdict, f.Summary = harness.Unknown, eventGroup{warnings[i]}.describe()
	}
	if len(violations) > 0 {
		t.addAnomalies(&f, groupEvents(violations))
	}
	return f
}

// recordObservations records in f how many log lines and processes were observed, and adds a
// warning for everything that could not be observed, and for each error that has not stopped.
func recordObservations(f *harness.Finding, h []harness.Op) error {
	lines, processes, recurring := 0, 0, map[harness.NodeID][]RecurringError{}
	for _, op := range h {
		if !isFinalResult(op, WatchOp) {
			continue
		}
		var w NodeObservation
		if err := json.Unmarshal(op.Result, &w); err != nil {
			return decodeError(op, err)
		}
		lines, recurring[op.Node] = lines+w.Lines, w.Recurring
		if w.Processes {
			processes++
		}
		f.Warnings = append(f.Warnings, w.Warnings...)
		for _, p := range w.Problems {
			f.Warnings = append(f.Warnings, fmt.Sprintf("crashes of %s may be missed: %s", op.Node, p))
		}
	}

	for _, lead := range recurringErrorLeads(recurring) {
		f.Leads, f.Warnings = append(f.Leads, lead), append(f.Warnings, lead.Text)
	}

	f.Checked = lines + processes
	f.Unchecked = f.Checked == 0
	f.Summary = "checked " + story.Count(lines, "line", "lines") + " of logs"
	if processes > 0 {
		f.Summary += " and the processes of " + story.Count(processes, "node", "nodes")
	}
	return nil
}
