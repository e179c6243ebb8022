package hunt

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"time"

	"cartwheel/harness/engine"
	"cartwheel/harness/launch"
	"cartwheel/harness/search/hunt/result"
	"cartwheel/harness/verdict/failure"
	"cartwheel/nemesis/episode"
)

// A planner has everything that sources may know. It is not safe for concurrent use.
type planner struct {
	// The setup. The offer shrinks as runs show what the store cannot do.
	offer       launch.Offer
	userChoices engine.Test // the choices that the user has made, which hold for all rounds
	plainKeys   bool        // the user has turned unusual keys off
	known       failure.Known
	overtime    time.Duration // see Hunt.Overtime
	deadline    time.Duration // the elapsed time at which runs are stopped; 0: never

	// What is derived from the log.
	log        []*logEntry
	part       *result.Part
	earlier    persistentState // as the hunt found it when it began
	tried      map[string]int  // how often this hunt has made each choice
	rateMax    float64
	comparison *baselineComparison // nil without a baseline

	episodes      []episode.Episode // see [planner.possibleEpisodes]
	episodesOffer string            // for which they were selected

	// The present choice.
	elapsed time.Duration
	running []round
	seed    uint64
	hasSeed bool
	rand    *rand.Rand
	chosen  map[string]int // becomes round.Choices
	// The store may have changed since earlier hunts, so the first draw ignores their counts, and
	// takes what finds most bugs.
	firstDraw bool
}

func newPlanner(o launch.Offer, user engine.Test, part *result.Part) *planner {
	o.ValueLimit = cmp.Or(o.ValueLimit, defaultValueLimit)
	return &planner{
		offer: o, userChoices: withChoices(engine.Test{}, user), part: part,
		tried: map[string]int{}, rateMax: saturatingRate,
	}
}

// applyEntry takes the next entry of the log.
func (p *planner) applyEntry(e logEntry) {
	p.log = append(p.log, &e)
	if e.Earlier != nil {
		p.earlier = *e.Earlier
	}

	addCounts(p.tried, e.Round.Choices)
	if e.ValueMax > 0 {
		p.offer.ValueLimit = min(p.offer.ValueLimit, e.ValueMax)
	}
	if e.RateMax > 0 {
		p.rateMax = min(p.rateMax, e.RateMax)
	}

	p.offer.Workloads = without(p.offer.Workloads, e.Unsupported)
	if e.Leaderless {
		_, p.offer.Faults = splitFaultChoices(p.offer.Faults, p.faultsOnLeader()...)
	}
	if e.Stuck != nil { // another membership change would only use up the budget
		_, p.offer.Faults = splitFaultChoices(p.offer.Faults, e.Stuck.Fault.Kind)
	}
	if p.comparison != nil {
		p.comparison.applyEntry(p, e)
	}
}

// next returns the round to begin after some time of the hunt, beside those that are running.
func (p *planner) next(elapsed time.Duration, running []round) (round, bool) {
	return p.nextFrom(elapsed, running, allSources...)
}

func (p *planner) nextFrom(elapsed time.Duration, running []round, sources ...roundSource) (round, bool) {
	p.elapsed, p.running, p.hasSeed = elapsed, running, false
	for seed := range result.UncountedSeeds(*p.part) {
		if !slices.ContainsFunc(running, func(r round) bool { return r.Seed == seed && r.countsAsSeedRun() }) {
			p.seed, p.hasSeed = seed, true
			break
		}
	}
	p.firstDraw = p.drawnRoundCount() == 0
	if p.part.Problem != "" {
		return round{}, false
	}
	return p.firstProposal(sources...)
}

func (p *planner) resetChoiceState() {
	p.rand, p.chosen = rand.New(rand.NewPCG(p.seed, p.earlier.Rounds)), map[string]int{}
}

// roundsFor returns the rounds that have ended or are running, with one of some purposes.
func (p *planner) roundsFor(purposes ...roundPurpose) (all []*round) {
	for _, e := range p.log {
		if slices.Contains(purposes, e.Round.Purpose) {
			all = append(all, &e.Round)
		}
	}
	for i, r := range p.running {
		if slices.Contains(purposes, r.Purpose) {
			all = append(all, &p.running[i])
		}
	}
	return all
}

// finishedEntriesOf returns the entries of the seeds that had a pattern, and were not cut off.
func (p *planner) finishedEntriesOf(pt *faultPattern) []*logEntry {
	return filter(p.log, func(e *logEntry) bool {
		return e.Round.Pattern == pt.name && e.Summary != nil && !e.Extra && !e.Summary.EndedEarly
	})
}

// handledEntries returns the indices of the entries whose round has ended or is running.
func (p *planner) handledEntries(purposes ...roundPurpose) map[int]bool {
	indices := map[int]bool{}
	for _, r := range p.roundsFor(purposes...) {
		indices[r.Answers] = true
	}
	return indices
}

// drawnRoundCount returns the number of rounds that this hunt has drawn, without their repeats.
func (p *planner) drawnRoundCount() int {
	return len(filter(p.roundsFor(forSearch), func(r *round) bool { return r.Answers == 0 }))
}

func (p *planner) isNewFailure(g result.Group) bool {
	return g.Name != "" && p.known.Failures[g.Name] == ""
}

// failsHunt reports whether a failure makes the hunt invalid.
func (p *planner) failsHunt(g result.Group) bool {
	return p.isNewFailure(g) && (p.comparison == nil || p.comparison.isRegression(g.Name))
}

// stoppedByFailFast reports whether --fail-fast has ended the search.
func (p *planner) stoppedByFailFast() bool {
	return p.part.Plan.FailFast && slices.ContainsFunc(p.part.Groups, p.failsHunt)
}

// newTriage returns a triage that knows the failures so far. It lacks the provisional names.
func (p *planner) newTriage() *failure.Triage {
	t := &failure.Triage{
		Known: p.known, WorkloadIfFaultFree: len(p.offer.Workloads) > 1,
		AlwaysNameWorkload: p.comparison != nil,
	}
	for _, g := range p.part.Groups {
		if p.isNewFailure(g) && g.Checker != "" {
			t.New = append(t.New, g.Name)
		}
	}
	return t
}

// failureNames returns the names of all known and new failures.
func (p *planner) failureNames() []string { return append(p.known.Names(), p.newTriage().New...) }

// timesChosen returns how often a choice was made, in this hunt and in earlier ones.
func (p *planner) timesChosen(choice string) int {
	if p.firstDraw {
		return p.timesChosenInThisHunt(choice)
	}
	return p.timesChosenInThisHunt(choice) + p.earlier.Planned[choice]
}

func (p *planner) timesChosenInThisHunt(choice string) int {
	n := p.tried[choice]
	for _, r := range p.running {
		n += r.Choices[choice]
	}
	return n
}

// rankByLeastTried sorts choices by how often they were made, divided by their weight, and ties at
// random. describe returns the weight of a choice, and the names under which it is counted: in the
// present pattern, and optionally in general.
func rankByLeastTried[T any](p *planner, choices []T, describe func(T) (float64, []string)) []T {
	rank := func(choice T) float64 {
		weight, names := describe(choice)
		n := 1 + p.timesChosen(names[0])
		for _, general := range names[1:] {
			n += min(p.timesChosen(general), 2) // or a choice that is common elsewhere would never come
		}
		return float64(n) / weight
	}
	choices = shuffledCopy(p.rand, choices)
	slices.SortStableFunc(choices, func(a, b T) int { return cmp.Compare(rank(a), rank(b)) })
	return choices
}

// chooseLeastTried returns the first choice of [rankByLeastTried], and counts it.
func chooseLeastTried[T any](p *planner, choices []T, describe func(T) (float64, []string)) T {
	choice := rankByLeastTried(p, choices, describe)[0]
	_, names := describe(choice)
	for _, name := range names {
		p.chosen[name]++
	}
	return choice
}

func shuffledCopy[T any](r *rand.Rand, list []T) []T {
	list = slices.Clone(list)
	r.Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
	return list
}

// filter returns a new list of the items to keep.
func filter[T any](list []T, keep func(T) bool) []T {
	return slices.DeleteFunc(slices.Clone(list), func(item T) bool { return !keep(item) })
}

func without(list, unwanted []string) []string {
	return filter(list, func(item string) bool { return !slices.Contains(unwanted, item) })
}

func intersection(a, b []string) []string {
	return filter(a, func(item string) bool { return slices.Contains(b, item) })
}

func containsAll(list, wanted []string) bool {
	return !slices.ContainsFunc(wanted, func(item string) bool { return !slices.Contains(list, item) })
}
