package main

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"cartwheel/harness"
	"cartwheel/harness/finding/label"
	"cartwheel/harness/launch"
	"cartwheel/harness/search/campaign"
	"cartwheel/harness/verdict"
	"cartwheel/internal/confidence"
)

// repeatTest runs a test several times and prints how often it failed. On real machines a seed
// repeats operations and faults, but not their timing. So a single run says little about a bug that
// shows only sometimes.
func (a *app) repeatTest(c *cobra.Command, j launch.Job, count int) error {
	if launch.IsDeterministic(j.Cluster) {
		return fmt.Errorf("%w: --count %d: on the %s cluster a seed always gives the same "+
			"history; \"cartwheel hunt --cluster sim\" runs many seeds", errUsage, count, j.Cluster)
	}

	var verdicts []harness.Verdict
	var errs []error
	err := campaign.Campaign[int, harness.Verdict]{
		Tests: campaign.Range(1, count),
		Pool: campaign.FixedPool(1, func(_ context.Context, n int) (harness.Verdict, error) {
			a.print("run %d of %d", n, count)
			err := a.runTest(c, j)
			if a.verdict == "" { // the run could not start, so do not retry
				return "", err
			}
			errs = append(errs, err)
			return a.verdict, nil
		}),
		Tally: func(v harness.Verdict) bool {
			verdicts = append(verdicts, v)
			return true
		},
	}.Run(c.Context())

	if len(verdicts) > 0 {
		a.printFailureRate(verdicts, count)
	}
	return errors.Join(append(errs, err)...)
}

// printFailureRate sets the verdict of repeated runs, and prints their failure rate with its
// confidence interval. Unknown runs are left out of the rate.
func (a *app) printFailureRate(verdicts []harness.Verdict, planned int) {
	counts := map[harness.Verdict]int{}
	for _, v := range verdicts {
		counts[v]++
	}
	if a.verdict = harness.Worst(verdicts...); len(verdicts) < planned {
		a.verdict = harness.Worst(a.verdict, harness.Unknown)
	}

	var plan harness.Plan
	if len(a.ci.results) > 0 {
		plan = a.ci.results[0].Plan
	}

	known, failed, failureWord := len(verdicts)-counts[harness.Unknown], counts[harness.Invalid], "invalid"
	if plan.ExpectsViolation() {
		failureWord = "failed as expected"
	}

	a.print("%s: %d of %d runs: %d valid, %d unknown, %d %s, testing %s", strings.ToUpper(plan.VerdictText(a.verdict)),
		len(verdicts), planned, counts[harness.Valid], counts[harness.Unknown], failed, failureWord,
		verdict.StoreName(plan))
	if known >= label.ConfidenceRunsMin {
		lo, hi := confidence.Interval(failed, known)
		a.print("with 95 %% confidence, between %.1f %% and %.1f %% of such runs fail (Wilson), "+
			"unknown ones left out", 100*lo, 100*hi)
	}
	if known > 0 {
		a.printMeasurement("repro_rate %.4f 1", float64(failed)/float64(known))
	}
}
