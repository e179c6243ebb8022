package hunt

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/engine"
	"cartwheel/harness/history/legacy"
	"cartwheel/harness/launch"
	"cartwheel/harness/search/repro"
	"cartwheel/harness/verdict/failure"
	"cartwheel/nemesis"
	"cartwheel/nemesis/schedule"
)

func (p *planner) nextEarlyOldFailure() (round, bool) { return p.nextOldFailureWithin(time.Minute) }
func (p *planner) nextOldFailure() (round, bool)      { return p.nextOldFailureWithin(forever) }

// nextOldFailureWithin returns a round that repeats a failure of an earlier hunt: unlisted ones first,
// then those that can be shrunk further, and then the oldest. They get about a sixth of the budget, but
// at most limit, or half of the seeds. With a baseline, the replays take their place.
func (p *planner) nextOldFailureWithin(limit time.Duration) (round, bool) {
	plan, old, taken := p.part.Plan, p.earlier.Failures, p.roundsFor(forOldFailure)
	var spent time.Duration
	for _, r := range taken {
		spent += 3 * r.Time // a failing run takes about three times its load
	}

	usedUp := plan.Budget > 0 && spent > min(plan.Budget/6, limit) ||
		2*len(taken) >= plan.Seeds/plan.Parts
	if usedUp || p.comparison != nil || p.part.Number > 0 || !p.mayStartSeed(p.replayAndShrinkReserve()) {
		return round{}, false
	}

	listed := func(name string) int { return min(1, len(p.known.EntryOf(name))) }
	for _, name := range slices.SortedFunc(maps.Keys(old), func(a, b string) int {
		return cmp.Or(listed(a)-listed(b), old[b].Shrinks-old[a].Shrinks,
			cmp.Compare(old[a].Last, old[b].Last), cmp.Compare(a, b))
	}) {
		same := func(r *round) bool { return old[r.About].Equal(old[name].Run) }
		if r, err := p.roundFromOldRun(old[name].Run); err == nil && !slices.ContainsFunc(taken, same) {
			r.Purpose, r.About, r.Seed = forOldFailure, name, p.seed
			return r, true
		}
	}
	return round{}, false
}

// roundFromOldRun returns a round with the load and the faults of a run of an earlier hunt. The
// state may come from a shared cache, so the run may only choose among what this hunt could draw.
func (p *planner) roundFromOldRun(old repro.Run) (round, error) {
	r := round{Test: p.userChoices, Faults: append([]harness.Fault{}, schedule.AsRecorded(old.Faults)...)}
	r.Seed, r.Workload, r.Episode = old.Test.Seed, old.Test.Workload, old.Test.Episode
	if r.isEpisode() && len(p.possibleEpisodes()) == 0 {
		return r, errors.New("this hunt has no episodes")
	}
	if !p.offersWorkloads(r) {
		return r, fmt.Errorf("this hunt has no workload %s", r.Workload)
	}

	for _, f := range old.Faults {
		if f.Kind == nemesis.DiskKind {
			f.Name = legacy.DiskFault(f.Name)
		}
		offered := slices.ContainsFunc(p.offer.Faults, func(c launch.FaultChoice) bool {
			return f.Kind == nemesis.ProgramKind && f.Name == c.Kind ||
				f.Kind == c.Kind && (p.offer.StartsNodes && !c.NeedsNames || slices.Contains(c.Names, f.Name))
		})
		if !offered || f.Upgrade && r.UpgradeFrom == "" {
			return r, fmt.Errorf("this hunt has no fault %s=%s", f.Kind, f.Name)
		}
	}

	r.Nemesis = nemesisFlagFor(old.Faults)
	r.Time = max(r.Time, old.Test.Time) // the faults must fit
	if p.offer.StartsNodes {
		r.copyLoadFrom(old.Test, p.offer)
	}
	return r, nil
}

func (p *planner) offersWorkloads(r round) bool {
	return slices.Contains(p.offer.Workloads, r.Workload) || containsAll(p.mixableWorkloads(), r.workloads())
}

// nemesisFlagFor returns the value of --nemesis for replaying a schedule.
func nemesisFlagFor(faults []harness.Fault) string {
	var kinds []string
	for _, f := range faults {
		if f.Kind == nemesis.ProgramKind {
			f.Kind = f.Name
		}
		kinds = append(kinds, f.Kind)
	}
	return cmp.Or(strings.Join(failure.Union(kinds), ","), engine.NoNemesis)
}

// copyLoadFrom takes from a test what [planner.drawRound] would choose.
func (r *round) copyLoadFrom(t engine.Test, offer launch.Offer) {
	setDefault(&r.Rate, t.Rate)
	setDefault(&r.Concurrency, t.Concurrency)
	setDefault(&r.Writes, t.Writes)
	setDefault(&r.Keys, t.Keys)
	setDefault(&r.ValueSize, t.ValueSize)
	setDefault(&r.UnusualKeys, t.UnusualKeys)
	setDefault(&r.Overlap, t.Overlap)
	setDefault(&r.FaultTime, t.FaultTime)
	setDefault(&r.GapTime, t.GapTime)
	r.FaultsUntil, r.OpsUntil = t.FaultsUntil, t.OpsUntil

	if r.Nodes == 0 {
		r.useClusterSize(t.Nodes, offer)
	}

	r.Settings = filter(t.Settings, func(setting string) bool {
		name, value, _ := strings.Cut(setting, "=")
		return slices.Contains(offer.Values[name], value)
	})
	r.skipAvailabilityIfHeavy()
}
