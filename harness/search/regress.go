package search

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/engine"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/launch"
	"cartwheel/harness/report"
	"cartwheel/harness/runner"
	"cartwheel/harness/search/replay"
	"cartwheel/harness/search/repro"
	"cartwheel/harness/target"
	"cartwheel/harness/target/thirdparty"
	"cartwheel/harness/verdict/failure"
	"cartwheel/internal/plaintext"
)

// RegressionsFolder is the default folder of regression tests.
const RegressionsFolder = "cartwheel-regressions"

// To measure how often a failure recurs, Save replays the test until the failure has occurred
// saveRecurrencesWanted times. By default, Save stops after saveReplaysMax replays.
const saveRecurrencesWanted, saveReplaysMax = 3, 20

// saveShrinkBudget is the time for making a test smaller, before its failure rate is measured.
const saveShrinkBudget = 4 * time.Minute

// RegressionRunner saves and runs regression tests.
type RegressionRunner struct {
	replay.Options
	Count            int // runs of each test; 0: as many as the test's failure rate requires
	AtLeast          int // for Save, see [repro.Case]
	Known            failure.Known
	Progressf, Print func(format string, args ...any) // progress, and results
}

// A RegressionTest is a test and its file.
type RegressionTest struct {
	File string
	repro.Case
}

func (r RegressionRunner) replayCase(ctx context.Context, c repro.Case) (harness.Result, error) {
	res, err := replay.RunCase(ctx, c.Encode(), r.Options)
	if res.Dir != "" {
		r.Progressf("  %s in %v: %s", story.Count(len(c.Faults), "fault", "faults"), c.Test.Time, res.Word())
	}
	return res, err
}

// Save writes the regression test for an anomaly of a stored run into a folder. The verdict is
// unknown if the working tree does not show the failure.
func (r RegressionRunner) Save(ctx context.Context, run, anomaly, folder string) (harness.Verdict, error) {
	c, stored, err := r.caseFromStoredRun(run, anomaly)
	if err != nil {
		return "", engine.Invalidf("%w", err)
	}
	if err := os.MkdirAll(folder, 0o755); err != nil {
		return "", engine.Invalidf("%w", err)
	}
	defer resultsIndexRestorer(r.Results)()

	c.AtLeast = r.AtLeast
	needsThisTest := c.AtLeast > 1 || failure.IsDegradation(c.Failure) // sizes depend on the test
	if !c.IsIrreducible() && r.Count == 0 && !needsThisTest {
		r.Progressf("removing the workloads and faults that %s does not need", c.Failure)
		m := repro.Minimizer{Run: r.replayCase, Budget: saveShrinkBudget, Coarse: true, Note: r.Progressf}
		// After an error the case stays as it is, and the replays below report the problem.
		if best, err := m.Minimize(ctx, c, stored); err == nil {
			repro.RemoveRunFolder(best.Result)
			c = best.Case
		}
	}
	r.Progressf("replaying %s in the working tree, to measure how often it fails", c.Failure)
	found, err := repro.Runner(r.replayCase).Reproduce(ctx, c, saveRecurrencesWanted, cmp.Or(r.Count, saveReplaysMax))
	if err != nil && found.Case.Shown == 0 {
		return harness.Unknown, err
	}
	file, saveErr := writeCaseFile(folder, found.Case.WithChecksOf(found.Result))
	if saveErr != nil {
		return "", errors.Join(err, saveErr)
	}
	r.Print("saved %s: it %s", file, found)
	if found.Case.Shown == 0 {
		r.Print("UNKNOWN: the test may never fail. Save it from a checkout that has the bug, or " +
			"with a larger --count")
		return harness.Unknown, nil
	}
	r.Progressf("next: commit that file, fix the bug, and run:\n  %s regress %s",
		plaintext.ShellWord(cmp.Or(r.Program, "cartwheel")), plaintext.ShellWord(file))
	return harness.Valid, err
}

func (r RegressionRunner) caseFromStoredRun(dir, anomaly string) (c repro.Case, res harness.Result, err error) {
	res, err = runner.Stored(dir)
	if err != nil {
		return c, res, err
	}
	if launch.Simulated(res.Plan.Backend) || res.Plan.Repeat == "" {
		return c, res, errors.New("only a run of the command on real nodes can be saved; " +
			"other runs are repeated by their seed")
	}

	t, err := engine.LoadTest(dir)
	if err != nil {
		return c, res, err
	}
	if failure.IsDegradation(anomaly) {
		c, err = repro.DegradationCase(res, t, anomaly)
		return c.WithoutLocalPaths(), res, err
	}

	symptom, err := failure.ChooseSymptom(res, anomaly)
	if err != nil {
		return c, res, err
	}
	names := r.knownFailures(t).Names()
	if failure.Parse(anomaly).Symptom != "" { // a whole name, and not only a symptom
		names = []string{anomaly}
	}
	c, err = repro.CaseOf(res, t, symptom.String(), names...)
	return c.WithoutLocalPaths(), res, err
}

// knownFailures returns the known failures of a test's store. As in a hunt, they come from the
// store's target file and from the user's list. An error in the target file is ignored here,
// because the runs will report that error.
func (r RegressionRunner) knownFailures(t engine.Test) (all failure.Known) {
	if store, err := target.Named(t.Target); err == nil && store.Known != nil {
		settings := thirdparty.DefaultSettings(store.Settings)
		for _, setting := range t.Settings {
			name, value, _ := strings.Cut(setting, "=")
			settings[name] = value
		}
		all, _ = store.Known(settings)
	}
	all.Include(r.Known)
	return all
}

// writeCaseFile writes a case into a new file that is named after its failure.
func writeCaseFile(folder string, c repro.Case) (string, error) {
	base := filepath.Join(folder, failure.FileName(c.Failure))
	for n, file := 2, base+".json"; ; n++ {
		f, err := os.OpenFile(file, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
		if err == nil {
			_, err = f.Write(c.Encode())
			return file, errors.Join(err, f.Close())
		}
		if !errors.Is(err, fs.ErrExist) {
			return "", err
		}
		file = fmt.Sprintf("%s-%d.json", base, n)
	}
}

// ReadRegressions reads the tests in files and folders. A folder without a test is an error.
func ReadRegressions(paths []string) (tests []RegressionTest, err error) {
	for _, path := range paths {
		files, err := regressionFiles(path)
		if err != nil {
			return nil, engine.Invalidf("%w", err)
		}
		if len(files) == 0 {
			return nil, engine.Invalidf("%s has no regression test: --save writes one", path)
		}

		for _, file := range files {
			data, err := os.ReadFile(file)
			if err != nil {
				return nil, engine.Invalidf("%w", err)
			}
			c, err := repro.Decode(data)
			if err == nil {
				err = c.CheckCanFail()
			}
			if err != nil {
				return nil, fmt.Errorf("%s: %w", file, err)
			}
			tests = append(tests, RegressionTest{file, c})
		}
	}
	return tests, nil
}

// regressionFiles returns path itself if path is a file. For a folder, regressionFiles returns all
// JSON files below the folder, skipping hidden files and hidden folders.
func regressionFiles(path string) (files []string, err error) {
	if info, err := os.Stat(path); err != nil || !info.IsDir() {
		return []string{path}, err
	}
	err = fs.WalkDir(os.DirFS(path), ".", func(name string, e fs.DirEntry, err error) error {
		if err == nil && !e.IsDir() && !strings.Contains("/"+name, "/.") &&
			strings.EqualFold(filepath.Ext(name), ".json") {
			files = append(files, filepath.Join(path, name))
		}
		return err
	})
	return files, err
}

// Run runs the tests against the working tree. A test that cannot run does not stop the others.
func (r RegressionRunner) Run(ctx context.Context, tests []RegressionTest) (worst harness.Verdict, errs error) {
	defer resultsIndexRestorer(r.Results)()

	words := map[harness.Verdict]string{harness.Valid: "FIXED", harness.Invalid: "BACK"}
	worst = harness.Valid
	for _, t := range tests {
		runs := cmp.Or(r.Count, t.RequiredPasses())
		r.Progressf("%s: up to %s", t.File, story.Count(runs, "run", "runs"))
		if t.NeedsSpontaneousCrash() {
			r.Progressf("  its faults have no kill, so the test relies on a node that crashes by itself")
		}

		v, err := repro.Runner(r.replayCase).VerifyFixed(ctx, t.Case, runs, r.knownFailures(t.Test))
		if errors.Is(err, repro.ErrInconclusive) {
			v.Why = err.Error()
		} else if err != nil {
			errs = errors.Join(errs, fmt.Errorf("%s: %w", t.File, err))
		}

		worst = harness.Worst(worst, v.Verdict)
		r.Print("%s: %s: %s", cmp.Or(words[v.Verdict], "UNKNOWN"), t.Failure, v.Why)
		if v.Dir != "" {
			r.Print("  report: %s", filepath.Join(v.Dir, report.IndexFile))
		}

		for _, o := range v.Others {
			if o.Known {
				r.Print("  also seen: %s, known", o.Name)
			} else {
				r.Print("  also seen: %s, new: %s", o.Name, filepath.Join(o.Dir, report.IndexFile))
			}
		}
		if ctx.Err() != nil || errors.Is(err, runner.ErrNotCleanedUp) {
			return harness.Worst(worst, harness.Unknown), errs
		}
	}
	return worst, errs
}

// resultsIndexRestorer returns a function to call after runs have been added to the results folder
// and removed from it. That function rewrites the folder's list of runs. If the link "latest" leads
// to a removed run, the function restores the link's earlier target, or else removes the link.
func resultsIndexRestorer(results string) func() {
	before := runner.Latest(results)
	return func() {
		runner.RepairLatest(results, before)
		_ = report.WriteRunList(results) // there may have been no run
	}
}
