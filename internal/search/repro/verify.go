package repro

import (
	"context"
	"fmt"
	"math"

	"cartwheel/harness"
	"cartwheel/harness/checker/story"
	"cartwheel/internal/search/failure"
)

const (
	// missMax is the accepted chance that a bug passes its regression test.
	missMax = 0.05
	// verifyMax limits the runs of a very rare failure.
	verifyMax = 50
)

// missChance returns the chance that n runs all miss the failure although the bug is there. The
// rate is only estimated, so each run follows Laplace's rule of succession.
func (c Case) missChance(n int) float64 {
	chance := 1.0
	for i := range n {
		chance *= float64(c.Tries-c.Shown+1+i) / float64(c.Tries+2+i)
	}
	return chance
}

// Runs returns how often the case must pass until its failure counts as fixed.
func (c Case) Runs() int {
	n := 1
	for n < verifyMax && c.missChance(n) > missMax {
		n++
	}
	return n
}

// A Verdict is the result of a regression test: valid if the failure is fixed, and invalid if it is
// back.
type Verdict struct {
	harness.Verdict
	Why string
	Dir string // of the run that did not pass
}

// Verify runs a case until it fails, at most runs times. Another failure may hide this one, or be
// this one under a new name, so it makes the verdict unknown unless it is a known one.
func (run Runner) Verify(ctx context.Context, c Case, runs int, known failure.Known,
) (Verdict, error) {
	other := Verdict{}
	for n := 1; n <= runs; n++ {
		res, shows, err := run.Try(ctx, c)
		if err != nil {
			return Verdict{harness.Unknown, "it could not be tested", res.Dir}, err
		}
		if shows {
			return Verdict{harness.Invalid, fmt.Sprintf("it failed in run %d", n), res.Dir}, nil
		}
		if name := unlisted(res, known); name != "" && other.Why == "" {
			other = Verdict{harness.Unknown, "a run had another failure, " + name, res.Dir}
		} else {
			Discard(res)
		}
	}
	if other.Why != "" {
		return other, nil
	}
	why := "not seen in " + story.Count(runs, "run", "runs")
	if c.Shown == 0 {
		why += ", but no replay has ever shown it, so this says little"
	} else {
		why += fmt.Sprintf("; the bug showed in %d of %d, so it would pass with a chance of "+
			"about %.0f%%", c.Shown, c.Tries, math.Ceil(100*c.missChance(runs)))
	}
	return Verdict{Verdict: harness.Valid, Why: why}, nil
}

// unlisted returns the first failure of a run that is not known, or "".
func unlisted(res harness.Result, known failure.Known) string {
	for _, s := range failure.Symptoms(res) {
		name := failure.Name(s.String(), failure.Under(res))
		if known.Failures[name] == "" && known.Failures[failure.Name(s.String(), nil)] == "" {
			return name
		}
	}
	return ""
}
