package replay

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/engine"
	"cartwheel/harness/launch"
	"cartwheel/harness/reference"
	"cartwheel/harness/runner"
	"cartwheel/harness/search/shrink"
	"cartwheel/harness/search/shrink/trial"
	"cartwheel/nemesis/schedule"
)

// Options holds the options of [Run].
type Options struct {
	launch.Env // its Journal is not used

	Path    string // the run's folder
	Cluster string // where to run it; default: the original cluster
	Image   string // replaces the store's container image
	Overlay string // file for "go build -overlay"
}

// Result is the result of [Run].
type Result struct {
	Stored  harness.Plan
	Verdict harness.Verdict // of the stored run
	Result  harness.Result  // of the run that was just repeated

	Inexact    string // why the histories need not be equal; empty: they must be
	Lines      int    // of the new history
	Difference string // the first line that differs; empty: equal byte for byte
	// set only with a difference: two replays agree with each other, so the stored run came from
	// another build
	Repeats bool
}

// Exact reports whether the histories were expected to be equal, and were.
func (r Result) Exact() bool { return r.Inexact == "" && r.Difference == "" }

// historyFileName is the journal in a run's folder.
const historyFileName = "history.jsonl"

// Run repeats a stored run with the same test, seed and faults. The faults are read from its
// schedule.json, which may have been edited. In simulation the history must be identical byte for
// byte, unless the schedule was edited or the stored run did not finish. An error means that the
// run could not be repeated; it is [engine.ErrInvalid] if there is nothing to repeat.
func Run(ctx context.Context, r Options) (Result, error) {
	dir, err := filepath.EvalSymlinks(r.Path) // the new run may repoint "latest"
	if err != nil {
		return Result{}, engine.Invalidf("%w", err)
	}

	stored, err := runner.Stored(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return Result{}, engine.Invalidf("%s is not a run's folder: %w", r.Path, err)
	}
	if err != nil {
		return Result{}, err
	}

	out := Result{Stored: stored.Plan, Verdict: stored.Verdict}
	want, err := os.ReadFile(filepath.Join(dir, historyFileName))
	if err != nil {
		return out, engine.Invalidf("%w", err)
	}

	play, inexact, err := r.newReplayFunc(dir, stored.Plan)
	if err != nil {
		return out, err
	}

	out.Inexact = inexact
	if out.Inexact == "" && !isCompleteHistory(want) {
		out.Inexact = "the stored run was cut short, which a replay cannot reproduce"
	}

	var got []byte
	if out.Result, got, err = play(ctx, r.Env); err != nil {
		return out, err
	}
	if ctx.Err() != nil && out.Inexact == "" {
		out.Inexact = "this run was cut short"
	}

	out.Lines = bytes.Count(got, []byte("\n"))
	out.Difference = Difference(want, got)
	if out.Inexact == "" && out.Difference != "" {
		silent := r.Env
		silent.Results, silent.Note, silent.Logger = "", nil, nil
		_, again, err := play(ctx, silent)
		if err != nil {
			return out, err
		}
		out.Repeats = bytes.Equal(got, again)
	}
	return out, nil
}

// A replayFunc repeats a run and returns its history as bytes.
type replayFunc func(ctx context.Context, env launch.Env) (harness.Result, []byte, error)

// newReplayFunc returns a function that repeats the run of a folder, and the reason why the replay
// need not be exact, if any.
func (r Options) newReplayFunc(dir string, p harness.Plan) (replayFunc, string, error) {
	cluster := r.Cluster
	if cluster == "" {
		cluster = p.Backend
	}

	c, shrunk, err := trial.Load(dir)
	if err != nil {
		return nil, "", err
	}

	if shrunk {
		if !launch.IsDeterministic(cluster) {
			return nil, "", engine.Invalidf(
				"a shrunk run can be replayed only in simulation, because its operations have fixed times")
		}
		w, err := reference.Workload(p.Workload)
		if err != nil {
			return nil, "", err
		}
		// Any checker will do, because recording runs all of them.
		t, err := trialFromPlan(p, w.Checkers[0].Name(), "")
		if err != nil {
			return nil, "", err
		}
		return func(ctx context.Context, env launch.Env) (harness.Result, []byte, error) {
			return replayCase(ctx, t, c, env.Results)
		}, "", nil
	}

	t, err := launch.LoadStoredTest(dir, p, r.Env)
	if err != nil {
		return nil, "", err
	}

	t.Cluster, t.Image, t.Overlay = cmp.Or(r.Cluster, t.Cluster), cmp.Or(r.Image, t.Image), r.Overlay
	edited, err := loadSchedule(dir, p, &t)
	if err != nil {
		return nil, "", err
	}

	inexact := ""
	switch {
	case !launch.Simulated(cluster):
		inexact = "on real machines a replay repeats the seed's operations and the faults, not their timing"
	case !launch.IsDeterministic(cluster):
		inexact = fmt.Sprintf("on the %s cluster the order of simultaneous events is not deterministic", cluster)
	case p.Backend != cluster:
		inexact = fmt.Sprintf("the stored run used the %s cluster, whose timing the %s cluster does not reproduce",
			p.Backend, cluster)
	case edited:
		inexact = "its schedule was edited, so this is a different run"
	}

	return func(ctx context.Context, env launch.Env) (harness.Result, []byte, error) {
		var got bytes.Buffer
		env.Journal = &got
		if p.ThirdParty() && !edited && slices.ContainsFunc(p.Schedule, harness.Fault.CanStay) {
			env.Faults = schedule.AsRecorded(p.Schedule)
		}
		res, err := launch.Run(ctx, launch.Job{Test: t, Env: env})
		return res, got.Bytes(), err
	}, inexact, nil
}

// loadSchedule sets the schedule to replay and reports whether it differs from the stored run's.
func loadSchedule(dir string, p harness.Plan, t *engine.Test) (edited bool, err error) {
	path := filepath.Join(dir, "schedule.json")
	if t.Dir != "" { // the printed command changes directory first
		if path, err = filepath.Abs(path); err != nil {
			return false, engine.Invalidf("%w", err)
		}
	}

	data, err := os.ReadFile(path)
	if err != nil {
		return false, engine.Invalidf("%w", err)
	}

	faults, err := schedule.Decode(data)
	if err != nil {
		return false, engine.Invalidf("%s: %w", path, err)
	}

	t.Schedule = path
	now, err := schedule.Encode(faults)
	if err != nil {
		return false, engine.Invalidf("%s: %w", path, err)
	}

	original, err := schedule.Encode(p.Schedule)
	if err != nil {
		return false, engine.Invalidf("stored plan: %w", err)
	}
	return !bytes.Equal(now, original), nil
}

// isCompleteHistory reports whether a history ends with the marker of a finished run.
func isCompleteHistory(history []byte) bool {
	lines := bytes.Split(bytes.TrimSpace(history), []byte("\n"))
	return bytes.Contains(lines[len(lines)-1], []byte(`"f":"`+harness.EndOp+`"`))
}

// Difference describes the first line in which two histories differ. It is empty if they are equal.
func Difference(want, got []byte) string {
	if bytes.Equal(want, got) {
		return ""
	}

	a, b := strings.SplitAfter(string(want), "\n"), strings.SplitAfter(string(got), "\n")
	i := 0
	for i < len(a) && i < len(b) && a[i] == b[i] {
		i++
	}

	lineOf := func(lines []string) string {
		if i >= len(lines) || lines[i] == "" {
			return "(nothing: it ends here)"
		}
		return strings.TrimSuffix(lines[i], "\n")
	}
	return fmt.Sprintf("line %d\n  first  %s\n  second %s", i+1, lineOf(a), lineOf(b))
}

// replayCase repeats a shrunk run by its case.
func replayCase(
	ctx context.Context, t *trial.Trial, c shrink.Case, results string,
) (res harness.Result, got []byte, err error) {
	root := results
	if root == "" {
		if root, err = os.MkdirTemp("", "cartwheel-replay-"); err != nil {
			return res, nil, fmt.Errorf("run a case: %w", err)
		}
		defer func() { err = errors.Join(err, os.RemoveAll(root)) }()
	}

	if res, err = t.Record(ctx, c, root, engine.WriteReport, ShrinkOptions{}.repeatCommand); err != nil {
		return res, nil, err
	}
	if got, err = os.ReadFile(filepath.Join(res.Dir, historyFileName)); err != nil {
		return res, nil, fmt.Errorf("run a case: %w", err)
	}
	if results == "" {
		res.Dir = ""
	}
	return res, got, nil
}
