package hunt

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/engine"
	"cartwheel/harness/search/baseline"
	"cartwheel/harness/search/hunt/result"
	"cartwheel/harness/verdict/failure"
	"cartwheel/internal/secret"
	"cartwheel/workloads/kv"
)

const (
	recordedRunsMax   = 300 // runs of one build that the state keeps
	undecidedHuntsMax = 5   // hunts that go on with one undecided failure
)

// baselineState is the part of the state that hunts with a baseline pass on.
type baselineState struct {
	Good   string `json:"good,omitempty"`    // the commit for [LastGood]
	GoodID string `json:"good_id,omitempty"` // its build
	// The commits that take the place of Good if it is lost, the best first.
	Fallbacks []string `json:"fallbacks,omitempty"`
	// The runs of some builds, by their IDs. Tonight's build may be tomorrow's baseline.
	Runs map[string][]runObservation `json:"runs,omitempty"`
	// The regressions and the undecided failures, by baselineComparison.stateKey.
	Open map[string][]suspect `json:"open,omitempty"`
}

// prepareBaseline builds the baseline, if the hunt has one, and adds it to the plan. A baseline
// that does not build is no error, but a problem that makes the hunt unknown.
func (h *Hunt) prepareBaseline(ctx context.Context, p *result.Part, earlier baselineState) (err error) {
	if h.Baseline == "" {
		return nil
	}

	env := h.Job.Env
	env.Results, env.Note = cmp.Or(h.Folder, h.Results), h.printNoteOnce
	prepare := func(old string) (err error) {
		h.baseline, err = baseline.Prepare(ctx, old, h.Job.Test, env)
		return err
	}

	old := h.Baseline
	if old == LastGood {
		p.Plan.LastGood = &result.LastGood{Head: baseline.CleanHeadCommit(ctx)}
		h.ancestors = baseline.AncestorCommits(ctx, fallbackCommitsMax/2)
	}
	switch {
	case old != LastGood:
		err = prepare(old)
	case h.NamedLastGood != "":
		old, err = prepareNamedLastGood(ctx, h.NamedLastGood, p.Plan.LastGood.Head, prepare)
	default:
		old, err = prepareLastGood(earlier, p.Plan.LastGood, prepare)
	}

	switch {
	case errors.Is(err, engine.ErrInvalid), err != nil && ctx.Err() != nil:
		return err
	case err != nil:
		h.baseline, p.Plan.Baseline.Name = nil, secret.RedactScript(cmp.Or(old, h.Baseline))
		p.Problem, p.BaselineUnusable = fmt.Sprintf("there is no baseline to compare with: %v", err), true
		return nil
	}
	b := h.baseline
	p.Plan.Baseline = result.Baseline{
		Name: b.Name, Commit: b.Commit, Rebuild: secret.RedactScript(b.RebuildCommand), First: old == "",
		Identical: old == "" || b.ID != "" && b.ID == b.CurrentID, SamePrograms: b.SamePrograms,
	}
	return nil
}

// newComparison returns nil if the hunt has no baseline.
func (h *Hunt) newComparison() *baselineComparison {
	if h.baseline == nil {
		return nil
	}
	c := &baselineComparison{identical: h.log.Part.Plan.Baseline.Identical, buildID: h.baseline.ID}
	if c.stateKey = cmp.Or(h.baseline.ID, h.baseline.Name); h.Baseline == LastGood {
		c.stateKey = LastGood
	}
	return c
}

// nextSmokeTest is the source of a short run that shows whether the baseline serves at all. If
// nodes of the current build crash or hang, which hides other errors, that build gets the same run.
func (p *planner) nextSmokeTest() (round, bool) {
	if p.comparison == nil || p.comparison.identical || p.stoppedByFailFast() {
		return round{}, false
	}

	r, done := p.faultFreeRound(forTrialStart, sweepLoadTime), len(p.roundsFor(forTrialStart))
	r.OnBaseline = done == 0
	if slices.Contains(p.offer.Workloads, kv.Unique) { // the simplest, so it meets fewest bugs
		r.Workload = kv.Unique
	}
	return r, done == 0 || done == 1 && p.hasSeenCrashOrHang()
}

// addComparisonToEntry adds to an entry what its run means for the comparison.
func (p *planner) addComparisonToEntry(
	e *logEntry, a *attempt, instances []failure.Instance, failures []failure.Failure,
) {
	r := e.Round
	e.Observed = newRunObservation(a, instances)

	if p.comparison.identical || r.OnBaseline && r.Purpose != forTrialStart && !e.Observed.Cut {
		for _, c := range filter(a.Claims, harness.ClaimResult.Missed) {
			e.BaselineMissed = append(e.BaselineMissed, c.Name)
		}
	}
	if r.OnBaseline {
		if r.Purpose == forTrialStart && a.successfulWrites() == 0 {
			e.Problem = "the baseline does not start or serve: " + strings.Join(a.Reasons, "; ")
			e.BaselineUnusable = true
		}
		return
	}

	for i, g := range e.failures() {
		if p.isNewFailure(g) {
			s := suspect{Group: g, Sighting: newObservedAnomaly(failures[i].Instance), Run: r.asRun()}
			s.setClosestFault(a.Result, failures[i].ClosestFault())
			e.Suspects = append(e.Suspects, s)
		}
	}
	if !isConfigRefusal(a.err) {
		p.addSevereDegradations(e, a.measurements, a.example())
	}
}

// saveComparison adds an entry to the state.
func (h *Hunt) saveComparison(s *baselineState, e logEntry) {
	c, b := h.planner.comparison, h.baseline

	if h.NamedLastGood != "" { // the next hunt compares with it too, unless this one passes
		s.Good, s.GoodID = b.Commit, b.ID
	}

	runs := map[string][]runObservation{}
	for _, id := range []string{b.ID, b.CurrentID, s.GoodID} {
		runs[id] = s.Runs[id]
	}
	if id := b.CurrentID; e.Observed != nil {
		if e.Round.OnBaseline {
			id = b.ID
		}
		runs[id] = append(runs[id][max(0, len(runs[id])+1-recordedRunsMax):], *e.Observed)
	}
	maps.DeleteFunc(runs, func(id string, all []runObservation) bool { return id == "" || all == nil })
	s.Runs = runs

	var open []suspect
	for _, f := range c.suspects {
		if listed := c.groupFor(f).Comparison; f.carriesOverToNextHunt() && listed.Answer != "" && listed.SameAs == "" {
			open = append(open, *f)
		}
	}
	s.Open = map[string][]suspect{LastGood: s.Open[LastGood]}
	s.Open[c.stateKey] = open

	if e.End {
		h.advanceLastGoodCommit(s)
	}
}
