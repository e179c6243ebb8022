package published

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/engine"
	"cartwheel/harness/launch"
	"cartwheel/harness/report"
	"cartwheel/harness/runner"
	"cartwheel/harness/search/campaign"
	"cartwheel/harness/search/repro"
	"cartwheel/internal/secret"
)

// A Replayer runs findings and their controls.
type Replayer struct {
	Findings  []Finding
	Count     int        // runs of each finding, and of each control
	Seed      uint64     // of the first run; later runs count up from it
	Folder    string     // gets a folder for each finding
	Env       launch.Env // for the runs
	Progressf func(format string, args ...any)
	// OnDone receives the row of each finding that has ended.
	OnDone func(Finding, Row) error
}

// Run checks the flags of all findings, and then runs them. A store that cannot be built or started
// does not keep the others from running.
func (r Replayer) Run(ctx context.Context) error {
	tests := map[Finding][]launch.Job{} // each finding's test, and then its control, if any
	for _, f := range r.Findings {
		for _, control := range []bool{false, true} {
			if control && !f.HasControl() {
				continue
			}
			j, err := f.Job(ctx, control, r.Folder)
			if err != nil {
				return fmt.Errorf("%w: %w", engine.ErrInvalid, err)
			}
			j.Env = r.Env
			j.Results = filepath.Join(r.Folder, f.Store+"-"+f.ID)
			tests[f] = append(tests[f], j)
		}
	}

	var errs []error
	for _, f := range r.Findings {
		row, err := r.alternateWithControl(ctx, f, tests[f])
		if ctx.Err() != nil {
			break
		}
		if err == nil {
			err = r.OnDone(f, row)
		}
		if err != nil {
			cause, _, _ := strings.Cut(err.Error(), "\n")
			r.Progressf("  %s did not finish: %s", f.Name(), cause)
			errs = append(errs, fmt.Errorf("%s: %w", f.Name(), err))
		}
	}
	return errors.Join(append(errs, context.Cause(ctx))...)
}

// alternateWithControl alternates between a finding and its control, with the same seeds.
func (r Replayer) alternateWithControl(ctx context.Context, f Finding, tests []launch.Job) (row Row, err error) {
	isFinding := func(a harness.Anomaly) bool { return a.Kind == f.Anomaly }
	for seed := range campaign.Range(r.Seed, r.Count) {
		for i, j := range tests {
			j.Seed = seed
			r.Progressf("  %s, seed %d: starting", j.Name, seed)
			res, err := repro.RunUntilFailure(ctx, isFinding, func(
				ctx context.Context, watch func(runner.Progress),
			) (harness.Result, error) {
				j.Progress = watch
				return launch.Run(ctx, j)
			})
			if ctx.Err() != nil || err != nil && res.Verdict != harness.Invalid {
				return row, errors.Join(context.Cause(ctx), err)
			}
			tally, expected := &row.Test, f.IsShownBy(res)
			if i > 0 {
				tally, expected = &row.Control, res.Verdict == harness.Valid
			}
			tally.Flags = secret.RedactScript(f.Flags(i > 0))
			tally.add(res, expected, time.Since(res.Started))
			r.Progressf("  %s, seed %d: %s, %s", j.Name, seed, res.Verdict, filepath.Join(res.Dir, report.IndexFile))
		}
	}
	return row, nil
}
