package crash

import (
	"fmt"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/story"
	"cartwheel/internal/checker/cause"
	"cartwheel/internal/report/label"
	"cartwheel/internal/text/plaintext"
)

func describeExit(exit Incident) string {
	if exit.Status == "" {
		return "exited"
	}
	return "exited with " + exit.Status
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
	if e.kind == UnexplainedExit && g.count() > 1 {
		// The text may end with an exit status, and the count of exits comes next.
		what += ","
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

// report makes a finding invalid, and adds an anomaly for each group.
func (t record) report(f *harness.Finding, groups []group) {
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

func (t record) anomaly(g group) harness.Anomaly {
	e := g[0]
	a := harness.Anomaly{Kind: e.kind, Ops: []int{e.Index}, Story: []string{g.sentence() + "."}}
	a.Site, a.Aliases = g.names()
	say := func(format string, args ...any) {
		a.Story = append(a.Story, fmt.Sprintf(format, args...))
	}
	restarted := ""
	for _, w := range t.faults {
		f := w.Fault
		restarts := f.Does(harness.KillsNodes) || f.FailsDiskIO()
		if restarts && slices.Contains(f.Nodes, e.Node) &&
			e.within(healing(w), healed(w)+aftermath) {
			restarted = fmt.Sprintf("That was within %.1f s of its restart after %s, in which %s.",
				max(0.1, (e.At-healing(w)).Seconds()), f.ID, cause.Event(w))
		} else if !e.within(w.Begun, healed(w)) {
			continue
		}
		a.Faults = append(a.Faults, f.ID)
	}
	switch {
	case restarted != "":
		say("%s", restarted)
	case e.Type == Exit:
		say("No fault was stopping %s, damaging its disk or removing it from the cluster.", e.Node)
	}
	if e.exit != nil {
		say("The process of %s %s by %s.", e.Node, describeExit(*e.exit), Time(e.exit.At))
	}
	if e.Type == Exit && len(e.Text) > 0 {
		say("The last line of its log was %q.", plaintext.Clip(e.Text[len(e.Text)-1], 160))
	}
	if e.Type == Exit || e.Type == ChildExit || e.Signature.Kind != "" && e.Signature.Functions == nil {
		say("The log has no stack trace for this failure, so its name matches every such crash.")
	}
	if e.Type == Exit {
		say("%sif it exits by design, name the line that announces this with --crash-exit.", label.Note)
	}
	text := e.Text
	for _, in := range t.incidents {
		if text == nil && e.Stack != "" && in.identity() == e.identity() {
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
