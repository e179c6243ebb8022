package repro

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/checker/crash"
	"cartwheel/harness/engine"
	"cartwheel/harness/finding/doubt"
	"cartwheel/harness/runner"
	"cartwheel/harness/verdict"
	"cartwheel/harness/verdict/failure"
	"cartwheel/workloads/together"
)

// inconclusiveStreakMax is the number of inconclusive runs in a row after which a try is given up.
const inconclusiveStreakMax = 3

// ErrInconclusive means that runs neither showed a failure nor tested for it.
var ErrInconclusive = errors.New("inconclusive")

// A Runner runs a case once. A Runner that starts the nodes itself uses new nodes for each call.
type Runner func(context.Context, Case) (harness.Result, error)

// whyUntested returns why a run could not have detected the case's failure, or "" if the run was a
// valid test. A run with other failures is still a valid test, if it had the check, the faults and
// the load that the case needs.
func (c Case) whyUntested(res harness.Result) string {
	switch {
	case res.Verdict == harness.Unknown && !res.Thin, res.Trouble != "", doubt.Has(res, doubt.LoadEndedEarly):
		return cmp.Or(res.Trouble, strings.Join(res.Reasons, "; "), "a run had no verdict")
	case c.hasTooFewOperations(res):
		return fmt.Sprintf("only %d operations succeeded, and %d when it was saved", res.Stats.OK, c.Operations)
	}

	for _, kind := range failure.FaultKinds(res.Plan.Schedule) {
		needed := slices.Contains(c.faultKinds(), kind) || res.Verdict != harness.Invalid
		if !slices.ContainsFunc(res.Faults, func(r harness.FaultRecord) bool {
			return failure.FaultKind(r.Fault) == kind && (r.Evidence.IsVerified() || !needed && r.Evidence.Injected > 0)
		}) {
			return "no fault of the kind " + kind + " was verified"
		}
	}

	if why := WhyCrashPointsMissed(res); why != "" && !c.PointsOptional {
		return why
	}
	return c.whyUnchecked(res)
}

// missedAllCrashPoints reports whether a run had crash points, and reached none of them.
func missedAllCrashPoints(res harness.Result) bool {
	reached := func(r harness.FaultRecord) bool { return r.Evidence.Reached != nil }
	return WhyCrashPointsMissed(res) != "" && !slices.ContainsFunc(res.Faults, reached)
}

// WhyCrashPointsMissed returns why a replay has not tested its crash points, or "". A node that
// misses its point is killed at another instant, where the bug may not show. Some points are rare,
// so a replay with many points need only reach most of them, as long as all their functions still
// exist.
func WhyCrashPointsMissed(res harness.Result) string {
	reached := make(map[string]bool) // by the name of the point
	for _, r := range res.Faults {
		if name := r.Evidence.MissingFunction; name != "" {
			return "the store's program no longer has the function " + name + ", which is a crash point"
		}
		if p := r.Fault.Point; p != nil && p.Call != harness.AnyPoint && p.Function != harness.AnyPoint {
			reached[p.String()] = reached[p.String()] || r.Evidence.Reached != nil
		}
	}

	missed := slices.DeleteFunc(slices.Sorted(maps.Keys(reached)), func(name string) bool { return reached[name] })
	if len(missed) == 0 || 2*len(missed) < len(reached) {
		return ""
	}
	return "no node came to the crash point " + strings.Join(missed, ", or ")
}

// hasTooFewOperations reports whether a run completed too few operations, compared with the run
// that showed the failure. The threshold is higher for a crash, which often needs a certain amount
// of data. The original run ended soon after the crash, so that run wrote little more than the
// necessary amount.
func (c Case) hasTooFewOperations(res harness.Result) bool {
	switch {
	case c.Checker != crash.Name:
		return res.Stats.OK < c.Operations/2
	case res.Verdict == harness.Valid: // Try then doubles the length of the run
		return res.Stats.OK < c.Operations
	}
	return res.Stats.OK < c.Operations*3/4
}

// whyUnchecked says why a run lacks the check that found the case's failure, or returns "".
func (c Case) whyUnchecked(res harness.Result) string {
	if failure.IsDegradation(c.Failure) && len(c.measuredDegradations(res)) == 0 {
		return "the run could not have shown " + c.Failure
	}

	for _, name := range c.Claims {
		if !slices.ContainsFunc(res.Claims, func(claim harness.ClaimResult) bool {
			return claim.Name == name && claim.Checker == c.Checker &&
				(claim.Outcome == harness.ClaimHeld || claim.Outcome == harness.ClaimViolated)
		}) {
			return fmt.Sprintf("the claim %q, which was violated, was not checked", name)
		}
	}
	ran := c.Checker == ""
	for _, f := range res.Findings {
		if c.Checker != "" && f.Checker != c.Checker {
			continue
		}
		if f.Verdict == harness.Unknown || f.Unchecked && c.Checker != "" {
			return fmt.Sprintf("the checker %q decided nothing: %s", f.Checker, f.Summary)
		}
		ran = true
	}
	if !ran {
		return fmt.Sprintf("the checker %q, which found the failure, did not run", c.Checker)
	}
	return ""
}

// isShownBy reports whether a result has the case's failure. The result may come from one of the
// case's earlier runs. If that run scheduled kinds of fault that the case's main run lacks, the
// same symptom counts as a different failure.
func (c Case) isShownBy(res harness.Result) bool {
	found := len(c.matchingInstances(res)) > 0
	return found && !slices.ContainsFunc(failure.FaultKinds(res.Plan.Schedule), func(kind string) bool {
		return !slices.Contains(failure.FaultKinds(c.Faults), kind)
	})
}

// errFailureReproduced interrupts a run that has served its purpose.
var errFailureReproduced = errors.New("the failure has shown")

// RunUntilFailure calls run, and cancels run's context as soon as run reports an anomaly for which
// wanted returns true. run must report its progress to the function that it receives.
func RunUntilFailure(
	ctx context.Context,
	wanted func(harness.Anomaly) bool,
	run func(context.Context, func(runner.Progress)) (harness.Result, error),
) (harness.Result, error) {
	ctx, interrupt := context.WithCancelCause(ctx)
	defer interrupt(nil)
	res, err := run(ctx, func(p runner.Progress) {
		if p.Violation != nil && wanted(*p.Violation) {
			interrupt(errFailureReproduced)
		}
	})
	if errors.Is(context.Cause(ctx), errFailureReproduced) && !errors.Is(err, runner.ErrNotCleanedUp) {
		err = nil
	}
	return res, err
}

// MatchesAnomaly reports whether an anomaly has the case's symptom, in the case's workload. One
// anomaly is not enough for a case with AtLeast.
func (c Case) MatchesAnomaly(a harness.Anomaly) bool {
	if w := c.workload(); w != "" && len(c.workloads()) > 1 && together.Owner(a.Key) != w {
		return false
	}
	return c.AtLeast <= 1 && failure.Symptom{Anomaly: a}.HasName(c.symptom())
}

// RemoveRunFolder removes the folder of a run. It ignores errors, because a leftover folder does no
// harm.
func RemoveRunFolder(res harness.Result) { _ = os.RemoveAll(res.Dir) }

// RunUntilConclusive runs a case until a run is conclusive, and returns that run.
func (run Runner) RunUntilConclusive(ctx context.Context, c Case) (res harness.Result, shows bool, err error) {
	for n := 1; ctx.Err() == nil; n++ {
		res, err = run(ctx, c)
		res = verdict.Presume(res)
		shows = c.isShownBy(res)
		switch {
		case errors.Is(err, engine.ErrInvalid), errors.Is(err, runner.ErrRefused),
			errors.Is(err, runner.ErrNotCleanedUp):
			return res, false, err
		case ctx.Err() != nil:
		case shows || err == nil && c.whyUntested(res) == "":
			return res, shows, nil
		case err != nil && res.Dir == "": // as when the store does not build
			return res, false, err
		case n == inconclusiveStreakMax:
			return res, false, fmt.Errorf("%d runs in a row were %w: %s",
				n, ErrInconclusive, cmp.Or(c.whyUntested(res), strings.Join(res.Reasons, "; ")))
		case res.Verdict == harness.Valid && c.hasTooFewOperations(res): // the store has become slower
			c.Run = c.withDoubleLength()
		}
		RemoveRunFolder(res)
	}
	return harness.Result{}, false, context.Cause(ctx)
}

// A Reproduction is the result of [Runner.Reproduce].
type Reproduction struct {
	Case   Case           // the variant that failed, with its counts, or else the original
	Result harness.Result // the last run that showed the failure; other runs are removed
	Tries  int            // conclusive runs of all variants
	how    string
}

// String says how often the failure showed again.
func (r Reproduction) String() string {
	if r.Case.Shown == 0 {
		return fmt.Sprintf("failed again in 0 of %d replays", r.Tries)
	}
	return fmt.Sprintf("failed again in %d of %d replays%s", r.Case.Shown, r.Case.Tries, r.how)
}

// Reproduce replays a case until the failure has occurred want times, or until the number of
// conclusive runs reaches tries. Reproduce alternates between three variants: the run alone, a run
// of twice the length, and the run preceded by the earlier runs on the same nodes. Once a variant
// has failed, only that variant is replayed. The result can be used even if there is an error.
func (run Runner) Reproduce(ctx context.Context, c Case, want, tries int) (Reproduction, error) {
	c.Shown, c.Tries = 0, 0
	withoutEarlierRuns := &Reproduction{Case: c.withRun(c.Run)}
	turns := []*Reproduction{
		withoutEarlierRuns, withoutEarlierRuns, {Case: c.withRun(c.withDoubleLength()), how: " of twice the length"},
	}
	if len(c.Earlier) > 0 {
		turns = append(turns, &Reproduction{Case: c, how: " after the earlier runs of its nodes"})
	}

	out := Reproduction{Case: c}
	for out.Tries < tries && out.Case.Shown < want {
		v := turns[out.Tries%len(turns)]
		res, shows, err := run.RunUntilConclusive(ctx, v.Case)
		if errors.Is(err, ErrInconclusive) && v != withoutEarlierRuns && len(turns) > 1 {
			RemoveRunFolder(res)
			turns = slices.DeleteFunc(turns, func(o *Reproduction) bool { return o == v })
			continue
		}
		if err != nil {
			return out, err
		}

		out.Tries++
		v.Case.Tries++
		if shows {
			v.Case.Shown++
			v.Case.PointsOptional = v.Case.PointsOptional || missedAllCrashPoints(res)
			turns, out.Result, res = []*Reproduction{v}, res, out.Result
		}

		RemoveRunFolder(res)
		if v.Case.Shown > 0 {
			out.Case, out.how = v.Case, v.how
		}
	}
	return out, nil
}
