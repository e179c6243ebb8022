package crash

import (
	"fmt"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/cause"
	"cartwheel/harness/finding/story"
	"cartwheel/internal/plaintext"
)

func describeExit(exit Incident) string {
	if exit.Status == "" {
		return "exited"
	}
	return "exited with " + exit.Status
}

// FormatTime formats the time of an incident, which may be before the load.
func FormatTime(at time.Duration) string { return fmt.Sprintf("%+.3f s", at.Seconds()) }

// describe says what happened, how often and when, without a full stop.
func (g eventGroup) describe() string {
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

	text := g.formatNodes() + " " + what + when + FormatTime(e.At)
	if e.excuse.why != "" {
		text += ", " + e.excuse.why
	}
	if e.Message != "" {
		text += fmt.Sprintf(": %q", plaintext.Truncate(e.Message, 160))
	}
	return text
}

func (g eventGroup) warning() string {
	if g[0].Log == "" {
		return g.describe()
	}
	return fmt.Sprintf("%s, see logs/%s:%d", g.describe(), g[0].Log, g[0].Line)
}

// addAnomalies makes a finding invalid, and adds an anomaly for each group.
func (t incidentContext) addAnomalies(f *harness.Finding, groups []eventGroup) {
	slices.SortStableFunc(groups, func(a, b eventGroup) int {
		return slices.Index(anomalyKinds, a[0].kind) - slices.Index(anomalyKinds, b[0].kind)
	})
	f.Verdict, f.Counts, f.Summary = harness.Invalid, map[string]int{}, groups[0].describe()
	if len(groups) > 1 {
		f.Summary += ", and " + story.Count(len(groups)-1, "other failure", "other failures")
	}
	for _, g := range groups {
		f.Counts[g[0].kind] += g.count()
		f.Anomalies = append(f.Anomalies, t.newAnomaly(g))
	}
}

func (t incidentContext) newAnomaly(g eventGroup) harness.Anomaly {
	e := g[0]
	a := harness.Anomaly{Kind: e.kind, Count: g.count(), Ops: []int{e.Index}, Story: []string{g.describe() + "."}}
	a.Site, a.Aliases = g.nameAndAliases()
	addSentence := func(format string, args ...any) {
		a.Story = append(a.Story, fmt.Sprintf(format, args...))
	}

	restarted := ""
	for _, w := range t.faults {
		f := w.Fault
		restarts := f.Does(harness.KillsNodes) || f.FailsDiskIO()
		if restarts && slices.Contains(f.Nodes, e.Node) && e.isWithin(healStart(w), healEnd(w)+exitGraceAfterHeal) {
			restarted = fmt.Sprintf("That was within %.1f s of its restart after %s, in which %s.",
				max(0.1, (e.At-healStart(w)).Seconds()), f.ID, cause.DescribeFault(w))
		} else if !e.isWithin(w.Begun, healEnd(w)) {
			continue
		}
		a.Faults = append(a.Faults, f.ID)
	}

	switch {
	case restarted != "":
		addSentence("%s", restarted)
	case t.nodes[e.Node].MustStart:
		addSentence("%s had changed the files of %s, but the target file claims damage.starts.",
			t.nodes[e.Node].DamagedBy, e.Node)
	case e.Type == Exit:
		addSentence("No fault was stopping %s, damaging its disk or removing it from the cluster.", e.Node)
	}

	if e.exit != nil {
		addSentence("The process of %s %s by %s.", e.Node, describeExit(*e.exit), FormatTime(e.exit.At))
	}
	if e.Type == Exit && len(e.Text) > 0 {
		addSentence("The last line of its log was %q.", plaintext.Truncate(e.Text[len(e.Text)-1], 160))
	}
	if e.Type == Exit || e.Type == ChildExit || e.Signature.Kind != "" && e.Signature.Functions == nil {
		addSentence("Cartwheel has recognised no stack trace of this failure, so its name matches every such crash.")
	}
	if e.Type == Exit {
		addSentence("Note: if it exits by design, name the line that announces this with --crash-exit.")
	}

	text := e.Text
	for _, in := range t.incidents {
		if text == nil && e.Stack != "" && in.deduplicationKey() == e.deduplicationKey() {
			text = in.Text
		}
	}

	switch {
	case e.Log == "":
	case e.Type == Exit || e.Type == ChildExit:
		addSentence("Its last lines, up to logs/%s:%d:", e.Log, e.Line)
	default:
		addSentence("The first report is at logs/%s:%d:", e.Log, e.Line)
	}

	for _, line := range text {
		a.Story = append(a.Story, QuotePrefix+line)
	}
	return a
}
