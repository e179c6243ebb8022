package export

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"go/build"
	"io"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/script"
	"cartwheel/harness/engine"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/history/calls"
	"cartwheel/harness/launch"
	"cartwheel/harness/runner"
	"cartwheel/harness/scenario"
	"cartwheel/harness/suite"
	"cartwheel/harness/verdict/failure"
	"cartwheel/internal/plaintext"
)

// Options say which failure [Write] exports.
type Options struct {
	Run     string // the folder of an invalid run
	Anomaly string // its kind; default: the first
	// No trial run begins after this time. With 0, the scenario is written without a trial.
	Budget    time.Duration
	Program   string // how the command is called
	Progressf func(format string, args ...any)
}

// trialsWanted is how often in a row a scenario must fail to count as reliable.
const trialsWanted = 3

// A candidate is the scenario for one example of the anomaly, with the results of its trial runs.
type candidate struct {
	draft
	config       suite.Config
	failed, runs int
	failedStep   string // of the last trial that had one and no violation, see [trial]
}

// A trial is one run of a candidate.
type trial struct {
	harness.Result
	failedStep string // names the step that the store has not carried out, and says why; optional
}

// Write writes the test for a failure, after trying it on the store in the working directory. The
// verdict is unknown unless the test has failed reliably.
func Write(ctx context.Context, w io.Writer, o Options) (harness.Verdict, error) {
	res, err := runner.Stored(o.Run)
	if err != nil {
		return "", err
	}
	all, err := o.candidates(ctx, res)
	if err != nil {
		return "", engine.Invalidf("%w", err)
	}

	// The shell may have created the file in the store's package, which does not build while the
	// file is empty. ImportDir has the name of the package despite that error.
	here, _ := build.ImportDir(".", 0)
	clause := "package " + cmp.Or(here.Name, "scenarios") + "_test\n"
	if _, err := io.WriteString(w, clause); err != nil {
		return "", fmt.Errorf("write the scenario: %w", err)
	}

	best, err := o.chooseByTrials(all, func(c candidate) (trial, error) { return c.run(ctx) })
	if err != nil {
		return "", err
	}

	source, err := best.source(clause, best.config, res.Plan.Nodes)
	if err == nil {
		_, err = w.Write(source[len(clause):])
	}
	if err != nil {
		return "", fmt.Errorf("write the scenario: %w", err)
	}
	return o.conclude(best, all), nil
}

// candidates returns the scenarios for each example of the anomaly, the shortest first.
func (o Options) candidates(ctx context.Context, res harness.Result) (all []candidate, err error) {
	if res.Verdict != harness.Invalid {
		return nil, fmt.Errorf("the run is %s, so it has no failure to export", res.Verdict)
	}
	t, err := engine.LoadTest(res.Dir)
	switch {
	case !res.Plan.ThirdParty() || res.Plan.Repeat == "":
		return nil, errors.New("only a run of the command with your own store can be exported; use replay or shrink")
	case err != nil:
		return nil, err
	case t.Scripted:
		return nil, errors.New("the run is a scenario already")
	}

	symptom, err := failure.ChooseSymptom(res, o.Anomaly)
	if err != nil {
		return nil, err
	}
	h, _, err := batch.ReadFile(ctx, filepath.Join(res.Dir, "history.jsonl"))
	if err != nil {
		return nil, err
	}
	defer h.Close()

	var whyNot error
	history := calls.FromHistory(h.Excerpt(res.Findings...))
	for _, a := range examplesOf(symptom, res.Findings) {
		for _, evidence := range evidenceSets(a, history, hasContexts(res.Plan)) {
			d, err := newDraft(res.Plan, a, evidence, history)
			if whyNot = err; err == nil {
				for _, variant := range d.variants(res.Plan) {
					all = append(all, candidate{draft: variant, config: d.config(t, symptom.String())})
				}
			}
		}
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("%s cannot be exported, because %w; %s", symptom, whyNot, o.regressAdvice())
	}

	slices.SortStableFunc(all, func(a, b candidate) int { return len(a.steps) - len(b.steps) })
	return all, nil
}

// examplesOf returns the anomalies with a symptom, at most one of each key.
func examplesOf(symptom failure.Symptom, findings []harness.Finding) []harness.Anomaly {
	examples := []harness.Anomaly{symptom.Anomaly}
	for _, f := range findings {
		for _, a := range f.Anomalies {
			sameKey := func(other harness.Anomaly) bool { return other.Key == a.Key }
			if f.Checker == symptom.Checker && a.Kind == symptom.Kind && !slices.ContainsFunc(examples, sameKey) {
				examples = append(examples, a)
			}
		}
	}
	return examples
}

func (c candidate) run(ctx context.Context) (t trial, err error) {
	j, err := scenario.NewJob(c.config)
	if err != nil {
		return t, err
	}

	j.Script = func(d *runner.Driver) ([]string, error) {
		var current atomic.Int64 // the session may leave a blocked script behind
		err := scenario.NewSession(ctx, c.config.Time, scenario.Framework{}).Run(d, func(cluster *scenario.Cluster) {
			c.play(cluster, func(i int) { current.Store(int64(i)) })
		})
		if failed, ok := errors.AsType[*script.Failure](err); ok {
			i := current.Load()
			t.failedStep = fmt.Sprintf("step %d (%s) failed: %s", i+1, c.steps[i], failed.Text)
		}
		return nil, err
	}

	t.Result, err = launch.Run(ctx, j)
	if ctx.Err() == nil && t.Stats != (harness.Stats{}) && !errors.Is(err, runner.ErrNotCleanedUp) {
		return t, nil // the verdict has the error, and another scenario may work
	}
	return t, err
}

// chooseByTrials returns the first reliable candidate, or else the one that has failed most often.
// After a run that does not fail, it goes on with the next candidate, if there is one.
func (o Options) chooseByTrials(all []candidate, run func(candidate) (trial, error)) (candidate, error) {
	deadline := time.Now().Add(o.Budget)
	for i := 0; all[i].runs < trialsWanted && time.Now().Before(deadline); {
		c := &all[i]
		if c.runs == 0 {
			o.Progressf("trying a scenario of %s on the key %q, to measure how often it fails",
				story.Count(len(c.steps), "step", "steps"), c.key)
		}

		res, err := run(*c)
		if err != nil {
			return *c, err
		}

		// Any violation counts, because a bug often shows differently without the rest of the load.
		hasViolation := slices.ContainsFunc(res.Findings, scenario.IsViolation)
		if !hasViolation && res.failedStep != "" {
			c.failedStep = res.failedStep
			o.Progressf("  no violation, but %s", res.failedStep)
		} else {
			o.Progressf("  %s: %s", res.Verdict, strings.Join(res.Reasons[:min(1, len(res.Reasons))], ""))
		}

		if c.runs++; hasViolation {
			c.failed++
		} else {
			i = min(i+1, len(all)-1)
		}
	}
	return slices.MaxFunc(all, func(a, b candidate) int { return a.failed - b.failed }), nil
}

// conclude reports the trials of the chosen candidate c, which is one of all.
func (o Options) conclude(c candidate, all []candidate) harness.Verdict {
	o.Progressf("the scenario leaves out:\n  %s", strings.Join(c.omissions, "\n  "))

	measured, otherRuns := fmt.Sprintf("the scenario failed in %d of %d runs", c.failed, c.runs), -c.runs
	for _, tried := range all {
		otherRuns += tried.runs
	}
	if c.failed < trialsWanted && otherRuns > 0 {
		measured += fmt.Sprintf(", and others did no better in %s", story.Count(otherRuns, "run", "runs"))
	}

	switch {
	case c.failed == trialsWanted:
		o.Progressf("%s\nnext: keep it as %s_test.go, and run it as docs/guides/SCENARIOS.md shows",
			measured, strings.ReplaceAll(c.config.Suite, "-", "_"))
		return harness.Valid
	case c.runs == 0:
		o.Progressf("UNKNOWN: the scenario was not tried, so it may never fail")
	case c.failed == 0 && c.failedStep != "":
		o.Progressf("UNKNOWN: the scenario has shown no violation, because %s\nCorrect that step, or %s",
			c.failedStep, o.regressAdvice())
	case c.failed == c.runs:
		o.Progressf("UNKNOWN: %s. That is too few to rely on: raise --budget, or %s", measured, o.regressAdvice())
	default:
		o.Progressf("UNKNOWN: %s. The bug may need what it leaves out: %s", measured, o.regressAdvice())
	}
	return harness.Unknown
}

func (o Options) regressAdvice() string {
	command := plaintext.ShellWord(cmp.Or(o.Program, "cartwheel")) + " regress"
	if o.Anomaly != "" {
		command += " --anomaly " + plaintext.ShellWord(o.Anomaly)
	}
	return "keep the whole run as a test:\n  " + command + " --save " + plaintext.ShellWord(o.Run)
}
