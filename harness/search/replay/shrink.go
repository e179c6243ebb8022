package replay

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/engine"
	"cartwheel/harness/launch"
	"cartwheel/harness/reference"
	"cartwheel/harness/reference/sim"
	"cartwheel/harness/runner"
	"cartwheel/harness/search/shrink"
	"cartwheel/harness/search/shrink/trial"
	"cartwheel/harness/verdict/failure"
	"cartwheel/internal/plaintext"
	"cartwheel/nemesis/schedule"
)

// reproductionSeedsMax is how many simulation seeds are tried to reproduce a run from a
// nondeterministic backend.
const reproductionSeedsMax = 20

// ShrinkOptions holds the options of [Shrink].
type ShrinkOptions struct {
	Path    string        // the run's folder
	Anomaly string        // kind of anomaly to keep; default: the first that is reported
	Budget  time.Duration // real time for the search; 0: the run is only repeated
	// further arguments of the command that repeats the result, such as the bug to seed
	Flags      string
	OnTry      func(shrink.Progress) // optional
	NeedsFault bool                  // on real nodes: a run without faults has passed
	launch.Env
}

// ShrinkResult is the result of [Shrink].
type ShrinkResult struct {
	Checker          string // the checker that reports the anomaly
	Kind             string // the kind of anomaly
	From             shrink.Size
	Outcome          shrink.Outcome
	Result           harness.Result // of the smallest case, as a run of its own
	RunsPerCandidate int            // attempts per case on real nodes; 0 in simulation, where one decides
	Replays          string         // on real nodes: how often the run failed again, as a phrase
	// on real nodes: the workloads that are left, if some were dropped
	Workload string
	// on real nodes: runs without faults have passed too often for the rate of the anomaly
	NeedsFault bool
}

// Shrink minimizes a stored run while it still shows the same anomaly, and stores the smallest case
// as a new run. It works in simulation (a sim-grpc run stays in that tier). A run that no
// simulation can repeat uses its original cluster, with fewer faults and a shorter load.
// [shrink.ErrNotShown] means that the anomaly did not reproduce; [engine.ErrInvalid], that there is
// nothing to shrink. When ctx ends, the smallest case so far is stored.
func Shrink(ctx context.Context, s ShrinkOptions) (ShrinkResult, error) {
	stored, h, err := s.recheckStoredRun(ctx)
	if err != nil {
		return ShrinkResult{}, err
	}

	symptom, err := failure.ChooseSymptom(stored, s.Anomaly)
	if err != nil {
		return ShrinkResult{}, engine.Invalidf("%w", err)
	}

	out := ShrinkResult{Checker: symptom.Checker, Kind: symptom.Kind}
	if !launch.CanSimulate(stored.Plan) {
		return s.shrinkOnRealNodes(ctx, stored, symptom.String(), out)
	}

	c, ok, err := trial.Load(stored.Dir)
	if err == nil && !ok {
		c, err = trial.From(stored.Plan, h)
	}
	if err != nil {
		return out, engine.Invalidf("%w", err)
	}

	out.From = c.Size()
	t, err := trialFromPlan(stored.Plan, out.Checker, out.Kind)
	if err != nil {
		return out, err
	}

	s.notef("the run shows %s: %s, on the %s cluster", out.Kind, out.From, stored.Plan.Backend)
	prefixes := c.Prefixes(firstSeenAt(stored, h, out.Kind, c.Time))
	if out.Outcome, err = s.searchSmallerCase(ctx, t, stored.Plan.Backend, c, prefixes); err != nil {
		return out, err
	}

	// Record the smallest case even if the search was interrupted.
	out.Result, err = t.Record(context.WithoutCancel(ctx), out.Outcome.Case, s.Results,
		engine.WriteReport, s.repeatCommand)
	if err == nil && !trial.Shows(out.Result, out.Checker, out.Kind) {
		err = fmt.Errorf("repeat the shrunk case: %w: the simulation is not deterministic", shrink.ErrNotShown)
	}
	return out, err
}

// recheckStoredRun checks the stored run again. For a workload program it uses the stored findings
// instead; the runs that follow locate and execute the program.
func (s ShrinkOptions) recheckStoredRun(ctx context.Context) (harness.Result, []harness.Op, error) {
	stored, err := runner.Stored(s.Path)
	if err == nil && launch.HasWorkloadProgram(stored.Plan) {
		return stored, nil, nil
	}

	res, h, err := runner.CheckDir(ctx, s.Path, launch.StoredWorkload(ctx, s.Path, ""), time.Minute)
	defer h.Close()

	ops, loadErr := h.All()
	return res, ops, cmp.Or(err, loadErr)
}

func (s ShrinkOptions) notef(format string, args ...any) {
	if s.Note != nil {
		s.Note(fmt.Sprintf(format, args...))
	}
}

// repeatCommand is the command line that repeats a shrunk run.
func (s ShrinkOptions) repeatCommand(dir string) string {
	words := []string{launch.ProgramPathFrom(s.Program, ""), "shrink", "--budget", "0s"}
	if s.Flags != "" {
		words = append(words, s.Flags)
	}
	return strings.Join(append(words, plaintext.ShellWord(dir)), " ")
}

// trialFromPlan returns a trial with a run's workload, nemesis and consistency settings.
func trialFromPlan(p harness.Plan, checker, kind string) (*trial.Trial, error) {
	w, err := reference.Workload(p.Workload)
	if err != nil {
		return nil, err
	}

	w.Store, w.Terms.TimeLimits = p.Store, p.Terms.TimeLimits
	if w.Read != p.Read || w.Write != p.Write {
		w.Read, w.Write = p.Read, p.Write
		w.Invoke = w.Perform
	}
	if _, err := engine.ComposeNemeses(p.Nemesis, "", schedule.Timing{}); err != nil {
		return nil, err
	}

	t, err := trial.New(trial.Options{
		Suite:    strings.TrimSuffix(p.Suite, ShrunkSuffix) + ShrunkSuffix,
		Workload: w,
		Nemesis: func() harness.Nemesis {
			n, _ := engine.ComposeNemeses(p.Nemesis, "", schedule.Timing{}) // validated above
			return n
		},
		GRPC:    p.Backend == sim.BackendGRPC,
		Checker: checker,
		Kind:    kind,
		Control: p.Control,
	})
	if err != nil {
		return nil, engine.Invalidf("%w", err)
	}
	return t, nil
}

// ShrunkSuffix is appended to a run's suite name to name the shrunk run.
const ShrunkSuffix = "-shrunk"

// firstSeenAt returns when the first example of a kind of anomaly was complete, but at most latest.
func firstSeenAt(res harness.Result, h []harness.Op, kind string, latest time.Duration) time.Duration {
	for _, f := range res.Findings {
		for _, a := range f.Anomalies {
			if a.Kind == kind && len(a.Ops) > 0 && slices.Max(a.Ops) < len(h) {
				latest = min(latest, h[slices.Max(a.Ops)].Time)
			}
		}
	}
	return latest
}

// searchSmallerCase reproduces the anomaly, then looks for a smaller case.
func (s ShrinkOptions) searchSmallerCase(
	ctx context.Context, t *trial.Trial, clusterKind string, c shrink.Case, prefixes []shrink.Case,
) (shrink.Outcome, error) {
	c, tries, err := s.reproduce(ctx, t, clusterKind, c, prefixes)
	if err != nil || s.Budget <= 0 {
		return shrink.Outcome{Case: c, Tries: tries}, err
	}
	limited, cancel := context.WithTimeout(ctx, s.Budget)
	defer cancel()

	out, err := shrink.Shrink(limited, c, shrink.Options{
		ShowsAnomaly: t.ShowsAnomaly, Progress: s.OnTry, IsReproduced: true,
	})
	if errors.Is(err, trial.ErrHang) {
		s.notef("%v: the search ends here", err)
		err = nil
	}
	out.Tries += tries
	return out, err
}

// reproduce returns a case that shows the anomaly, and the number of runs that it took. Before a
// search it tries the prefixes of a long case, because each try of the whole would use up much of
// the budget.
func (s ShrinkOptions) reproduce(
	ctx context.Context, t *trial.Trial, clusterKind string, c shrink.Case, prefixes []shrink.Case,
) (shrink.Case, int, error) {
	if s.Budget <= 0 {
		prefixes = nil
	}

	for i, prefix := range prefixes {
		shows, err := t.ShowsAnomaly(ctx, prefix)
		if err != nil {
			return c, i, fmt.Errorf("repeat the beginning of the run: %w", err)
		}
		if shows {
			s.notef("its beginning shows it too: %s", prefix.Size())
			return prefix, i + 1, nil
		}
	}

	c, tries, err := s.findReproducingSeed(ctx, t, clusterKind, c)
	return c, len(prefixes) + tries, err
}

// findReproducingSeed finds a seed with which the simulation shows the anomaly. For a deterministic
// run it tries only the case's own seed, otherwise up to reproductionSeedsMax.
func (s ShrinkOptions) findReproducingSeed(
	ctx context.Context, t *trial.Trial, clusterKind string, c shrink.Case,
) (shrink.Case, int, error) {
	seeds := 1
	if !launch.IsDeterministic(clusterKind) {
		seeds = reproductionSeedsMax
	}

	var lastErr error
	for i := range seeds {
		shows, err := t.ShowsAnomaly(ctx, c)
		switch {
		case err != nil:
			return c, i, fmt.Errorf("repeat the run: %w", err)
		case shows:
			if !launch.IsDeterministic(clusterKind) {
				s.notef("the simulation shows it with seed %d", c.Seed)
			}
			return c, i + 1, nil
		}
		if t.LastError() != nil {
			lastErr = fmt.Errorf("; the last run failed: %w", t.LastError())
		}
		c.Seed++
	}

	why := "simulating the same run gave a different result"
	if !launch.IsDeterministic(clusterKind) {
		why = fmt.Sprintf("the run used the %s cluster, and %d seeds of the simulation with the same faults and operations do not show it", clusterKind, seeds)
	}
	if lastErr == nil {
		return c, seeds, fmt.Errorf("%w: %s", shrink.ErrNotShown, why)
	}
	return c, seeds, fmt.Errorf("%w: %s%w", shrink.ErrNotShown, why, lastErr)
}
