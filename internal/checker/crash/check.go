package crash

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/finding"
	"cartwheel/harness/checker/story"
	"cartwheel/internal/text/plaintext"
)

// Name is that of the checker.
const Name = "crashes"

// Kinds of anomalies.
const (
	Crash           = "crash"
	SanitizerReport = "sanitizer-report"
	OOMKill         = "oom-kill"
	UnexplainedExit = "unexplained-exit"
)

var kinds = []string{Crash, SanitizerReport, OOMKill, UnexplainedExit}

// Quote begins the lines of an anomaly's story that quote a log.
const Quote = "| "

const (
	// dyingMax is how long a process may take from its crash report to its exit, as for a core
	// dump.
	dyingMax    = 30 * time.Second
	warningsMax = 10
)

// Checker returns the checker for crashes. It reports one anomaly for each stack trace.
func Checker() harness.Checker { return checker{} }

type checker struct{}

func (checker) Name() string { return Name }

// ExplainsMinimally says that no operations of clients are needed to show a crash.
func (checker) ExplainsMinimally() {}

// An event is a crash, or a reason for a warning.
type event struct {
	Incident
	kind   string    // of anomaly; empty for an exception
	exit   *Incident // that followed a report
	excuse excuse
}

func (checker) Check(_ context.Context, h []harness.Op) harness.Finding {
	f := harness.Finding{Checker: Name, Verdict: harness.Valid}
	incidents, err := Incidents(h)
	var checked string
	if err == nil {
		checked, f.Warnings, err = coverage(h)
	}
	if err != nil {
		return finding.Unknown("%v", err)
	}
	t := timeline{faultsOf(h), incidents}
	var violations, warnings []event
	explained := 0
	for _, e := range t.events() {
		switch {
		case e.kind != "" && e.excuse.why == "":
			violations = append(violations, e)
		case e.excuse.warn || e.excuse.why == "":
			warnings = append(warnings, e)
		case e.Type == Exit:
			explained++
		}
	}
	groups := grouped(warnings)
	for _, g := range groups[:min(len(groups), warningsMax)] {
		f.Warnings = append(f.Warnings, g.warning())
	}
	if more := len(groups) - warningsMax; more > 0 {
		f.Warnings = append(f.Warnings, fmt.Sprintf("%d more such warnings are left out", more))
	}
	if f.Summary = "checked " + checked; explained > 0 {
		f.Summary += "; " + story.Count(explained, "exit was", "exits were") + " expected"
	}
	if len(violations) > 0 {
		t.report(&f, grouped(violations))
	}
	return f
}

// coverage says what was observed, and what could not be.
func coverage(h []harness.Op) (checked string, problems []string, err error) {
	lines, processes := 0, 0
	for _, op := range h {
		if !is(op, WatchOp) {
			continue
		}
		var w Watch
		if err := json.Unmarshal(op.Result, &w); err != nil {
			return "", nil, unreadable(op, err)
		}
		if lines += w.Lines; w.Processes {
			processes++
		}
		for _, p := range w.Problems {
			problems = append(problems, fmt.Sprintf("crashes of %s may be missed: %s", op.Node, p))
		}
	}
	checked = story.Count(lines, "line", "lines") + " of logs"
	if processes > 0 {
		checked += " and the processes of " + story.Count(processes, "node", "nodes")
	}
	return checked, problems, nil
}

// events joins each exit with the report that has caused it, and looks for excuses.
func (t timeline) events() (all []event) {
	var exits []Incident
	survived := t.survived()
	for _, in := range t.incidents {
		if survived[in.Index] {
			in.Type = Exception
		}
		kind, known := map[Type]string{
			Fatal: Crash, Sanitizer: SanitizerReport, OOM: OOMKill, Exception: "",
		}[in.Type]
		if known {
			all = append(all, event{Incident: in, kind: kind, excuse: t.excuse(in)})
		} else if in.Type == Exit {
			exits = append(exits, in)
		} else if in.Type == ChildExit {
			if e, ok := t.childEvent(in); ok {
				all = append(all, e)
			}
		}
	}
	for _, exit := range exits {
		e := event{Incident: exit, kind: UnexplainedExit, excuse: t.excuse(exit)}
		if e.excuse.why == "" {
			if c := causeOf(exit, all); c != nil {
				c.exit, c.kind = &exit, cmp.Or(c.kind, Crash)
				if c.Type == Exception && exit.At-exit.Lag < 0 { // perhaps for lack of its peers
					c.excuse = excuse{t.doubt(exit), true}
				}
				continue
			}
			e.excuse = excuse{t.doubt(exit), true}
		}
		e.Site = describeExit(exit)
		all = append(all, e)
	}
	slices.SortStableFunc(all, func(a, b event) int { return cmp.Compare(a.At, b.At) })
	return all
}

// causeOf returns the latest report that has ended a process, or else the last exception before.
func causeOf(exit Incident, reports []event) (cause *event) {
	for i := len(reports) - 1; i >= 0; i-- {
		switch r := &reports[i]; {
		case r.Node != exit.Node || r.exit != nil || r.Type == Exit || r.excuse.why != "",
			r.Type == ChildExit && r.kind == "":
		case r.Type == OOM && exit.precedes(r.Incident, reportSpan), // the engine may tell it later
			(r.Type == Fatal || r.Type == OOM) && r.precedes(exit, dyingMax):
			return r
		case cause == nil && r.precedes(exit, reportSpan):
			cause = r
		}
	}
	return cause
}

func describeExit(exit Incident) string {
	if exit.Status == "" {
		return "exited"
	}
	return "exited with " + exit.Status
}

// A group is the events with the same stack trace, in the order of time.
type group []event

func grouped(events []event) (groups []group) {
	for _, e := range events {
		i := slices.IndexFunc(groups, func(g group) bool {
			return g[0].kind == e.kind && g[0].Stack == e.Stack && g[0].Site == e.Site
		})
		if i < 0 {
			i, groups = len(groups), append(groups, nil)
		}
		groups[i] = append(groups[i], e)
	}
	return groups
}

func (g group) count() (n int) {
	for _, e := range g {
		if n++; e.Type != Exception || e.kind == "" {
			n += e.Repeats
		}
	}
	return n
}

func (g group) nodes() string {
	var nodes []harness.NodeID
	for _, e := range g {
		nodes = append(nodes, e.Node)
	}
	return story.Nodes(slices.Compact(slices.Sorted(slices.Values(nodes))))
}

// Time formats the time of an incident, which may be before the load.
func Time(at time.Duration) string { return fmt.Sprintf("%+.3f s", at.Seconds()) }

// sentence says what happened, how often and when, without a full stop.
func (g group) sentence() string {
	e, when := g[0], " at "
	if e.Lag > 0 {
		when = " by "
	}
	if n := g.count(); n > 1 {
		when = fmt.Sprintf(" %d times, first%s", n, when)
	}
	what := map[string]string{
		Crash: "crashed", SanitizerReport: "logged a sanitizer report", UnexplainedExit: e.Site,
		OOMKill: "had a process killed for lack of memory", "": "logged an exception and went on",
	}[e.kind]
	if e.Type == ChildExit && e.kind == "" {
		what = "had a process fail"
	}
	text := g.nodes() + " " + what + when + Time(e.At)
	if e.excuse.why != "" {
		text += ", " + e.excuse.why
	}
	if e.Message != "" {
		text += fmt.Sprintf(": %q", plaintext.Clip(e.Message, 160))
	}
	return text
}

func (g group) warning() string {
	if g[0].Log == "" {
		return g.sentence()
	}
	return fmt.Sprintf("%s, see logs/%s:%d", g.sentence(), g[0].Log, g[0].Line)
}

// report makes a finding invalid.
func (t timeline) report(f *harness.Finding, groups []group) {
	slices.SortStableFunc(groups, func(a, b group) int {
		return slices.Index(kinds, a[0].kind) - slices.Index(kinds, b[0].kind)
	})
	f.Verdict, f.Counts, f.Summary = harness.Invalid, map[string]int{}, groups[0].sentence()
	if len(groups) > 1 {
		f.Summary += ", and " + story.Count(len(groups)-1, "other failure", "other failures")
	}
	for _, g := range groups {
		f.Counts[g[0].kind] += g.count()
		f.Anomalies = append(f.Anomalies, t.anomaly(g))
	}
}

func (t timeline) anomaly(g group) harness.Anomaly {
	e := g[0]
	a := harness.Anomaly{
		Kind: e.kind, Site: cmp.Or(e.Function, e.Site), Ops: []int{e.Index},
		Story: []string{g.sentence() + "."},
	}
	say := func(format string, args ...any) {
		a.Story = append(a.Story, fmt.Sprintf(format, args...))
	}
	if e.exit != nil {
		say("The process of %s %s by %s.", e.Node, describeExit(*e.exit), Time(e.exit.At))
	}
	for _, f := range t.faults {
		if e.within(f.begun, f.healed) {
			a.Faults = append(a.Faults, f.ID)
		}
	}
	if e.Type == Exit {
		say("No fault stopped %s, damaged its disk or removed it from the cluster. If it exits by "+
			"design, name the line that announces this with --crash-exit.", e.Node)
	}
	text := e.Text
	for _, in := range t.incidents {
		if text == nil && e.Stack != "" && in.Stack == e.Stack {
			text = in.Text
		}
	}
	switch {
	case e.Log == "":
	case e.Type == Exit || e.Type == ChildExit:
		say("Its last lines, up to logs/%s:%d:", e.Log, e.Line)
	default:
		say("The first report is at logs/%s:%d:", e.Log, e.Line)
	}
	for _, line := range text {
		a.Story = append(a.Story, Quote+line)
	}
	return a
}
