package realnodes

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/internal/engine"
	"cartwheel/internal/search/baseline"
	"cartwheel/internal/search/failure"
	"cartwheel/internal/search/hunt"
	"cartwheel/internal/search/repro"
	"cartwheel/internal/text/secret"
	"cartwheel/workloads/kv"
)

// LastGood is the baseline that stands for the last commit whose hunt had no regression and nothing
// undecided.
const LastGood = "last-good"

const (
	recordedMax = 300 // runs of one build that the state keeps
	huntsMax    = 5   // hunts that go on with one undecided failure
)

// baselineState is the part of the state that hunts with a baseline pass on.
type baselineState struct {
	Good   string `json:"good,omitempty"`    // the commit for [LastGood]
	GoodID string `json:"good_id,omitempty"` // its build
	// The runs of some builds, by their IDs. Tonight's build may be tomorrow's baseline.
	Runs map[string][]observation `json:"runs,omitempty"`
	// The regressions and the undecided failures, by comparison.key.
	Open map[string][]suspect `json:"open,omitempty"`
}

// prepareBaseline builds the baseline, if the hunt has one, and adds it to the plan. A baseline
// that does not build is no error, but a problem that makes the hunt unknown.
func (h *Hunt) prepareBaseline(ctx context.Context, p *hunt.Part, good string) (err error) {
	old := h.Baseline
	switch old {
	case "":
		return nil
	case LastGood:
		old, h.head = good, baseline.Head(ctx)
	}
	k := h.Knobs
	k.Results = cmp.Or(h.Folder, h.Results) // which is no part of the build
	h.baseline, err = baseline.Prepare(ctx, old, k, h.sayOnce)
	if h.Baseline == LastGood && errors.Is(err, baseline.ErrNoRevision) {
		h.Say("  the last good commit %s no longer exists", old)
		old = ""
		h.baseline, err = baseline.Prepare(ctx, old, k, h.sayOnce)
	}
	switch {
	case errors.Is(err, engine.ErrInvalid), err != nil && ctx.Err() != nil:
		return err
	case err != nil:
		h.baseline, p.Plan.Baseline.Name = nil, secret.HideScript(cmp.Or(old, h.Baseline))
		p.Problem = fmt.Sprintf("there is no baseline to compare with: %v", err)
		return nil
	case old == "" && h.head == "": // every hunt would be the first, and pass
		return errors.Join(h.baseline.Close(), engine.Invalidf("--baseline %s: the first hunt becomes "+
			"the baseline, so it needs a Git checkout without uncommitted changes", LastGood))
	}
	b := h.baseline
	p.Plan.Baseline = hunt.Baseline{
		Name: b.Name, Commit: b.Commit, Rebuild: secret.HideScript(b.Rebuild), First: old == "",
		Identical: old == "" || b.ID != "" && b.ID == b.CurrentID, SamePrograms: b.SamePrograms,
	}
	return nil
}

// newComparison returns nil if the hunt has no baseline.
func (h *Hunt) newComparison() *comparison {
	if h.baseline == nil {
		return nil
	}
	c := &comparison{identical: h.log.Part.Plan.Baseline.Identical, buildID: h.baseline.ID}
	if c.key = cmp.Or(h.baseline.ID, h.baseline.Name); h.Baseline == LastGood {
		c.key = LastGood
	}
	return c
}

// baselineChecks is the source of two kinds of run on the baseline: a trial start, and the replay
// of a run that would make the hunt unknown.
type baselineChecks struct{}

func (baselineChecks) next(p *planner) (round, bool) {
	if p.comparison == nil || p.comparison.identical || p.failedFast() {
		return round{}, false
	}
	if len(p.rounds(forBaselineStart)) == 0 {
		r := p.withoutFaults(forBaselineStart, largeTime)
		r.OnBaseline = true
		if slices.Contains(p.offer.Workloads, kv.Unique) { // the simplest, so it meets fewest bugs
			r.Workload = kv.Unique
		}
		return r, true
	}
	done := p.answered(forUnknownRun)
	for _, r := range p.running {
		done[r.Answers] = true
	}
	for i, e := range slices.Backward(p.log) {
		for _, replaced := range e.Replaces {
			done[replaced] = true
		}
		if e.isUnknown() && !done[i] {
			r := round{Test: e.Round.Test, Faults: e.Round.Faults, Purpose: forUnknownRun}
			r.OnBaseline, r.Answers = true, i
			return r, true
		}
	}
	return round{}, false
}

// isUnknown reports whether the entry's run would make the hunt unknown.
func (e *entry) isUnknown() bool {
	return e.Finding != nil && !e.Extra && e.Finding.Verdict == harness.Unknown && !e.Finding.Thin
}

// judgeForBaseline adds to an entry what its run means for the comparison.
func (p *planner) judgeForBaseline(e *entry, a *attempt, instances []failure.Instance,
	failures []failure.Failure,
) {
	e.Observed = observe(a, instances)
	p.judgeFunctions(e, a)
	if p.comparison.identical || e.Round.OnBaseline && e.Round.Purpose != forBaselineStart {
		for _, c := range filter(a.Claims, harness.ClaimResult.Missed) {
			e.BaselineMissed = append(e.BaselineMissed, c.Name)
		}
	}
	for i, g := range e.failures() {
		if p.isNew(g) {
			run := repro.Run{Test: e.Round.Test, Faults: e.Round.Faults}
			e.Suspects = append(e.Suspects,
				suspect{Group: g, Sighting: sightingOf(failures[i].Instance), Run: run})
		}
	}
	excuse := func(unknown *hunt.Finding, why string) {
		e.Finding.Limits = append(e.Finding.Limits, fmt.Sprintf("seed %d had no verdict, %s: %s (%s)",
			e.Seed, why, strings.Join(unknown.Reasons, "; "), unknown.Run))
	}
	switch r := e.Round; {
	case r.Purpose == forBaselineStart && a.progress() == 0:
		e.Problem = "the baseline does not start or serve: " + strings.Join(a.Reasons, "; ")
	case r.Purpose == forUnknownRun && a.Stats.OK > 0 &&
		(len(a.doubts()) > 0 || nodesFailed(a.Result)):
		e.Excuses = r.Answers
		excuse(p.log[r.Answers].Finding, "and the baseline also failed the same test, or had no verdict")
	case p.comparison.identical && e.isUnknown():
		e.Excuses = len(p.log)
		excuse(e.Finding, "but this build is the baseline")
	}
}

// saveComparison adds an entry to the state, and at the end of a clean hunt moves [LastGood].
func (h *Hunt) saveComparison(s *baselineState, e entry) {
	c, b := h.planner.comparison, h.baseline
	runs := map[string][]observation{}
	for _, id := range []string{b.ID, b.CurrentID, s.GoodID} {
		runs[id] = s.Runs[id]
	}
	if id := b.CurrentID; e.Observed != nil {
		if e.Round.OnBaseline {
			id = b.ID
		}
		runs[id] = append(runs[id][max(0, len(runs[id])+1-recordedMax):], *e.Observed)
	}
	maps.DeleteFunc(runs, func(id string, all []observation) bool { return id == "" || all == nil })
	var open []suspect
	clean := true
	for _, f := range c.suspects {
		undecided := f.answer() == hunt.Undecided
		clean = clean && !undecided && f.answer() != hunt.Regression
		if f.answer() == hunt.Regression || undecided && !f.isTooRare() && f.Hunts < huntsMax {
			open = append(open, *f)
		}
	}
	s.Runs, s.Open = runs, map[string][]suspect{LastGood: s.Open[LastGood]}
	s.Open[c.key] = open
	if e.End && clean && h.head != "" {
		if r, err := hunt.Merge(h.Folder, h.UnknownOK); err == nil && r.Verdict == harness.Valid {
			s.Good, s.GoodID = h.head, b.CurrentID
		}
	}
}
