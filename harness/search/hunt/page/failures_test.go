package page

import (
	"errors"
	"fmt"
	"html"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/dev/noisetest"
	"cartwheel/harness/report"
	"cartwheel/harness/search/hunt/result"
	"cartwheel/harness/verdict/failure"
)

// runUnder returns a mixed run with one kind of fault, or none. Each anomaly is "WORKLOAD KIND KEY".
func runUnder(kind string, anomalies ...string) harness.Result {
	res := harness.Result{Plan: harness.Plan{Workload: "cart+delete+register+set+unique"}}
	if kind != "" {
		res.Faults = []harness.FaultRecord{{
			Fault:    harness.Fault{ID: "f1", Kind: kind},
			Evidence: harness.Evidence{Injected: 1, Healed: 2, Probes: []harness.Probe{{}}},
		}}
	}

	for name := range strings.SplitSeq(res.Plan.Workload, "+") {
		f := harness.Finding{Checker: name + " check", Workload: name, Verdict: harness.Valid}
		res.Findings = append(res.Findings, f)
	}
	res.Findings = append(res.Findings, harness.Finding{Checker: "crashes", Verdict: harness.Valid})

	for _, text := range anomalies {
		words := strings.Fields(text)
		res.Findings = append(res.Findings, harness.Finding{
			Checker: words[0] + " check", Workload: words[0], Verdict: harness.Invalid,
			Anomalies: []harness.Anomaly{{Kind: words[1], Key: words[2], Story: []string{"It <broke>."}}},
		})
	}
	return res
}

func runsWithOldBugs() []harness.Result {
	return []harness.Result{
		runUnder(""),
		runUnder("kill", "set slow-request a", "register stale-read b", "register lost-write b", "delete lost-write c"),
		runUnder("partition", "cart duplicate-sibling d", "register lost-write e"),
	}
}

// huntOf returns the result of runs that each have another kind of fault. With a baseline, all
// failures are in the baseline.
func huntOf(baseline string, runs ...harness.Result) result.Result {
	r := result.Result{Verdict: harness.Invalid, Folder: "out", Took: 10 * time.Minute}
	r.Plan = result.Plan{Target: "db", Offered: []string{"workload ttl", "fault power"}}
	if baseline != "" {
		r.Verdict, r.Plan.Baseline = harness.Valid, result.Baseline{Name: "commit " + baseline, Commit: baseline}
	}

	triage := failure.Triage{AlwaysNameWorkload: baseline != ""}
	for i, res := range runs {
		failures := triage.Classify(failure.InstancesInRun(res, nil))
		r.Tally.AddGrid(res, failures)
		r.Tally.Seeds++
		r.Tally.Failures += min(1, len(failures))
		for _, f := range failures {
			g := result.GroupOf(f, result.Example{Seed: uint64(i), Run: fmt.Sprint("runs/", i)})
			g.Count, g.Comparison.Answer = 1, result.InBaseline
			r.Groups = append(r.Groups, g)
		}
	}
	return r
}

// huntReports returns the page, the text, the Markdown summary and the JUnit file.
func huntReports(t *testing.T, r result.Result) []string {
	t.Helper()
	var summary, xml strings.Builder
	page, err := report.RenderPage(templateFile, PageFile, huntPage{r})
	if err := errors.Join(err, WriteMarkdown(&summary, r), WriteJUnit(&xml, r)); err != nil {
		t.Fatal(err)
	}
	return []string{string(page), Text(r), summary.String(), xml.String()}
}

func expectInOrder(t *testing.T, r result.Result, wants ...string) {
	t.Helper()
	for _, report := range huntReports(t, r) {
		expectInReport(t, report, wants...)
	}
}

// expectOnPage is for the details that the terminal and the summary leave out.
func expectOnPage(t *testing.T, r result.Result, wants ...string) {
	t.Helper()
	expectInReport(t, huntReports(t, r)[0], wants...)
}

func expectInReport(t *testing.T, report string, wants ...string) {
	t.Helper()
	rest, found := html.UnescapeString(report), false
	for _, want := range wants {
		if _, rest, found = strings.Cut(rest, want); !found {
			t.Fatalf("%q is missing or out of order in\n%s", want, report)
		}
	}
}

func expectNowhere(t *testing.T, r result.Result, texts ...string) {
	t.Helper()
	for _, report := range huntReports(t, r) {
		for _, text := range texts {
			if strings.Contains(report, text) {
				t.Fatalf("want no %q, got\n%s", text, report)
			}
		}
	}
}

func TestHuntBeginsWithItsAnswerAndLostData(t *testing.T) {
	r := huntOf("", runsWithOldBugs()...)
	expectInOrder(t, r, "lost-write under kill and 2 other failures are new",
		"lost-write under kill", "lost-write under partition", "stale-read under kill",
		"duplicate-sibling under", "slow-request under", "no faults", "whole cluster")
	expectInOrder(t, r, "likely cause, since 1 run without faults passed")
	expectOnPage(t, r, "stale-read under kill", "probably a consequence")

	const want = `workload       no faults  kill  partition  power
cart           ok         ok    NEW        -
delete         ok         NEW   ok         -
register       ok         NEW   NEW        -
set            ok         NEW   ok         -
ttl            -          -     -          -
unique         ok         ok    ok         -
whole cluster  ok         ok    ok         -
`

	if got := Text(r); !strings.Contains(got, want) {
		t.Errorf("got\n%s\nwant it to contain %q", got, want)
	}
	expectInOrder(t, huntOf("", runsWithOldBugs()[1]), "may also occur without faults")
}

func TestGridKeepsNamesAsText(t *testing.T) {
	reports := huntReports(t, huntOf("", runUnder("a|<script>", "set phantom k")))
	if strings.Contains(reports[0], "<script>") || strings.Contains(reports[0], "<broke>") ||
		!strings.Contains(reports[2], `| no faults | a\|&lt;script> | power |`) {
		t.Errorf("want escaped names, got %s\n%s", reports[0], reports[2])
	}
}

func TestPrintedListAcceptsOnlyWhatWasSeen(t *testing.T) {
	runs := append(runsWithOldBugs(), runUnder("disk", "unique lost-write k"))
	runs[3].Findings[len(runs[3].Findings)-1].Checker = "earlier"
	file := filepath.Join(t.TempDir(), "known.yaml")
	unwritten := os.WriteFile(file, []byte(huntPage{huntOf("", runs...)}.AcceptAllEntries()), 0o644)
	known, err := failure.ReadKnown(file)
	if err := errors.Join(unwritten, err); err != nil {
		t.Fatal(err)
	}

	triage := failure.Triage{Known: known, AlwaysNameWorkload: true}
	for _, res := range append(runs, runUnder("power", "register lost-write k"),
		runUnder("kill", "unique lost-write k"), runUnder("disk", "set lost-write k")) {
		triage.Classify(failure.InstancesInRun(res, nil))
	}

	want := []string{
		"lost-write under power in register", "lost-write under kill in unique", "lost-write under disk in set",
	}
	if !slices.Equal(triage.New, want) || len(known.Names()) != 7 {
		t.Errorf("%q are new with the list %q", triage.New, known.Names())
	}
}

func TestGreenHuntHidesNothing(t *testing.T) {
	r := huntOf("abc", runsWithOldBugs()...)
	r.Groups = append(r.Groups, result.Group{Name: "crash in f"})
	r.Plan.Earlier = map[string]result.Seen{}
	for _, g := range r.Groups[1:] {
		r.Plan.Earlier[g.Name] = result.Seen{Last: "2026-01-02"}
	}
	expectInOrder(t, r, "NO REGRESSION", "4 failures (1 undecided, 3 already in the baseline); 1 was found",
		"not tried: fault power", "crash in f",
		"slow-request under kill in set", "found for the first time", "lost-write under kill in register")
	expectOnPage(t, r, "crash in f", "Carried over from an earlier hunt")
	expectNowhere(t, r, "VALID", "<failure", "<error", "git bisect", "To accept", "out/index.html", ".//")
}

func TestRegressionComesFirstWithItsCommands(t *testing.T) {
	const name, test = "stale-read under kill in register", "out/bisect/stale-read-under-kill-in-register"
	r := huntOf("abc", runsWithOldBugs()...)
	r.Verdict, r.Tally.Extra = harness.Invalid, 4
	r.Groups[3].Comparison = result.Comparison{Answer: result.Regression, Evidence: "it recurred"}
	expectInOrder(t, r, "REGRESSION", name+" is new or far more frequent since commit abc", "It recurred.",
		"lost-write under kill in register")
	expectInOrder(t, r, "regress --anomaly '"+name+"' --save out/runs/1 "+test, "git bisect start HEAD abc",
		"git bisect run cartwheel regress --bisect "+test)
	expectOnPage(t, r, "1 of 7 runs", "export --issue", `- failure: "`+name)
	r.Plan.Baseline.Rebuild = "make"
	expectInOrder(t, r, "git bisect run sh -c 'make || exit 125; cartwheel regress --bisect "+test,
		"git bisect reset && make")
	r.Groups = r.Groups[3:4]
	r.Groups[0].Checker = ""
	expectNowhere(t, r, "regress --", "export --")
}

func TestSuspicionWithReplaysComesBeforeAMoreSevereOneWithout(t *testing.T) {
	r := huntOf("abc", runsWithOldBugs()...)
	r.Verdict, r.Groups = harness.Unknown, []result.Group{r.Groups[3], r.Groups[1]}
	r.Groups[0].Comparison = result.Comparison{Answer: result.Suspected, Evidence: "it recurred", HasRecurred: true}
	r.Groups[1].Comparison = result.Comparison{Answer: result.Suspected, Evidence: "no replay has checked it yet"}

	expectInOrder(t, r, "UNKNOWN", "stale-read under kill in register may be a regression",
		"lost-write under kill in register")
}

func TestKnownFailureThatHasGrownGetsAWarning(t *testing.T) {
	const name = "lost-write under power in unique"
	r := huntOf("", runUnder("power", "unique lost-write k"))
	r.Plan.Earlier = map[string]result.Seen{r.Groups[0].Name: {Size: 3}}
	r.Verdict, r.Plan.Known = harness.Valid, map[string]string{name: "rare"}
	r.Groups[0].Name, r.Groups[0].Size = name, 941
	expectInOrder(t, r, "NO NEW FAILURE", "941 violations, but earlier hunts saw at most 3", "whole cluster")
	r.Groups[0].Size = 29
	expectNowhere(t, r, "at most 3", "not seen")

	// The large run may belong to another name of the entry, which was as large before.
	r.Groups[0].Size, r.Plan.KnownAliases = 941, map[string]string{"stale-read under power in unique": name}
	r.Plan.Earlier["stale-read under power"] = result.Seen{Size: 800}
	expectNowhere(t, r, "saw at most", "not seen")
}

func TestFeatureThatFailedIsNotCalledUnchecked(t *testing.T) {
	r := huntOf("", runsWithOldBugs()...)
	r.Tally.Tried = map[string]result.Row{"workload scan": {Runs: 1, Invalid: 1}}
	r.Tally.Claims = []result.ClaimRow{
		{Name: "listings", Unexercised: 2, Why: "only --workload scan lists keys"},
		{Name: "merging", Unexercised: 2, Why: "only --workload fields writes rows"},
	}
	expectNowhere(t, r, "listings")
	expectInOrder(t, r, "slow-request under kill", "not checked in any run: merging")
}

func TestVerdictOfAnUnknownHuntHasOnlyTheFirstReason(t *testing.T) {
	r := huntOf("")
	r.Verdict = harness.Unknown
	r.Groups = []result.Group{{End: "unknown", Problem: "the load ended; no key was read"}}
	expectInOrder(t, r, "could not be checked: the load ended")
	expectNowhere(t, r, "could not be checked: the load ended;")
}

func TestUnknownHuntGivesItsCauseAndANextStep(t *testing.T) {
	for _, c := range []struct {
		cause, next string
		change      func(*result.Result)
	}{
		{"no run completed", "larger --budget", func(*result.Result) {}},
		{"did not finish", "resumes", func(r *result.Result) { r.Plan.Parts = 1 }},
		{`check the claim "W = 2"`, "fix what the line", func(r *result.Result) {
			r.Tally.Claims = []result.ClaimRow{{Name: "W = 2", Missed: 1, Why: "no copy was read"}}
		}},
		{"does not build", "give --baseline", func(r *result.Result) {
			r.BaselineProblem = "the baseline does not build"
		}},
		{"baseline.json is left out", "fix that problem", func(r *result.Result) {
			r.Problems = []string{"baseline.json is left out"}
		}},
		{"not tested", "choose other faults", func(r *result.Result) {
			r.Problems, r.NoFaultVerified = []string{"not tested"}, true
		}},
		{"n1 did not start", "logs: out/runs/0/index.html", func(r *result.Result) {
			r.Groups = []result.Group{{
				End: "unknown", Problem: "UNKNOWN: n1 did not start",
				First: result.Example{Run: "runs/0"},
			}}
		}},
	} {
		r := huntOf("abc")
		r.Verdict = harness.Unknown
		c.change(&r)
		expectInOrder(t, r, "UNKNOWN", c.cause, c.next)
		noisetest.ExpectSame(t, r, func(r result.Result) string { return huntPage{r}.Next() })
	}
}

func TestOtherBlameMakesFailureNeitherNewNorFixed(t *testing.T) {
	r := huntOf("abc", runsWithOldBugs()...)
	r.Plan.Earlier = map[string]result.Seen{}
	for _, g := range r.Groups {
		r.Plan.Earlier[g.What+" under clock in ttl"] = result.Seen{Last: "2026-01-02"}
	}

	expectNowhere(t, r, "for the first time", "not seen since")
}

func TestReportSaysWhichCommitIsLastGood(t *testing.T) {
	r := huntOf("abc", runsWithOldBugs()...)
	r.Plan.LastGood = &result.LastGood{Head: "1234567890", Lost: "fedcba9876"}
	expectInOrder(t, r, "fedcba9 no longer exists", "last-good is now commit 1234567")

	r.Groups[0].Comparison = result.Comparison{Answer: result.Undecided, KeepsLastGood: true}
	expectInOrder(t, r, "last-good stays at commit abc, because slow-request under kill in set is undecided")
}

func TestRunWithoutFaultsDoesNotNameCause(t *testing.T) {
	r := huntOf("", runsWithOldBugs()...)
	for i := range r.Groups {
		r.Groups[i].MayHaveOtherCause = true
	}

	expectNowhere(t, r, "is the likely cause")
}

// noisyHunt returns a hunt in which one regression has two symptoms, and shows under two kinds of fault
// in five workloads. Twenty other failures are old or undecided.
func noisyHunt() result.Result {
	var killed, powered []string
	for workload := range strings.SplitSeq("cart delete register set unique", " ") {
		killed = append(killed, workload+" lost-write a"+workload, workload+" forgotten-write b"+workload)
		powered = append(powered, workload+" lost-write c")
	}

	var old []string
	for i := range 20 {
		old = append(old, fmt.Sprintf("cart old-anomaly-%d k%d", i, i))
	}

	r := huntOf("abc", runUnder(""), runUnder("kill", killed...), runUnder("power", powered...),
		runUnder("pause", old...))
	r.Verdict, r.Tally.Extra, r.Tally.Valid = harness.Invalid, 13, 1
	for i := range 9 {
		r.Tally.Limits = append(r.Tally.Limits, fmt.Sprint("limit ", i))
	}

	const proven = "forgotten-write under kill in unique"
	for i, g := range r.Groups {
		c := &r.Groups[i].Comparison
		switch {
		case g.Name == proven:
			*c = result.Comparison{Answer: result.Regression}
		case g.Name == "lost-write under kill in unique":
			*c = result.Comparison{Answer: result.Regression, Harm: "1110 of 2422 writes were lost", SameAs: proven}
		case !strings.HasPrefix(g.Name, "old"):
			*c = result.Comparison{Answer: result.Undecided, SameAs: proven}
		case i%2 == 0:
			*c = result.Comparison{Answer: result.Undecided, Evidence: "no replay has checked it yet"}
		}
	}
	return r
}

func TestRegressionBeginsWithItsHarmOnBothBuilds(t *testing.T) {
	r := noisyHunt()
	expectInOrder(t, r, "REGRESSION",
		"1110 of 2422 writes were lost, against none with commit abc (lost-write under kill in unique)",
		"17 runs in 10m0s: 4 of the search (1 valid, 3 failed), and 13 control runs or replays")
	expectNowhere(t, r, "other failure is new", "other failures are new")

	for i := range r.Groups {
		r.Groups[i].Comparison.BaselineSize = 6
	}
	expectInOrder(t, r, "1110 of 2422 writes were lost, against at most 6 with commit abc")
}

func TestNewFailureBeginsWithItsHarm(t *testing.T) {
	res := harness.Result{Findings: []harness.Finding{{
		Checker: "lasting", Verdict: harness.Invalid, Summary: "11 of 24 keys were lost",
		Counts: map[string]int{"lost-write": 11}, Anomalies: []harness.Anomaly{{Kind: "lost-write"}},
	}}}

	expectInOrder(t, huntOf("", res), "INVALID", "11 of 24 keys were lost (lost-write without faults)")
}

func TestResultWithManyFailuresStaysShort(t *testing.T) {
	r := noisyHunt()
	if urgent := (huntPage{r}).UrgentFailures(); len(urgent) != 1 || len(urgent[0].Related) != 14 {
		t.Errorf("got %d cards, want one with all 15 names of the bug", len(urgent))
	}

	reports := huntReports(t, r)
	unfolded, _, _ := strings.Cut(reports[2], "<details>")
	for _, text := range []string{reports[1], unfolded} {
		if lines := strings.Count(text, "\n") + 1; lines > 45 {
			t.Errorf("got %d lines, want at most 45:\n%s", lines, text)
		}
		expectInReport(t, text, "15 further failures are on the page", "further remarks are on the page")
	}
	expectOnPage(t, r, "old-anomaly-19")
	expectOnPage(t, r, "limit 8")
}

func TestGridSaysNewOnlyWhereReplaysProvedIt(t *testing.T) {
	expectInReport(t, Text(noisyHunt()),
		"workload       no faults  kill  pause  power",
		"cart           ok         NEW?  fail   NEW?",
		"unique         ok         NEW   ok     NEW?")
}

func TestShortFaultsAreCountedApart(t *testing.T) {
	res := runUnder("pause")
	long := res.Faults[0]
	long.Fault.Stop, long.Evidence.Healed = time.Second/2, 3*time.Second // as planned, and as it was
	res.Faults = append(res.Faults, res.Faults[0], long)

	r, f := huntOf("", res), result.SummarizeRealRun(res)
	r.Tally.Faults, r.Tally.ShortFaults = f.Faults, f.ShortFaults
	expectInOrder(t, r, "3 verified faults (1 long, 2 shorter than 1s)")
}

func TestFailureIsNotAlsoSeenAsItself(t *testing.T) {
	f := namedFailure{Name: "lost-write under power in unique", Related: []namedFailure{
		{Name: "lost-write under power"}, {Name: "lost-write under power in set"}, {Name: "lost-write under kill"},
	}}

	const want = "lost-write under power in set; lost-write under kill"
	if got := f.relatedNames(); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
