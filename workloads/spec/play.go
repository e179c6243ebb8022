package spec

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/gomega"

	"cartwheel/harness"
	"cartwheel/harness/report"
	"cartwheel/harness/suite"
	"cartwheel/workloads/spec/mark"
)

// Play runs a test and returns its result. The environment sets the seed, the cluster and the
// results folder. It also sets the length of the load, unless k asks for a longer one. A
// spec with the label [mark.Control] runs that load only if a short one shows no violation.
func Play(ctx ginkgo.SpecContext, lookup func(string) (string, bool), k suite.Config) harness.Result {
	ginkgo.GinkgoHelper()
	return Find(ctx, lookup, k)
}

// Find is [Play] for a control that must show anomalies of all these kinds.
func Find(ctx ginkgo.SpecContext, lookup func(string) (string, bool), k suite.Config, kinds ...string) harness.Result {
	ginkgo.GinkgoHelper()
	s, err := Read(lookup, ginkgo.GinkgoRandomSeed(), ginkgo.GinkgoLabelFilter())
	if err != nil {
		ginkgo.Fail("settings from the environment: " + err.Error())
	}

	s, warning := s.Settle(func(cluster string) error { return suite.Reach(ctx, cluster) })
	if suite.Simulated(s.Cluster) && k.Target != "" {
		ginkgo.Skip(k.Target + " needs Docker: it cannot run in simulation")
	}

	k.Cluster, k.Seed, k.Time, k.Results = s.Cluster, s.Seed, max(s.Time, k.Time), s.Results
	run := runEventPrinter{ginkgo.GinkgoWriter, k.Suite}
	for line := range strings.Lines(strings.TrimSpace(warning)) {
		run.eventf("%s", strings.TrimSpace(line))
	}
	if warning != "" {
		ginkgo.AddReportEntry("SIMULATED", "there is no Docker Engine")
	}

	run.eventf("%s", ginkgo.CurrentSpecReport().FullText())
	ginkgo.AddReportEntry("run", k.Suite, ginkgo.ReportEntryVisibilityNever)
	seeds := 1 // so that a plain "go test" always has the same result
	if ginkgo.GinkgoLabelFilter() != "" {
		seeds = seedsMax
	}

	runTest := func(k suite.Config) harness.Result {
		return runAndPrint(withKubernetes(ctx, lookup), k, run)
	}
	if isControl() {
		if res, ok := tryShortControl(k, run, runTest, kinds); ok {
			return res
		}
	}
	return runUntilConclusive(k, seeds, run, runTest, kinds...)
}

func isControl() bool { return slices.Contains(ginkgo.CurrentSpecReport().Labels(), mark.Control) }

// shortLoadDuration has room for one fault, which is enough for most controls.
const shortLoadDuration = 10 * time.Second

// tryShortControl runs a control with a short load, and reports whether that result is final. A
// load is not cut off instead, because lost writes show only in the final reads.
func tryShortControl(
	k suite.Config, run runEventPrinter, runTest func(suite.Config) harness.Result, kinds []string,
) (res harness.Result, ok bool) {
	full := k.Time
	if full <= shortLoadDuration {
		return res, false
	}
	k.Time = shortLoadDuration
	if res = runTest(k); isInconclusive(res, kinds) {
		run.eventf("the run is inconclusive; trying %v of load", full)
		return res, false
	}
	return res, true
}

// isInconclusive reports whether a run lacks only a required event or, as a control, its anomalies.
func isInconclusive(res harness.Result, kinds []string) bool {
	return res.Thin || lacksExpectedAnomalies(res, kinds)
}

// seedsMax limits the runs of a spec.
const seedsMax = 3

// runUntilConclusive tries the next seed while runs are inconclusive. Some events are a matter of
// chance, such as a put that is in flight when a partition begins. Any other result is final, and
// so is that of the last seed.
func runUntilConclusive(
	k suite.Config, seeds int, run runEventPrinter, runTest func(suite.Config) harness.Result, kinds ...string,
) harness.Result {
	res := runTest(k)
	for ; isInconclusive(res, kinds) && seeds > 1; seeds-- {
		k.Seed++
		run.eventf("the run is inconclusive; trying seed %d", k.Seed)
		res = runTest(k)
	}
	return res
}

// lacksExpectedAnomalies reports whether a control has shown no anomaly, only some of the kinds, or
// not its required events. It is false if the run has shown any other violation.
func lacksExpectedAnomalies(res harness.Result, kinds []string) bool {
	shown := 0
	for _, f := range res.Findings {
		if f.Verdict == harness.Valid {
			continue
		}
		before := shown
		for _, kind := range kinds {
			shown += min(f.Counts[kind], 1)
		}
		if shown == before { // something else is wrong
			return false
		}
	}
	return res.Plan.Control && res.Verdict != harness.Unknown && (shown < max(len(kinds), 1) || len(res.Missing) > 0)
}

// runAndPrint runs a test and prints its progress and result.
func runAndPrint(ctx context.Context, k suite.Config, run runEventPrinter) harness.Result {
	ginkgo.GinkgoHelper()
	ginkgo.AddReportEntry("seed", k.Seed)
	ginkgo.AddReportEntry("repeat", k.Command())
	res, err := suite.Run(ctx, k, suite.Hooks{
		Note: func(text string) { run.eventf("%s", text) },
		Planned: func(p harness.Plan, _ string) {
			run.eventf("%v of load on %s, seed %d, faults planned: %d", p.Time, p.World, p.Seed, len(p.Schedule))
			failOnPrintError(report.Plan(ginkgo.GinkgoWriter, p))
		},
		Progress: run.progressPrinter(),
	})

	ginkgo.AddReportEntry("verdict", res.Word(), ginkgo.ReportEntryVisibilityNever)
	if k.Control || res.Plan.Control { // a run that could not start has no plan
		ginkgo.AddReportEntry("control", "", ginkgo.ReportEntryVisibilityNever)
	}
	if res.Plan.ThirdParty() {
		ginkgo.AddReportEntry("store", thirdPartyCells(res.Plan, k.Settings), ginkgo.ReportEntryVisibilityNever)
	}

	if res.Dir != "" {
		if at, err := filepath.Abs(res.Dir); err == nil {
			res.Dir = at
		}
		ginkgo.AddReportEntry("report", filepath.Join(res.Dir, report.IndexFile))
	}

	if len(res.Plan.Nodes) > 0 { // otherwise the run never started
		run.eventf("%s: %s", strings.ToUpper(res.Word()), firstVerdictReason(res, isControl()))
		if res.Dir != "" {
			run.eventf("report: %s", filepath.Join(res.Dir, report.IndexFile))
		}
		failOnPrintError(report.Text(ginkgo.GinkgoWriter, res))
	}
	if err != nil { // the message alone: Gomega would print the structure of the error
		ginkgo.Fail("the harness failed, so the run has no verdict: " + err.Error())
	}
	return res
}

// firstVerdictReason returns the first reason for a verdict. If weak is set, an expected violation
// is attributed to the weak setting instead of the store.
func firstVerdictReason(res harness.Result, weak bool) string {
	if len(res.Reasons) == 0 {
		return ""
	}
	if _, what, ok := strings.Cut(res.Reasons[0], " violated "); ok && weak {
		return "the checker detected that this weak setting violates " + what
	}
	return res.Reasons[0]
}

// thirdPartyCells returns the table cells for a third-party store: version, settings, faults and
// model.
func thirdPartyCells(p harness.Plan, settings string) string {
	return strings.Join([]string{
		strings.TrimSpace(p.Target + " " + p.Terms.Version), cmp.Or(settings, "-"), p.Nemesis,
		string(p.Terms.Promise),
	}, cellSeparator)
}

// Suite returns a name for a run that is also a valid folder name.
func Suite(workload, nemesis string) string {
	if nemesis == "all" {
		return workload + "-chaos"
	}
	return workload + "-" + strings.NewReplacer(",", "-", "=", "-").Replace(nemesis)
}

// cellSeparator separates the cells of a row.
const cellSeparator = " " + mark.Row + " "

// Expects names the kind of anomaly that a control must find, for the table.
func Expects(kind string) {
	ginkgo.AddReportEntry("expects", kind, ginkgo.ReportEntryVisibilityNever)
}

// Tell prints a table of the runs of a suite, and below it why specs failed. Use it in
// ReportAfterSuite.
func Tell(r ginkgo.Report) { fmt.Print(formatRuns(r)) }

func formatRuns(r ginkgo.Report) string {
	var rows, failures strings.Builder
	head := mark.Head
	for _, s := range r.SpecReports {
		entries := make(map[string]string)
		for _, e := range s.ReportEntries {
			entries[e.Name] = e.StringRepresentation()
		}

		actual := entries["verdict"]
		if s.Failed() {
			actual = strings.TrimSpace("FAILED " + actual)
			fmt.Fprintf(&failures, "%s\n%s FAILED: %s\n", mark.Failed, mark.Failed, s.FullText())
			why, _, _ := strings.Cut(s.FailureMessage(), "\nExpected\n    <harness.Verdict>")
			for line := range strings.Lines(strings.TrimSpace(why)) {
				fmt.Fprintf(&failures, "%s   %s\n", mark.Failed, strings.TrimRight(line, "\n"))
			}
		}
		if actual == "" {
			continue
		}

		expected := "valid"
		if _, control := entries["control"]; control {
			expected = cmp.Or(entries["expects"], "failure")
		}

		run := cmp.Or(entries["run"], s.LeafNodeText)
		if store := entries["store"]; store != "" {
			head, run = mark.HeadOfStores, run+cellSeparator+store
		}

		fmt.Fprintln(&rows, mark.Row, strings.Join([]string{
			run, expected, actual, cmp.Or(entries["report"], "-"),
		}, cellSeparator), mark.Row)
	}

	if rows.Len() == 0 {
		return ""
	}
	return "\n" + head + "\n" + rows.String() + failures.String()
}

// failOnPrintError fails the spec if err is not nil.
func failOnPrintError(err error) {
	ginkgo.GinkgoHelper()
	gomega.Expect(err).NotTo(gomega.HaveOccurred())
}

// Where returns the verdict, its reasons and the path of the report, for the message of an
// assertion.
func Where(res harness.Result) string {
	see := ""
	if res.Dir != "" {
		see = "see " + filepath.Join(res.Dir, report.IndexFile) + "\n"
	}
	return fmt.Sprintf("%s: %s\n%srepeat: %s", res.Verdict, strings.Join(res.Reasons, "\n"), see, res.Plan.Repeat)
}
