package repro

import (
	"context"
	"fmt"
	"math"
	"math/big"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/checker/crash"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/verdict/failure"
)

const (
	// missChanceMax is the accepted chance that a bug passes its regression test.
	missChanceMax = 0.05
	// verifyRunsMax limits the runs of a very rare failure.
	verifyRunsMax = 50
)

// missChance returns the probability that n runs all pass although the store has the bug. The
// failure rate is only an estimate from a few replays, so the probability for each run comes from
// Laplace's rule of succession, counting the runs before it as passed.
func (c Case) missChance(n int) float64 {
	chance := 1.0
	for i := range n {
		chance *= float64(c.Tries-c.Shown+1+i) / float64(c.Tries+2+i)
	}
	return chance
}

// RequiredPasses returns how often the case must pass until its failure counts as fixed.
func (c Case) RequiredPasses() int { return c.runsForMissChance(missChanceMax, verifyRunsMax) }

// runsForMissChance returns the smallest number of runs for which missChance does not exceed
// chance. The second argument is an upper limit for the result.
func (c Case) runsForMissChance(chance float64, most int) int {
	n := 1
	for n < most && c.missChance(n) > chance {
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
	// Others lists the other failures that the test's runs have shown. A run's folder is kept for a
	// new failure, but not for a known failure.
	Others []OtherFailure
}

// An OtherFailure is a failure that a regression test is not about.
type OtherFailure struct {
	Name  string
	Known bool
	Dir   string
}

// A regressionCheck is the state of one regression test.
type regressionCheck struct {
	Verdict
	run    Runner
	c      Case
	triage failure.Triage

	knownMatch        string // a known failure that matches the same anomaly as the case's failure
	hits              int    // the runs that have shown either knownMatch or the case's failure
	passedControlRuns int    // runs without faults that have passed

	// For a crash: the name of a different new crash, and the number of runs that had such a crash.
	otherCrash     string
	otherCrashRuns int
}

// VerifyFixed runs a case until its failure occurs, at most runs times. The verdict is only about
// the case's own failure. Other failures are listed in Verdict.Others.
func (run Runner) VerifyFixed(ctx context.Context, c Case, runs int, known failure.Known) (Verdict, error) {
	v := regressionCheck{run: run, c: c, triage: failure.Triage{Known: known}}
	for n := 1; n <= runs; n++ {
		decided, err := v.runOnce(ctx, n)
		if err != nil {
			return v.conclude(harness.Unknown, "it could not be tested"), err
		}
		if decided {
			return v.Verdict, nil
		}
	}

	why := "not seen in " + story.Count(runs, "run", "runs")
	switch {
	case v.knownMatch != "":
		return v.conclude(harness.Unknown, "it cannot be told from the known "+v.knownMatch), nil
	case 2*v.otherCrashRuns > runs:
		return v.conclude(harness.Unknown, why+", but the new "+v.otherCrash+" may be the same bug, "+
			"or hide it: fix that one, or accept it as known"), nil
	case c.Shown == 0:
		return v.conclude(harness.Unknown, why+", but no replay has ever shown it: save it again "+
			"from a checkout that has the bug"), nil
	}

	why += fmt.Sprintf("; the bug had shown in %d of %d, so an unfixed store would pass "+
		"with a chance of about %.0f%%", c.Shown, c.Tries, math.Ceil(100*c.missChance(runs)))
	return v.conclude(harness.Valid, why), nil
}

func (v *regressionCheck) conclude(verdict harness.Verdict, why string) Verdict {
	v.Verdict.Verdict, v.Why = verdict, why
	return v.Verdict
}

// runOnce makes the n-th run, and reports whether that decides the test.
func (v *regressionCheck) runOnce(ctx context.Context, n int) (decided bool, err error) {
	res, shows, err := v.run.RunUntilConclusive(ctx, v.c)
	own, knownMatch := v.c.attributeAnomalies(res, v.triage.Known)
	keep := v.recordOtherFailures(res, own || knownMatch != "")
	switch {
	case err != nil:
		v.Dir = res.Dir
		return false, err
	case shows && own:
		v.Dir = res.Dir
		v.conclude(harness.Invalid, fmt.Sprintf("it failed in run %d", n))
		return true, nil
	case shows && knownMatch != "":
		v.Dir, v.knownMatch = res.Dir, knownMatch
		v.hits++
		return v.compareWithControl(ctx, n)
	case !keep:
		RemoveRunFolder(res)
	}
	return false, nil
}

// recordOtherFailures adds the other failures of a run, and reports whether one is new.
func (v *regressionCheck) recordOtherFailures(res harness.Result, shows bool) (isNew bool) {
	failures := v.triage.Classify(failure.InstancesInRun(res, v.c.earlierFaultKinds()))
	newCrash := func(f failure.Failure) bool { return !f.Known && f.Checker == crash.Name }
	if i := slices.IndexFunc(failures, newCrash); i >= 0 && v.c.Checker == crash.Name {
		v.otherCrash = failures[i].Name
		v.otherCrashRuns++
	}

	for _, f := range failures {
		noted := slices.ContainsFunc(v.Others, func(o OtherFailure) bool { return o.Name == f.Name })
		if noted || shows && f.HasName(v.c.symptom()) {
			continue
		}
		other := OtherFailure{Name: f.Name, Known: f.Known}
		if !f.Known {
			other.Dir = res.Dir
			isNew = true
		}
		v.Others = append(v.Others, other)
	}
	return isNew
}

// attributeAnomalies decides which failure explains the anomalies of a run that have the case's
// symptom. own is true if one of those anomalies matches no other known failure, and so counts as
// the case's failure. Otherwise knownMatch is the known failure that matches an anomaly from the
// case's own checker, if there is such an anomaly.
func (c Case) attributeAnomalies(res harness.Result, known failure.Known) (own bool, knownMatch string) {
	others := slices.DeleteFunc(known.Names(), func(name string) bool { return c.isListedAs(name, known) })
	for _, in := range c.matchingInstances(res) {
		name := in.Among(others)
		if name == "" {
			return true, ""
		}
		if c.Checker == "" || c.Checker == in.Checker {
			knownMatch = name
		}
	}
	return false, knownMatch
}

// isListedAs reports whether a name in the list of known failures refers to the case's own failure,
// assuming that the name has the case's symptom. The name may have fewer kinds of fault than the
// case's name: earlier releases named a case after all its faults, while a hunt used only some of
// those faults.
func (c Case) isListedAs(name string, known failure.Known) bool {
	kinds := failure.Parse(name).Kinds
	foreign := func(kind string) bool { return !slices.Contains(c.faultKinds(), kind) }
	return c.Failure == c.symptom() || // a crash is identified by its site
		known.EntryOf(name) == known.EntryOf(c.Failure) ||
		!slices.ContainsFunc(kinds, foreign) && (len(kinds) > 0 || len(c.faultKinds()) == 0) ||
		failure.Parse(name).AnyFault && failure.Parse(name).Workload == c.workload()
}

// compareWithControl is called when the n-th run has an anomaly that could be either the case's
// failure or the known failure v.knownMatch. compareWithControl makes control runs with fewer
// faults to distinguish the two failures, and reports whether the control runs decide the test.
func (v *regressionCheck) compareWithControl(ctx context.Context, n int) (decided bool, err error) {
	control := v.c
	control.Earlier = nil
	control.Claims = nil // some claims are checked only under faults that the control run lacks

	if len(failure.Parse(v.knownMatch).Kinds) > 0 { // the known failure cannot occur without its faults
		control.Run = v.c.WithOnlyKinds(v.c.faultKinds())
		res, shows, err := v.run.RunUntilConclusive(ctx, control)
		if own, _ := control.attributeAnomalies(res, v.triage.Known); shows && own {
			v.Dir = res.Dir
			v.conclude(harness.Invalid, "it failed without the faults of the known "+v.knownMatch)
			return true, nil
		}
		RemoveRunFolder(res)
		return false, err
	}
	control.Run = v.c.WithOnlyKinds(nil)
	for ; v.passedControlRuns < n; v.passedControlRuns++ {
		res, shows, err := v.run.RunUntilConclusive(ctx, control)
		RemoveRunFolder(res)
		if shows || err != nil {
			v.conclude(harness.Unknown,
				"it cannot be told from the known "+v.knownMatch+", which a control run has shown")
			return true, err
		}
	}
	if FisherPValue(v.hits, n, 0, n) > missChanceMax {
		return false, nil
	}
	v.conclude(harness.Invalid, fmt.Sprintf("it failed in %d of %d runs, and in none without faults", v.hits, n))
	return true, nil
}

// FisherPValue returns the probability that the first of two groups of runs gets this many of the
// failures, or more, although both groups fail equally often (Fisher's exact test, one-sided).
func FisherPValue(failed, runs, otherFailed, otherRuns int) float64 {
	all, ways := failed+otherFailed, new(big.Int)
	for n := failed; n <= min(all, runs); n++ {
		ways.Add(ways, new(big.Int).Mul(binomial(runs, n), binomial(otherRuns, all-n)))
	}
	chance, _ := new(big.Rat).SetFrac(ways, binomial(runs+otherRuns, all)).Float64()
	return chance
}

func binomial(n, k int) *big.Int { return new(big.Int).Binomial(int64(n), int64(k)) }
