package result

import (
	"fmt"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/verdict/failure"
)

// A Baseline is the older build with which a hunt compares its failures.
type Baseline struct {
	Name   string `json:"name"`             // for people, such as "commit 1a2b3c4"
	Commit string `json:"commit,omitempty"` // if it is a Git revision
	// The shell command with which a bisection must build each commit, if any.
	Rebuild string `json:"rebuild,omitempty"`
	// The build under test is the same as the baseline, so nothing was replayed.
	Identical bool `json:"identical,omitempty"`
	// The code of the two builds differs, but their nodes run the same programs.
	SamePrograms bool `json:"same_programs,omitempty"`
	// The build under test was taken as the last good one, so there is nothing to compare with.
	First bool `json:"first,omitempty"`
}

// LastGood describes a hunt whose baseline is the last good commit.
type LastGood struct {
	Head string `json:"head,omitempty"` // the commit under test; empty if tracked files are modified
	Lost string `json:"lost,omitempty"` // the last good commit, if it no longer exists
}

// WhyLastGoodStays returns why the commit under test does not become the last good one, or "" if it
// does. The plan must have LastGood.
func (r Result) WhyLastGoodStays() string {
	switch {
	case r.Verdict != harness.Valid:
		return "this hunt has not passed"
	case r.Plan.LastGood.Head == "":
		return "the checkout has uncommitted changes"
	}

	for _, g := range r.Groups {
		if g.Comparison.KeepsLastGood {
			return g.Name + " is undecided, and the baseline has never shown it"
		}
	}
	return ""
}

// An Answer says whether a failure is new in the build under test.
type Answer string

// The answers. A regression makes a hunt invalid, and a suspected regression makes it unknown.
const (
	Regression Answer = "regression"
	Suspected  Answer = "suspected regression"
	Undecided  Answer = "undecided"
	InBaseline Answer = "already in the baseline"
)

// A Comparison is what the runs of both builds have shown about a failure.
type Comparison struct {
	Answer Answer `json:"answer"`
	// As in "it recurred in 4 of 4 replays of this build, and in 0 of 4 of the baseline".
	Evidence string `json:"evidence"`
	// Of a regression: the size from which one run shows it, if the baseline has smaller ones.
	AtLeast int `json:"at_least,omitempty"`
	// Of a regression: the harm in the worst replay of the build under test, see [Group.Harm], and
	// the most violations in a replay of the baseline.
	Harm         string `json:"harm,omitempty"`
	BaselineSize int    `json:"baseline_size,omitempty"`
	// The name of a regression that is probably the same bug.
	SameAs string `json:"same_as,omitempty"`
	// Of a suspected regression: it has recurred in replays. Otherwise the time has ended before
	// them.
	HasRecurred bool `json:"has_recurred,omitempty"`
	// Of an undecided failure: the next hunt must compare it with the same baseline.
	KeepsLastGood bool `json:"keeps_last_good,omitempty"`
}

// IsMoreUrgent reports whether an answer needs more attention than another.
func IsMoreUrgent(a, b Answer) bool {
	order := []Answer{InBaseline, Undecided, Suspected, Regression}
	return slices.Index(order, a) > slices.Index(order, b)
}

// applyComparisons copies each comparison to the group of its failure. A compared failure gets a
// group even if no run of this hunt has shown it, as when an earlier hunt has left it open.
func (p *Part) applyComparisons(compared []Group) {
	p.Groups = slices.DeleteFunc(p.Groups, func(g Group) bool { return g.Count == 0 })
	for _, c := range compared {
		mergeIntoGroups(&p.Groups, c).copyComparison(c)
	}
}

// copyComparison copies the comparison of another group. If the run that was compared has been
// kept, that run becomes the example.
func (g *Group) copyComparison(from Group) {
	g.Comparison = from.Comparison
	if from.First.Run != "" {
		g.First, g.Problem, g.Violation, g.Caveat = from.First, from.Problem, from.Violation, from.Caveat
		g.MayHaveOtherCause = g.MayHaveOtherCause && from.MayHaveOtherCause
	}
}

// tallyAgainstBaseline returns the tally from which a hunt with a baseline gets its verdict. In
// that tally, every failure except a regression counts as known. tallyAgainstBaseline also marks
// the new failures that were never compared as undecided.
func (r *Result) tallyAgainstBaseline() Tally {
	t := r.Tally
	t.Known, t.Found = t.Seeds-t.Valid-t.Unknown-t.EndedEarly, 0
	if t.Grid.hasPassedWorkload() { // a check that no build can decide leaves the other checks valid
		t.Known += t.LackingCoverage
	}

	// An old bug can keep every run from checking a claim. The report warns of such a claim.
	t.Claims = slices.DeleteFunc(slices.Clone(t.Claims), func(c ClaimRow) bool {
		return slices.Contains(r.BaselineMissed, c.Name)
	})

	isRegression := func(g Group) bool { return g.Comparison.Answer == Regression }
	for i, g := range r.Groups {
		if failure.IsDegradation(g.Name) && g.Comparison.Answer != InBaseline {
			r.Tally.Grid.addDegradation(g.Name)
		}

		switch {
		case g.Comparison.Answer == Regression:
			t.Found++
		case g.Comparison.Answer == Suspected && !slices.ContainsFunc(r.Groups, isRegression):
			r.addProblem("%s", g.Suspicion())
		case g.Comparison.Answer == "" && g.Name != "" && r.Plan.Known[g.Name] == "":
			r.Groups[i].Comparison = Comparison{Answer: Undecided, Evidence: "its run did not finish"}
		}
	}
	return t
}

// Suspicion names a suspected regression and its evidence, in one sentence.
func (g Group) Suspicion() string {
	return fmt.Sprintf("%s may be a regression: %s", g.Name, g.Comparison.Evidence)
}
