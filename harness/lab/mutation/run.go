package mutation

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/search/campaign"
)

// Control is the Trial.Mutant of runs with the correct store.
const Control = "control"

// ErrBuild means that a mutant does not compile, so that further trials are useless.
var ErrBuild = errors.New("does not compile")

// A Trial is one run with a mutant or with the correct store.
type Trial struct {
	Mutant   string // id of the mutant, or Control
	Overlay  string // for "go build -overlay"; empty for the control
	Workload string
	Nemesis  string
	Seed     uint64
}

// Options say how to test mutants.
type Options struct {
	Root    string   // root of the module; required
	Dir     string   // folder for overlays; required
	Mutants []Mutant // the mutants to test; required
	Seed    uint64   // first seed; the n-th run of every mutant uses Seed+n
	Runs    int      // most runs of each mutant; default 1
	Workers int      // trials at the same time; default 1
	// minimum number of runs of the correct store, spread over the mutants' workloads and faults
	Control int
	// results of an earlier campaign on the same source; its trials are not repeated
	Before Matrix
	// Try does one trial. An error means that there was no verdict. After an error that wraps
	// [ErrBuild], the mutant is not tried again. With several Workers, Try is called concurrently.
	// Required.
	Try func(ctx context.Context, t Trial) (harness.Result, error)
	// Limit is the longest time for one trial; default 10m.
	Limit time.Duration
}

// Progress is called after each trial with all results so far. Calls are never concurrent. It must
// not keep x.
type Progress func(x Matrix, t Trial, a Attempt)

// Run tests each mutant until it is killed or has used all its runs. Then the correct store does
// the same runs. If ctx ends, or a mutant is stale, Run returns the results so far with the error.
func Run(ctx context.Context, o Options, progress Progress) (Matrix, error) {
	if o.Limit == 0 {
		o.Limit = 10 * time.Minute
	}

	o.Runs, o.Workers = max(o.Runs, 1), max(o.Workers, 1)
	overlays := make([]string, len(o.Mutants))
	for i, m := range o.Mutants { // before any run, so that errors show early
		var err error
		if overlays[i], err = Apply(o.Root, m, o.Dir); err != nil {
			return Matrix{}, err
		}
	}

	var x Matrix
	for _, m := range o.Mutants {
		x.Mutants = append(x.Mutants, o.Before.previousRow(m))
	}

	tally := func(r trialResult) bool {
		r.recordInMatrix(&x)
		if progress != nil {
			progress(x, r.trial, r.attempt)
		}
		return true
	}

	before := slices.Clone(x.Mutants) // a copy, because the tally changes x while the workers run
	mutants := campaign.MultiResultPool(o.Workers, func(ctx context.Context, i int, report func(trialResult)) error {
		return o.testMutant(ctx, before[i], overlays[i], func(t Trial, a Attempt, row Row) {
			report(trialResult{t, a, func(x *Matrix) { x.Mutants[i] = row }})
		})
	})

	err := campaign.Campaign[int, trialResult]{
		Tests: campaign.Range(0, len(before)), Pool: mutants, Tally: tally,
	}.Run(ctx)
	if err == nil {
		err = campaign.Campaign[Trial, trialResult]{
			Tests: slices.Values(o.controlTrials(&x)), Pool: campaign.FixedPool(o.Workers, o.runControlTrial),
			Tally: tally,
		}.Run(ctx)
	}
	return x, err
}

// A trialResult is a trial that has ended.
type trialResult struct {
	trial          Trial
	attempt        Attempt
	recordInMatrix func(*Matrix) // records the trial in the matrix
}

// testMutant tests a mutant until it is killed. It then repeats the same seeds under the faults
// that must not trigger the bug. It reports each trial with the updated row.
func (o Options) testMutant(ctx context.Context, row Row, overlay string, report func(Trial, Attempt, Row)) error {
	m := row.Mutant
	for broken := false; !broken; {
		t := Trial{m.ID, overlay, m.Workload, m.Nemesis, o.Seed + uint64(len(row.Attempts))}
		switch {
		case !row.Killed && len(row.Attempts) < o.Runs:
		case row.Killed && m.Unseen != "" && len(row.Unseen) < len(row.Attempts):
			t.Nemesis, t.Seed = m.Unseen, row.Attempts[len(row.Unseen)].Seed
		default:
			return nil
		}

		var a Attempt
		if a, broken = o.runTrial(ctx, t); ctx.Err() != nil {
			return ctx.Err()
		}

		if row.Killed {
			row.Unseen = append(row.Unseen, a)
		} else {
			a.Killed = a.Error == "" && killsMutant(a.Findings, m)
			row.Attempts, row.Killed = append(row.Attempts, a), a.Killed
		}
		report(t, a, row)
	}
	return nil
}

// runControlTrial tests the correct store.
func (o Options) runControlTrial(ctx context.Context, t Trial) (trialResult, error) {
	a, _ := o.runTrial(ctx, t)
	return trialResult{t, a, func(x *Matrix) {
		x.Control = append(x.Control, ControlRun{t.Workload, t.Nemesis, a})
		slices.SortFunc(x.Control, ControlRun.compare)
	}}, ctx.Err()
}

// controlTrials returns the runs for the correct store: each run of a mutant once, and more if
// Options.Control asks for more. It copies those of an earlier campaign into x instead.
func (o Options) controlTrials(x *Matrix) []Trial {
	var trials []Trial
	known := map[Trial]bool{}
	add := func(t Trial) {
		if known[t] {
			return
		}
		known[t] = true
		for _, c := range o.Before.Control {
			if c.Workload == t.Workload && c.Nemesis == t.Nemesis && c.Attempt.Seed == t.Seed && c.Attempt.Error == "" {
				x.Control = append(x.Control, c)
				return
			}
		}
		trials = append(trials, t)
	}

	for _, row := range x.Mutants {
		for _, a := range row.Attempts {
			add(Trial{Control, "", row.Mutant.Workload, row.Mutant.Nemesis, a.Seed})
		}
	}

	for n := uint64(0); len(known) > 0 && len(known) < o.Control; n++ {
		for _, row := range x.Mutants {
			if len(known) < o.Control {
				add(Trial{Control, "", row.Mutant.Workload, row.Mutant.Nemesis, o.Seed + n})
			}
		}
	}
	return trials
}

// previousRow returns the earlier results of the same mutant, up to the first trial without a
// verdict.
func (x Matrix) previousRow(m Mutant) Row {
	for _, r := range x.Mutants {
		if r.Mutant.equal(m) {
			r.Mutant = m
			if i := slices.IndexFunc(r.Attempts, func(a Attempt) bool { return a.Error != "" }); i >= 0 {
				r.Attempts = r.Attempts[:i]
			}
			r.Attempts, r.Unseen = slices.Clone(r.Attempts), slices.Clone(r.Unseen)
			return r
		}
	}
	return Row{Mutant: m}
}

func (o Options) runTrial(ctx context.Context, t Trial) (a Attempt, broken bool) {
	ctx, cancel := context.WithTimeoutCause(ctx, o.Limit, fmt.Errorf("no verdict within %v", o.Limit))
	defer cancel()

	began := time.Now()
	res, err := o.Try(ctx, t)
	a = Attempt{
		Seed: t.Seed, Verdict: res.Verdict, Findings: countAnomalies(res.Findings),
		Dir: res.Dir, Took: time.Since(began).Round(time.Millisecond),
	}

	if n := len(res.Phases); n > 0 {
		a.Length = res.Phases[n-1].End.Round(time.Millisecond)
	}
	if len(res.Reasons) > 0 {
		a.Reason = res.Reasons[0]
	}

	if err == nil && ctx.Err() != nil {
		err = context.Cause(ctx) // an interrupted run has no usable verdict
	}
	if err == nil && res.Verdict == "" {
		err = errors.New("the run ended without a verdict")
	}
	if err != nil {
		a.Verdict, a.Error = harness.Unknown, err.Error()
	}
	return a, errors.Is(err, ErrBuild)
}

// killsMutant reports whether the mutant's checker has reported the mutant's kind of anomaly. If
// the mutant names no checker, any anomaly counts.
func killsMutant(reports []Report, m Mutant) bool {
	for _, r := range reports {
		if m.Checker == "" || r.Checker == m.Checker && r.Kind == m.Kind {
			return true
		}
	}
	return false
}
