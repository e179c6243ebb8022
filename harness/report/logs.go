package report

import (
	"cmp"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/crash"
	"cartwheel/harness/finding/anomalykind"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/report/logs"
)

// writeLogsPage makes the page of the nodes' logs, and reports whether there is one.
func writeLogsPage(dir string, res harness.Result, h []harness.Op) (bool, error) {
	style, err := templateFiles.ReadFile("style.css")
	if err != nil {
		return false, err
	}
	return logs.WritePage(dir, logs.Page{
		Title: fmt.Sprintf("%s, seed %d", res.Plan.Suite, res.Plan.Seed), Style: string(style),
		Marks: logMarks(res, h),
	})
}

// logExcerptMargin is how much of the logs is shown before and after the operations of an anomaly.
const logExcerptMargin = time.Second

// addLogExcerpts shows beside the first example of each kind of anomaly what the nodes have logged
// about its key, and their errors and restarts, from its first operation to its last.
func (p *runPage) addLogExcerpts(dir string, a *analysis) error {
	res, h := a.res, a.ops

	var views []*anomalyView
	var excerpts []*logs.Excerpt
	for _, f := range p.Findings {
		for _, g := range f.Groups {
			if len(g.Examples) == 0 || g.Examples[0].Key == "" {
				continue
			}
			view := &g.Examples[0]
			if ops := evidenceLines(view.Anomaly, h); len(ops) > 0 {
				views = append(views, view)
				focus := ops[0].Time
				if lost := a.lostWrite(view.Anomaly); lost != nil {
					focus = lost.inv.Time
				}
				excerpts = append(excerpts, &logs.Excerpt{
					Key: res.Plan.Terms.Prefix + view.Key, Focus: focus,
					From: ops[0].Time - logExcerptMargin, To: ops[len(ops)-1].Time + logExcerptMargin,
				})
			}
		}
	}

	if len(views) == 0 || !p.Logs {
		return nil
	}

	err := logs.FillExcerpts(dir, excerpts)
	restarts := slices.DeleteFunc(logMarks(res, h), func(m logs.EventMarker) bool { return m.Class != "process" })
	for i, view := range views {
		view.Logged = excerpts[i].Lines(restarts)
	}
	return err
}

// logMarks returns what the page of the logs shows between their lines.
func logMarks(res harness.Result, h []harness.Op) []logs.EventMarker {
	all := []logs.EventMarker{{Class: "phase", Text: "the load begins"}}
	add := func(at time.Duration, class, text string) {
		all = append(all, logs.EventMarker{At: at, Class: class, Text: text})
	}
	for _, p := range res.Phases {
		if p.Phase != harness.Load {
			add(p.Start, "phase", "the "+string(p.Phase)+" phase begins")
		}
	}

	for _, op := range h {
		if op.Process != harness.NemesisProcess || op.Fault == nil {
			continue
		}
		step := map[[2]bool]string{
			{false, true}: "is being injected", {false, false}: "has been injected",
			{true, true}: "is being healed", {true, false}: "has been healed",
		}[[2]bool{op.Action == "heal", op.Kind == harness.Invoke}]
		if op.Error != "" {
			step = "was not verified: " + op.Error
		}
		add(op.Time, "fault", fmt.Sprintf("%s (%s) %s", op.Fault.ID, DescribeFault(*op.Fault), step))
	}

	incidents, _ := crash.Incidents(h) // the checker reports the error
	for _, in := range incidents {
		what := map[crash.Type]string{
			crash.Exit: "has exited", crash.Start: "has started",
			crash.OOM: "has had a process killed for lack of memory",
		}[in.Type]
		if in.Status != "" {
			what += " with " + in.Status
		}
		if what != "" && in.Lag > 0 {
			what += ", within the last " + story.Duration(in.Lag)
		}
		if what != "" {
			add(in.At, "process", string(in.Node)+" "+what)
		}
	}

	for _, f := range res.Findings {
		for _, an := range f.Anomalies[:min(len(f.Anomalies), anomaliesMax)] {
			if op, ok := opThatDatesAnomaly(an, h); ok && an.Site == "" && len(an.Story) > 0 {
				add(op.Time, "finding", anomalykind.Singular(an.Kind)+": "+an.Story[0])
			}
		}
	}
	return all
}

// opThatDatesAnomaly returns the history line that dates an anomaly. That is its last operation
// during the load, if it has one, because a final read only reveals what went wrong earlier.
func opThatDatesAnomaly(an harness.Anomaly, h []harness.Op) (last harness.Op, ok bool) {
	for _, op := range evidenceLines(an, h) {
		if !ok || op.Process != harness.FinalProcess {
			last, ok = op, true
		}
	}
	return last, ok
}

// evidenceLines returns the history lines that show an anomaly, in order.
func evidenceLines(an harness.Anomaly, h []harness.Op) (ops []harness.Op) {
	for _, index := range slices.Sorted(slices.Values(an.Ops)) {
		i, found := slices.BinarySearchFunc(h, index, func(op harness.Op, index int) int {
			return cmp.Compare(op.Index, index)
		})
		if found {
			ops = append(ops, h[i])
		}
	}
	return ops
}

// logLink returns the link to an anomaly in the logs; empty if it has no time.
func (a *analysis) logLink(an harness.Anomaly) string {
	op, ok := opThatDatesAnomaly(an, a.ops)
	if !ok {
		return ""
	}
	in, _ := crash.Incidents([]harness.Op{op})
	switch {
	case len(in) == 0:
	case in[0].Type == crash.Exit || in[0].Log == "":
		op.Time = in[0].At
	default:
		return logLineLink(in[0].Log, fmt.Sprint(in[0].Line))
	}
	return fmt.Sprintf("%s#at=%d", logs.PageFile, op.Time.Milliseconds())
}

func logLineLink(log, line string) string {
	return logs.PageFile + "#" + url.Values{"log": {log}, "line": {line}}.Encode()
}

// splitQuotedLogs separates the sentences of a crash's explanation from the quoted log lines.
func splitQuotedLogs(an harness.Anomaly) (story, quoted []string) {
	for _, line := range an.Story {
		if text, isQuote := strings.CutPrefix(line, crash.QuotePrefix); isQuote && an.Site != "" {
			quoted = append(quoted, text)
		} else {
			story = append(story, line)
		}
	}
	return story, quoted
}

// LogLink returns the link to the first anomaly in the logs, or "".
func (p *runPage) LogLink() string {
	if !p.Logs || len(p.Findings) == 0 || len(p.Findings[0].Groups) == 0 || len(p.Findings[0].Groups[0].Examples) == 0 {
		return ""
	}
	return p.Findings[0].Groups[0].Examples[0].LogLink
}

type warningView struct{ Text, LogLink string }

var seeLog = regexp.MustCompile(`, see logs/([\w.-]+):(\d+)$`)

func warningViews(res harness.Result) (all []warningView) {
	for _, w := range warnings(res) {
		v := warningView{Text: w}
		if m := seeLog.FindStringSubmatch(w); m != nil {
			v.LogLink = logLineLink(m[1], m[2])
		}
		all = append(all, v)
	}
	return all
}

// dataArchives lists the data directories that a run has kept, with their sizes.
func dataArchives(dir string) (all []namedValue) {
	entries, _ := os.ReadDir(filepath.Join(dir, "data")) // most runs have none
	for _, e := range entries {
		if info, err := e.Info(); err == nil {
			all = append(all, namedValue{e.Name(), GroupDigits(int(info.Size()+999)/1000) + " KB"})
		}
	}
	return all
}
