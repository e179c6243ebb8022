package spec

import (
	"cmp"
	"context"
	"errors"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/onsi/ginkgo/v2"

	"cartwheel/harness"
	"cartwheel/harness/checker/script"
	"cartwheel/harness/cluster/docker"
	"cartwheel/harness/engine"
	"cartwheel/harness/launch"
	"cartwheel/harness/report"
	"cartwheel/harness/scenario"
	"cartwheel/harness/suite"
	"cartwheel/workloads/spec/mark"
)

// Run runs a test and returns its result. The environment sets the seed, the cluster and the
// results folder. It also sets the length of the load, unless k asks for a longer one. A
// spec with the label [mark.Control] runs that load only if a short one shows no violation.
func Run(ctx ginkgo.SpecContext, lookup func(string) (string, bool), k suite.Config) harness.Result {
	ginkgo.GinkgoHelper()
	return RunControl(ctx, lookup, k)
}

// RunControl is [Run] for a control that must show anomalies of all these kinds.
func RunControl(
	ctx ginkgo.SpecContext, lookup func(string) (string, bool), k suite.Config, kinds ...string,
) harness.Result {
	ginkgo.GinkgoHelper()
	k, env, run := prepare(ctx, lookup, Current(lookup), k)
	j, err := suite.JobOf(k)
	if err != nil {
		ginkgo.Fail(err.Error())
	}
	j.Repeat, j.Title, j.Expected = env.Repeat, env.Title, kinds
	j.Kubernetes = kubernetesFromEnv(lookup)

	seeds := 1 // so that a plain "go test" always has the same result
	if ginkgo.GinkgoLabelFilter() != "" {
		seeds = seedsMax
	}

	runTest := func(j launch.Job) harness.Result { return runAndPrint(ctx, j, run) }
	if isControl() {
		if res, ok := tryShortControl(j, run, runTest, kinds); ok {
			return res
		}
	}
	return runUntilConclusive(j, seeds, run, runTest, kinds...)
}

// Current returns the settings of the running spec, and fails the spec if they are invalid.
func Current(lookup func(string) (string, bool)) Settings {
	ginkgo.GinkgoHelper()
	s, err := Read(lookup, ginkgo.GinkgoRandomSeed(), ginkgo.GinkgoLabelFilter())
	failOnInvalidSettings(err)
	return s
}

func failOnInvalidSettings(err error) {
	ginkgo.GinkgoHelper()
	if err != nil {
		ginkgo.Fail("settings from the environment: " + err.Error())
	}
}

// Needs skips the spec unless it has what it needs. The summary says what that is.
func Needs(what string, has bool) {
	ginkgo.GinkgoHelper()
	if !has {
		addHiddenEntry("needs", what)
		ginkgo.Skip("the spec needs " + what)
	}
}

// The load of a spec with the label [mark.Short] on real nodes.
const (
	shortSpecLoad = 14 * time.Second
	shortSpecRate = 50
)

// prepare applies the settings to a test, or skips the spec if they do not suit it.
func prepare(
	ctx context.Context, lookup func(string) (string, bool), s Settings, k suite.Config,
) (suite.Config, launch.Env, runEventPrinter) {
	ginkgo.GinkgoHelper()
	s, warning := s.WithAvailableCluster(func() error { return docker.Reachable(ctx) })
	simulated := launch.Simulated(s.Cluster)
	Needs("CLUSTER=docker", !simulated || isReferenceStore(k))
	k, needs := CurrentQuorums(lookup).applyTo(k)
	Needs(needs, needs == "")

	if !simulated && hasLabel(mark.Short) {
		k.Rate = cmp.Or(k.Rate, shortSpecRate)
		if given, _ := lookup("TIME"); given == "" {
			s.Time = shortSpecLoad
		}
	}
	if s.Cluster == "docker" && isReferenceStore(k) && k.Image+k.Overlay == "" {
		k.Image, _ = lookup(mark.StoreImage)
	}

	if s.Cluster != "sim" || !launch.Simulated(k.Cluster) { // a spec may choose the kind of simulation
		k.Cluster = s.Cluster
	}
	if k.Seed = s.seedFor(k.Suite); !hasFlag(k, "episode") { // an episode has its own length
		k.Time = max(s.Time, k.Time)
	}
	k.Results = cmp.Or(k.Results, s.Results)

	run := runEventPrinter{ginkgo.GinkgoWriter, k.Suite}
	if simulated {
		run.run = mark.SimulatedPrefix + k.Suite
	}
	for line := range strings.Lines(strings.TrimSpace(warning)) {
		run.eventf("%s", strings.TrimSpace(line))
	}
	if warning != "" {
		ginkgo.AddReportEntry("SIMULATED", "there is no Docker Engine")
	}

	title := strings.Replace(ginkgo.CurrentSpecReport().FullText(), k.Suite+": ", "", 1)
	run.eventf("%s", title)
	addHiddenEntry("run", run.run)
	return k, launch.Env{Repeat: repeatCommand(lookup, s, k.Suite), Title: title}, run
}

func hasLabel(label string) bool { return slices.Contains(ginkgo.CurrentSpecReport().Labels(), label) }

func isControl() bool { return hasLabel(mark.Control) }

// shortLoadDuration has room for one fault, which is enough for most controls.
const shortLoadDuration = 10 * time.Second

// tryShortControl runs a control with a short load, and reports whether that result is final. A
// load is not cut off instead, because lost writes show only in the final reads.
func tryShortControl(
	j launch.Job, run runEventPrinter, runTest func(launch.Job) harness.Result, kinds []string,
) (res harness.Result, ok bool) {
	full := j.Time
	if full <= shortLoadDuration {
		return res, false
	}
	j.Time = shortLoadDuration
	if res = runTest(j); isInconclusive(res, kinds) {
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
	j launch.Job, seeds int, run runEventPrinter, runTest func(launch.Job) harness.Result, kinds ...string,
) harness.Result {
	res := runTest(j)
	for ; isInconclusive(res, kinds) && seeds > 1; seeds-- {
		j.Seed++
		run.eventf("the run is inconclusive; trying seed %d", j.Seed)
		res = runTest(j)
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
func runAndPrint(ctx context.Context, j launch.Job, run runEventPrinter) harness.Result {
	ginkgo.GinkgoHelper()
	ginkgo.AddReportEntry("seed", j.Seed)
	ginkgo.AddReportEntry("repeat", j.Repeat)
	j.Note = func(text string) { run.eventf("%s", text) }
	j.Progress = run.progressPrinter()
	execute := scenario.Run
	if j.Script == nil {
		execute = launch.Run
		j.Planned = func(p harness.Plan, _ string) {
			run.eventf("%v of load on %s, seed %d, faults planned: %d", p.Time, p.Backend, p.Seed, len(p.Schedule))
			failOnPrintError(report.WritePlan(ginkgo.GinkgoWriter, p))
		}
	}

	res, err := execute(ctx, j)
	addHiddenEntry("cause", causeOf(res))
	addHiddenEntry("verdict", res.Word())
	if j.Control || res.Plan.Control { // a run that could not start has no plan
		addHiddenEntry("control", "")
	}
	if res.Plan.ThirdParty() {
		addHiddenEntry("store", thirdPartyCells(res.Plan, strings.Join(j.Settings, ",")))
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
		failOnPrintError(report.WriteText(ginkgo.GinkgoWriter, res))
	}
	if err != nil { // the message alone: Gomega would print the structure of the error
		addHiddenEntry("cause", strconv.Quote(err.Error()))
		why := err.Error()
		if ctx.Err() != nil {
			why = "the run was stopped, so it has no verdict: " + why
		} else if !errors.Is(err, script.ErrMistake) && !errors.Is(err, engine.ErrInvalid) {
			why = "the harness failed, so the run has no verdict: " + why
		}
		failWithVerdict(res, why+"\nrepeat: "+j.Repeat)
	}
	return res
}

// firstVerdictReason returns the first reason for a verdict. If weak is set, an expected violation
// is attributed to the weak setting instead of the store.
func firstVerdictReason(res harness.Result, weak bool) string {
	if res.Verdict == harness.Invalid && len(res.Plan.Expected) > 0 && !res.Found() {
		res, weak = withoutKinds(res, res.Plan.Expected), false
	}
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
		string(p.Terms.Model),
	}, cellSeparator)
}

// RunName returns a name for a run that is also a valid folder name.
func RunName(workload, nemesis string) string {
	if nemesis == "all" {
		return workload + "-chaos"
	}
	return workload + "-" + strings.NewReplacer(",", "-", "=", "-").Replace(nemesis)
}

// failOnPrintError fails the spec if err is not nil.
func failOnPrintError(err error) {
	ginkgo.GinkgoHelper()
	if err != nil {
		ginkgo.Fail("print the progress of the run: " + err.Error())
	}
}
