package realnodes

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/suite"
	"cartwheel/internal/engine"
	"cartwheel/internal/engine/option"
	"cartwheel/internal/search/repro"
	"cartwheel/nemesis"
	"cartwheel/nemesis/schedule"
	"cartwheel/workloads/together"
)

// oldRounds returns rounds that repeat the failures of earlier hunts: unlisted ones first, then
// those that can be shrunk further, and then the oldest. They get about a sixth of the budget, or
// half of the seeds.
func (h *Hunt) oldRounds(s state) (rounds []round) {
	listed := func(name string) int { return min(1, len(h.known.EntryOf(name))) }
	names := slices.SortedFunc(maps.Keys(s.Failures), func(a, b string) int {
		return cmp.Or(listed(a)-listed(b), s.Failures[b].Shrinks-s.Failures[a].Shrinks,
			cmp.Compare(s.Failures[a].Last, s.Failures[b].Last), cmp.Compare(a, b))
	})
	var taken []repro.Run
	var load time.Duration
	for _, name := range names {
		old := s.Failures[name].Run
		if 2*len(rounds) >= h.Seeds/h.Parts || h.Budget > 0 && 3*load > h.Budget/6 {
			break
		}
		if slices.ContainsFunc(taken, old.Equal) {
			continue
		}
		r, err := h.oldRound(old, filepath.Join(h.Folder, fmt.Sprintf("faults-%d.json", len(rounds))))
		if err != nil {
			h.Say("  not repeating %s: %v", name, err)
			continue
		}
		h.Say("  seed %d repeats %s, last seen %s", h.First+uint64(len(rounds)), name,
			s.Failures[name].Last)
		rounds, taken, load = append(rounds, r), append(taken, old), load+r.Time
	}
	return rounds
}

// oldRound returns a round with the load and the faults of an old run, which it writes to a file.
// The state may come from a shared cache, so it only chooses among what this hunt could draw.
func (h *Hunt) oldRound(old repro.Run, file string) (round, error) {
	r, t := round{Knobs: h.Knobs}, old.Test
	unmixable := func(name string) bool { return !h.offer.Traits[name].Mixable }
	if !slices.Contains(h.offer.Workloads, t.Workload) &&
		slices.ContainsFunc(strings.Split(t.Workload, together.Separator), unmixable) {
		return r, fmt.Errorf("this hunt has no workload %s", t.Workload)
	}
	var kinds []string
	for _, f := range old.Faults {
		i := slices.IndexFunc(h.offer.Faults, func(c suite.FaultChoice) bool {
			return f.Kind == nemesis.ScriptKind && f.Name == c.Kind ||
				f.Kind == c.Kind && (h.offer.Own && !c.Only || slices.Contains(c.Names, f.Name))
		})
		if i < 0 || f.Upgrade && r.UpgradeFrom == "" {
			return r, fmt.Errorf("this hunt has no fault %s=%s", f.Kind, f.Name)
		}
		kinds = append(kinds, h.offer.Faults[i].Kind)
	}
	slices.Sort(kinds)
	r.Nemesis = cmp.Or(strings.Join(slices.Compact(kinds), ","), engine.NoNemesis)
	r.Workload, r.Time, r.Schedule = t.Workload, cmp.Or(r.Time, t.Time), file
	if h.offer.Own {
		r.adopt(t, h.offer)
	}
	data, err := schedule.Encode(old.Faults)
	if err == nil {
		err = os.WriteFile(file, data, 0o644)
	}
	if err != nil {
		return r, err
	}
	return r, suite.Check(r.Knobs)
}

// adopt takes from a test what [planner.draw] would choose.
func (r *round) adopt(t engine.Test, offer suite.Offer) {
	r.Rate, r.Concurrency = cmp.Or(r.Rate, t.Rate), cmp.Or(r.Concurrency, t.Concurrency)
	r.Round = suite.Round{FaultsUntil: t.FaultsUntil, OpsUntil: t.OpsUntil}
	if slices.Contains(offer.Sizes, t.Nodes) {
		r.Nodes = cmp.Or(r.Nodes, t.Nodes)
	} else if offer.Smallest > 0 && t.Nodes == offer.Smallest {
		r.useSmallest(offer)
	}
	for _, setting := range t.Settings {
		name, value, _ := strings.Cut(setting, "=")
		if slices.Contains(offer.Values[name], value) {
			r.Settings = withSetting(r.Settings, name, value)
		}
	}
	for _, flag := range []string{
		"fault-time", "gap-time", harness.AdjustWrites, harness.AdjustKeys, harness.AdjustValueSize,
		"unusual-keys", "overlap",
	} {
		o, _ := option.Named(flag)
		for _, value := range o.Values(&t) {
			r.set(flag, value)
		}
	}
	r.allowShedding()
}
