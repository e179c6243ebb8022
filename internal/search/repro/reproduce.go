package repro

import (
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/runner"
	"cartwheel/internal/engine"
	"cartwheel/internal/search/failure"
)

// unknownMax is the number of inconclusive runs in a row after which a try is given up.
const unknownMax = 3

// ErrInconclusive means that runs neither showed a failure nor tested for it.
var ErrInconclusive = errors.New("inconclusive")

// A Runner runs a case once, on new nodes if it starts them.
type Runner func(context.Context, Case) (harness.Result, error)

// tested reports whether a run would have shown a failure that occurred: it ended, all checkers
// decided, and each kind of fault took effect.
func tested(res harness.Result) bool {
	var verified []harness.Fault
	for _, r := range res.Faults {
		if r.Evidence.Proven() {
			verified = append(verified, r.Fault)
		}
	}
	undecided := func(f harness.Finding) bool { return f.Verdict == harness.Unknown }
	return res.Verdict == harness.Valid ||
		(res.Verdict == harness.Invalid || res.Thin) && res.Trouble == "" &&
			!slices.ContainsFunc(res.Findings, undecided) &&
			slices.Equal(failure.Kinds(verified), failure.Kinds(res.Plan.Schedule))
}

// shownBy reports whether a run has the case's failure. One of its earlier runs may have the same
// symptom under other faults, which is another failure.
func (c Case) shownBy(res harness.Result) bool {
	_, found := failure.Find(res, c.symptom())
	return found && !slices.ContainsFunc(failure.Under(res), func(kind string) bool {
		return !slices.Contains(failure.Kinds(c.Faults), kind)
	})
}

// Discard removes the folder of a run. One that stays does no harm, so there is no error.
func Discard(res harness.Result) { _ = os.RemoveAll(res.Dir) }

// Try runs a case until a run is conclusive, and returns that run.
func (run Runner) Try(ctx context.Context, c Case) (res harness.Result, shows bool, err error) {
	for n := 1; ctx.Err() == nil; n++ {
		res, err = run(ctx, c)
		shows = c.shownBy(res)
		switch {
		case errors.Is(err, engine.ErrInvalid), errors.Is(err, runner.ErrRefused),
			errors.Is(err, runner.ErrNotCleanedUp):
			return res, false, err
		case ctx.Err() != nil:
		case shows || err == nil && tested(res):
			return res, shows, nil
		case err != nil && res.Dir == "": // as when the store does not build
			return res, false, err
		case n == unknownMax:
			return res, false, fmt.Errorf("%d runs in a row were %w: %s", n, ErrInconclusive,
				strings.Join(res.Reasons, "; "))
		}
		Discard(res)
	}
	return harness.Result{}, false, context.Cause(ctx)
}

// A Reproduction is the result of [Runner.Reproduce].
type Reproduction struct {
	Case   Case           // the one that showed the failure, with its counts; else the original
	Result harness.Result // the last run that showed it; the others are removed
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

// Reproduce replays a case until it has shown its failure want times, or for at most so many
// conclusive tries. It takes turns with the run alone, a longer one, and the run after the earlier
// ones, and stays with the first that fails. The result is valid even with an error.
func (run Runner) Reproduce(ctx context.Context, c Case, want, tries int) (Reproduction, error) {
	c.Shown, c.Tries = 0, 0
	alone := &Reproduction{Case: Case{Failure: c.Failure, Run: c.Run}}
	turns := []*Reproduction{alone, alone, {
		Case: Case{Failure: c.Failure, Run: c.doubled()}, how: " of twice the length",
	}}
	if len(c.Earlier) > 0 {
		turns = append(turns, &Reproduction{Case: c, how: " after the earlier runs of its nodes"})
	}
	out := Reproduction{Case: c}
	for out.Tries < tries && out.Case.Shown < want {
		v := turns[out.Tries%len(turns)]
		res, shows, err := run.Try(ctx, v.Case)
		if errors.Is(err, ErrInconclusive) && v != alone && len(turns) > 1 {
			Discard(res)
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
			turns, out.Result, res = []*Reproduction{v}, res, out.Result
		}
		Discard(res)
		if v.Case.Shown > 0 {
			out.Case, out.how = v.Case, v.how
		}
	}
	return out, nil
}
