package report

import (
	"bufio"
	"cmp"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/term"

	"cartwheel/harness"
	"cartwheel/harness/finding/anomalykind"
	"cartwheel/harness/finding/doubt"
	"cartwheel/harness/finding/label"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/verdict/evidence"
	"cartwheel/internal/plaintext"
)

// WriteText prints the whole result of a run in plain lines: the verdict, the faults, the findings,
// and the path of the page. The verdict is coloured if w is a terminal. [NewScreen] is the short
// form.
func WriteText(w io.Writer, res harness.Result) error {
	t := &textWriter{w: bufio.NewWriter(w)}
	t.writeVerdict(res, colourVerdict(w, strings.ToUpper(res.Word()), verdictClass(res, res.Verdict)))
	t.writeFaults(injectedAndPlannedFaults(res))
	for _, f := range res.Findings {
		t.writeFinding(res, f)
	}

	for _, c := range label.ClaimsBeyondSummaries(res) {
		t.line("%-8s claim %s: %s", strings.ToUpper(string(c.Outcome)), label.Claim(c), c.Detail)
	}

	t.writeEvents(res.Events)
	if text := LoggedEventsText(res.Logged); text != "" {
		t.line("%s", text)
	}
	if res.Plan.Repeat != "" {
		t.line("repeat: %s", res.Plan.Repeat)
	}
	if res.Dir != "" {
		t.line("report: %s", filepath.Join(res.Dir, IndexFile))
	}

	if err := t.w.Flush(); err != nil {
		return fmt.Errorf("write report: %w", err)
	}
	return nil
}

func isTerminal(w io.Writer) bool {
	f, ok := w.(*os.File)
	return ok && term.IsTerminal(int(f.Fd()))
}

// describeBackend names what the nodes of a run are on.
func describeBackend(world string) string {
	if world == harness.FixedBackend {
		return "the given addresses"
	}
	return world
}

// WritePlan prints what a run is about to do.
func WritePlan(w io.Writer, p harness.Plan) error {
	t := &textWriter{w: bufio.NewWriter(w)}
	t.line("%s: workload %s, nemesis %s, seed %d, testing %s on %s, %s, %s, load %v, %s",
		p.Suite, p.Workload, p.Nemesis, p.Seed, storeNameWithVersion(p), describeBackend(p.Backend),
		FormatCount(len(p.Nodes), "node", "nodes"),
		FormatCount(p.Concurrency, "client", "clients"), p.Time, storeOptions(p))

	if p.Episode != "" { // its nodes and its times are known only once it runs
		t.line("  %s", p.Title)
	} else {
		for _, f := range p.Schedule {
			t.line("  %-4s %-26s %-16s %s",
				f.ID, story.Fault(f), fmt.Sprintf("%.2fs-%.2fs", f.Start.Seconds(), f.Stop.Seconds()), faultTarget(f))
		}
	}

	if len(p.Schedule) == 0 {
		t.line("  no faults planned")
	}

	for _, s := range p.Skipped {
		t.line("  left out: %s%s: %s",
			s.Kind, story.With("=", s.Name), strings.TrimPrefix(s.Why, "nemesis "+s.Kind+": "))
	}

	for _, kind := range unscheduledKinds(p) {
		t.line("  left out: %s: no such fault fits this schedule; raise --time, or try another seed", kind)
	}
	if p.Repeat != "" {
		t.line("repeat: %s", p.Repeat)
	}
	if err := t.w.Flush(); err != nil {
		return fmt.Errorf("write plan: %w", err)
	}
	return nil
}

// unscheduledKinds returns the kinds and scripts of a composed nemesis that have no fault in its
// schedule. A fault is dropped if others would prevent its verification.
func unscheduledKinds(p harness.Plan) (kinds []string) {
	for name := range strings.SplitSeq(p.Nemesis, ",") {
		kind, _, _ := strings.Cut(name, "=")
		if name != p.Nemesis && !slices.ContainsFunc(p.Schedule, func(f harness.Fault) bool {
			return f.Kind == kind || f.Name == kind
		}) {
			kinds = append(kinds, kind)
		}
	}
	return kinds
}

// A textWriter writes lines; bufio keeps the first error until the flush.
type textWriter struct{ w *bufio.Writer }

// line writes one line, whatever characters the arguments contain.
func (t *textWriter) line(format string, args ...any) {
	_, _ = fmt.Fprintln(t.w, plaintext.Line(fmt.Sprintf(format, args...)))
}

// continuationPrefix is the prefix of a reason's continuation lines, which may quote the output of
// other programs.
const continuationPrefix = "  | "

// escapedReasons returns the reasons for a verdict, escaped. A checker's summary is one line even
// if it quotes a key with a line break.
func escapedReasons(res harness.Result) (first string, more []string) {
	first, more = headline(res)
	all := append([]string{first}, more...)
	for i, r := range all {
		for _, f := range res.Findings {
			for _, summary := range []string{f.Summary, label.FindingSummary(f)} {
				r = strings.ReplaceAll(r, summary, plaintext.Line(summary))
			}
		}
		all[i] = plaintext.EscapeAndIndent(r, continuationPrefix)
	}
	return all[0], all[1:]
}

func (t *textWriter) writeVerdict(res harness.Result, verdict string) {
	first, more := escapedReasons(res)
	_, _ = fmt.Fprintf(t.w, "%s: %s\n", verdict, first)
	for _, r := range more {
		_, _ = fmt.Fprintf(t.w, "  %s\n", r)
	}

	for _, w := range warnings(res) {
		t.line("  warning: %s", w)
	}
	if res.Verdict == harness.Unknown {
		t.line("  next step: %s", doubt.Advice(res))
	}

	p, s := res.Plan, res.Stats
	switch {
	case p.Backend == "" && p.Suite != "":
		t.line("checked as %s: %s, %v", p.Suite, FormatCount(p.Concurrency, "client", "clients"), p.Time)
	case p.Suite == "":
		t.line("the plan is not known; the history shows %s, %s, load %v",
			FormatCount(len(p.Nodes), "node", "nodes"), FormatCount(p.Concurrency, "client", "clients"), p.Time)
	default:
		t.line("suite %s on %s, seed %d, %s, %s, load %v, %s", p.Suite, describeBackend(p.Backend), p.Seed,
			FormatCount(len(p.Nodes), "node", "nodes"), FormatCount(p.Concurrency, "client", "clients"),
			p.Time, storeOptions(p))
	}

	if p.Mutant != "" {
		t.line("bug %s is seeded in the store", p.Mutant)
	}

	counts := outcomeCounts(s)
	t.line("operations: %d, %d ok, %d failed, %d indeterminate (%s acknowledged)",
		counts.Total(), s.OK, s.Fail, s.Info, counts.Percent())
}

// writeFinding prints the result of one checker. Of each kind of anomaly it explains the first
// example in full, and the others in one sentence.
func (t *textWriter) writeFinding(res harness.Result, f harness.Finding) {
	word := strings.TrimSuffix(classLabel(findingClass(res, f)), " failure") // "expected" fits the column
	t.line("%-8s %s: %s", strings.ToUpper(word), label.Finding(f), label.FindingSummary(f))
	numbers := numberCounterexamples(res)
	for _, g := range groupAnomalies(f) {
		heading := fmt.Sprintf("  %s (%s)", g.title(), g.kind)
		if g.count > len(g.examples) {
			heading += ", for example"
		}

		t.line("%s:", heading)
		for i, an := range g.examples {
			about := story.With("key ", an.Key)
			if an.Element != "" {
				about = strings.TrimPrefix(about+", value "+story.Value(an.Element), ", ")
			}

			t.line("  %d. %s", i+1, cmp.Or(about, an.Site, anomalykind.Singular(g.kind)))
			if i > 0 {
				t.line("     %s", label.Statement(*an))
				continue
			}

			for _, line := range evidence.Explain(*an) {
				t.line("     %s", line)
			}
			t.writeEvidence(res, an, numbers[an])
		}
	}
}

// writeEvidence prints the lines of the history that show an anomaly, and names its core.
func (t *textWriter) writeEvidence(res harness.Result, an *harness.Anomaly, core int) {
	for _, answer := range an.Answers {
		t.line("     %s", answer)
	}

	ops := strings.Trim(fmt.Sprint(an.Ops[:min(len(an.Ops), counterexampleLinesMax)]), "[]")
	if len(an.Ops) > counterexampleLinesMax {
		ops += fmt.Sprintf(" and %d more", len(an.Ops)-counterexampleLinesMax)
	}
	if hasLongCounterexample(*an) {
		t.line("     counterexample: %s of the history: %s", FormatCount(len(an.Ops), "line", "lines"), ops)
		return
	}
	if ops != "" {
		t.line("     evidence: operations %s", ops)
	}

	if core > 0 {
		file := ""
		if res.Dir != "" {
			file = ", " + filepath.Join(res.Dir, counterexampleFile(core))
		}
		t.line("     counterexample: %s of the history%s", FormatCount(len(an.Core), "line", "lines"), file)
	}
}

func (t *textWriter) writeFaults(faults []harness.FaultRecord) {
	if len(faults) == 0 {
		t.line("faults: none")
		return
	}

	t.line("faults:")
	for _, f := range faults {
		proof := "verified"
		if !f.Evidence.IsVerified() {
			proof = "NOT VERIFIED"
		}

		when := "never injected"
		if f.Evidence.Injected > 0 {
			when = fmt.Sprintf("%.2fs-%.2fs", f.Evidence.Began().Seconds(), f.Evidence.Healed.Seconds())
		}
		if f.Evidence.Injected > 0 && f.Evidence.Healed == 0 {
			when = fmt.Sprintf("%.2fs-(never healed)", f.Evidence.Began().Seconds())
		}

		line := fmt.Sprintf("  %-4s %-26s %-16s %-12s %d ops", f.Fault.ID, story.Fault(f.Fault), when, proof, f.Ops)
		if f.Evidence.Dropped > 0 {
			line += ", " + story.Count(int(f.Evidence.Dropped), "packet", "packets") + " dropped"
		}

		t.line("%s, %s", line, faultTarget(f.Fault))
		for _, p := range f.Evidence.Problems {
			t.line("       %s", p)
		}
	}
}

func (t *textWriter) writeEvents(events []harness.EventRecord) {
	if len(events) == 0 {
		return
	}
	sorted := slices.Clone(events)
	slices.SortStableFunc(sorted, func(a, b harness.EventRecord) int {
		return min(a.Count, 1) - min(b.Count, 1)
	})
	t.line("required events:")
	for _, e := range sorted {
		t.line("  %7d  %s", e.Count, e.Name)
	}
}
