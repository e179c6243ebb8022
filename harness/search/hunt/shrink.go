package hunt

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/search/hunt/result"
	"cartwheel/harness/search/replay"
	"cartwheel/harness/search/repro"
	"cartwheel/harness/search/shrink"
	"cartwheel/harness/verdict/failure"
)

const (
	// defaultShrinkTime is the time for repeating and shrinking one failure in a hunt without a
	// budget.
	defaultShrinkTime = 15 * time.Minute
	// shrinkRunsMin is the least number of runs worth giving to a failure.
	shrinkRunsMin = 5
)

// nextShrinking is the source of the rounds that make a failure smaller. Such a round is a search of
// its own, with many runs (package repro). It may correct the failure's name, but not the verdict.
func (p *planner) nextShrinking() (round, bool) {
	open := p.roundsToShrink()
	if len(open) == 0 || len(p.running) > 0 {
		return round{}, false
	}

	r := open[0]
	r.Time = defaultShrinkTime
	if p.part.Plan.Budget > 0 {
		left := min(p.timeLeft(), p.shrinkTimeLeft())
		length, overhead := p.medianRunTimeAndOverhead()
		r.Time = min(left, max(left/time.Duration(len(open)), shrinkRunsMin*length))
		if r.Time <= overhead+shortestLoad {
			r.Time = 0
		}
	}
	return r, true
}

// roundsToShrink returns a round for each run that is still to be shrunk, those with new failures
// first. The failures of one run often have one cause, so only one of them is shrunk.
func (p *planner) roundsToShrink() []round {
	var fresh, old []round
	done, runs := p.handledEntries(forShrinking), map[string]int{}
	resumes := func(g result.Group) bool {
		seen, _ := p.part.Plan.SeenBefore(g)
		return p.comparison == nil && seen.Shrinks > 0
	}

	for i, e := range p.log {
		if e.Shrunk != nil {
			runs[e.Shrunk.Samples[0].Rename]++
		}

		var wanted []result.Group
		for _, g := range filter(e.failures(), func(g result.Group) bool { return g.Checker != "" }) {
			if p.comparison != nil && !p.isFromExampleRun(g) { // other runs may show an old bug under that name
				continue
			}
			if runs[g.Name]++; runs[g.Name] <= p.part.Plan.Shrink && !done[i] {
				wanted = append(wanted, g)
			}
		}

		r := round{Purpose: forShrinking, Answers: i}
		if at := slices.IndexFunc(wanted, p.failsHunt); at >= 0 {
			r.About = wanted[at].Name
			fresh = append(fresh, r)
		} else if at := slices.IndexFunc(wanted, resumes); at >= 0 {
			r.About = wanted[at].Name
			old = append(old, r)
		}
	}
	return append(fresh, old...)
}

// isFromExampleRun reports whether the result shows a failure by the run that a group comes from.
func (p *planner) isFromExampleRun(g result.Group) bool {
	return slices.ContainsFunc(p.part.Groups, func(shown result.Group) bool {
		return shown.Name == g.Name && shown.First.Run == g.First.Run
	})
}

// shrinkTimeLeft returns what is left of the time for shrinking: a third of the budget, or a sixth
// if only known failures are waiting.
func (p *planner) shrinkTimeLeft() time.Duration {
	open := filter(p.roundsToShrink(), func(r round) bool { return !p.log[r.Answers].Round.isEpisode() })
	if len(open) == 0 {
		return 0
	}

	left := p.part.Plan.Budget / 3
	if p.known.Failures[open[0].About] != "" {
		left /= 2
	}

	for _, e := range p.log {
		if e.Shrunk != nil {
			left -= e.Took
		}
	}
	return max(left, 0)
}

// shrinkFailure reproduces and shrinks a failure for the round's time, and records the result.
func (h *Hunt) shrinkFailure(ctx context.Context, r round) {
	p, began := h.planner, time.Now()
	named := func(g result.Group) bool { return g.Name == r.About }
	g := filter(p.log[r.Answers].failures(), named)[0]
	dir := filepath.Join(h.Folder, filepath.FromSlash(g.First.Run))
	s := replay.ShrinkOptions{Path: dir, Anomaly: g.Name, Budget: r.Time, Env: h.Job.Env}
	s.Results = filepath.Dir(dir)
	s.Note = func(text string) {
		if _, printed := h.printedNotes.Load(text); !printed {
			h.Progressf("    %s", text)
		}
	}

	// The run of a known failure may have the symptom of another of its names.
	symptom := g.Symptom().String()
	if symptom != failure.Parse(g.Name).Symptom {
		s.Anomaly = symptom
	}

	// Without faults it would be another failure, if that has a name of its own.
	s.NeedsFault = p.earlier.Failures[g.Name].NeedsFault ||
		slices.ContainsFunc(p.failureNames(), func(other string) bool {
			o := failure.Parse(other)
			return other != g.Name && o.Symptom == symptom && len(o.Kinds) == 0 && !o.AnyFault
		})

	small := h.findSmallestRun(ctx, &r, s)
	if ctx.Err() != nil {
		return // a resumed hunt begins this round again
	}

	g.Samples = []result.Sample{{Example: g.First, Smallest: small}}
	h.appendEntry(logEntry{Shrunk: &g, Round: r, Took: time.Since(began)})
	h.Progressf("  seed %d: %s", g.First.Seed, small.Shape)
}

// findSmallestRun does the search, and leaves the smallest test in the round.
func (h *Hunt) findSmallestRun(ctx context.Context, r *round, s replay.ShrinkOptions) result.Smallest {
	name, first := r.About, h.planner.log[r.Answers].Round
	small := result.Smallest{Shape: "not shrunk", Size: "the budget left too little time"}
	if len(first.Faults) == 0 && len(first.workloads()) == 1 {
		small.Size = "it had no fault to remove"
		return small
	}
	if first.isEpisode() {
		small.Size = "an episode is small already"
		return small
	}
	if s.Budget == 0 {
		small.Unfinished = true
		return small
	}

	h.Progressf("  shrinking %s, for at most %v", name, s.Budget.Round(time.Second))
	h.giveUpIdleClusters(ctx)
	ctx, cancel := context.WithTimeout(ctx, s.Budget)
	defer cancel()

	out, err := replay.Shrink(ctx, s)
	smaller := out.Outcome.Case.Size() != out.From || out.Workload != ""
	switch {
	case err == nil && (smaller || out.Outcome.Minimal):
		small = result.SummarizeShrunkRun(out.Outcome)
		small.Shape = strings.Replace(small.Shape, "no operation under", "shrunk to", 1) +
			story.With(", with only ", out.Workload)
		small.Shrunk = relativeRunPath(out.Result.Dir)
		if run, err := repro.RunOf(out.Result); err == nil {
			r.Test, r.Faults = withChoices(first.Test, run.Test), run.Faults
		}
		small.Rename = h.refineFailureName(name, out.Result)
		// The user's list and the comparison with a baseline both refer to the present name.
		if (h.known.Failures[name] != "" || h.baseline != nil) && small.Rename != "" {
			small.Size += "; a better name is " + small.Rename
			small.Rename = ""
		}
	case errors.Is(err, shrink.ErrNotShown):
		small.Size = "no replay failed"
	case err != nil && ctx.Err() == nil:
		small.Size = err.Error()
	}

	small.Unfinished, small.NeedsFault = ctx.Err() != nil, out.NeedsFault
	if out.Replays != "" {
		small.Shape = out.Replays + "; " + small.Shape
	}
	return small
}

// refineFailureName returns a better name for a failure, if its smallest run lacks the faults of
// its name. A name on the list is none: shrinking must not make a new failure known.
func (h *Hunt) refineFailureName(name string, smallest harness.Result) string {
	instances, err := repro.InstancesWithSymptom(smallest, failure.Parse(name).Symptom)
	if err != nil {
		return ""
	}
	t := h.planner.newTriage()
	t.New = []string{name}
	if failures := t.Classify(instances); len(failures) == 1 && len(t.New) == 2 {
		return failures[0].Name
	}
	return ""
}
