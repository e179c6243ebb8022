package realnodes

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/suite"
	"cartwheel/internal/search/hunt"
	"cartwheel/nemesis"
	"cartwheel/workloads/kv"
	"cartwheel/workloads/together"
)

// A round whose faults take turns is filled to turnsTime, or for a slow store to about turnsMin
// faults. Shorter rounds would spend most of their time on the final reads.
const turnsTime, turnsMin = 40 * time.Second, 5

// A planner chooses the rounds of a hunt: old failures, follow-ups of leads, and otherwise what has
// been tried least. It varies only what the user's knobs leave open. It is not safe for concurrent
// use.
type planner struct {
	offer   suite.Offer
	knobs   suite.Knobs
	rand    *rand.Rand
	before  map[string]int // how often earlier hunts have planned each choice and combination
	planned map[string]int // the same for this hunt
	// by seed: the part of planned whose round has not ended, or was cut off
	unfinished map[uint64]map[string]int

	faultFree  []string     // the rows of the workloads that have run without faults
	avoided    [][][]string // for each symptom, the kinds of fault that each of its names needs
	nodesFail  bool         // some failure is a crash or a hang
	controlDue bool         // the next round leaves out those of one symptom
	controls   uint64       // decides whose turn it is, and continues from night to night

	unsupported []string // see [Hunt.dropUnsupported]

	old     []round
	begun   bool // a round has been drawn
	leads   leads
	varied  suite.Knobs // knobs, with the size and the settings of the present cluster
	rateMax float64
}

func newPlanner(o suite.Offer, k suite.Knobs, first uint64, s state) *planner {
	o.ValueLimit = cmp.Or(o.ValueLimit, valueLimit)
	p := &planner{
		offer: o, knobs: k, rand: rand.New(rand.NewPCG(first, s.Rounds)), before: s.Planned,
		planned: map[string]int{}, controls: first + s.Rounds, rateMax: saturatingRate,
		unfinished: map[uint64]map[string]int{}, leads: leads{hasTrial: map[string]bool{}},
	}
	p.varyCluster()
	return p
}

// next returns the next round. Its load should fit into the time that is left, unless that is 0.
func (p *planner) next(seed uint64, left time.Duration) round {
	earlier := maps.Clone(p.planned)
	r := p.choose(seed, left)
	p.unfinished[seed] = minus(p.planned, earlier)
	return r
}

// tried returns the counts that later hunts go on from. They must not put off what this one has
// planned but had no time for.
func (p *planner) tried() map[string]int {
	counts := p.planned
	for _, part := range p.unfinished {
		counts = minus(counts, part)
	}
	return counts
}

// minus returns the counts that are left without a part of them.
func minus(counts, part map[string]int) map[string]int {
	left := map[string]int{}
	for name, n := range counts {
		if n > part[name] {
			left[name] = n - part[name]
		}
	}
	return left
}

func (p *planner) choose(seed uint64, left time.Duration) (r round) {
	if len(p.old) > 0 {
		r, p.old = p.old[0], p.old[1:]
		r.Seed = seed
		return r
	}
	if r, due := p.followUp(seed); due {
		return r
	}
	// Whatever was tried before, the store may have changed, so the first round is the most
	// telling.
	before := p.before
	if !p.begun {
		p.before = nil
	}
	_, offered := split(p.offer.Faults, p.nextAvoided()...)
	o := p.outline(faultsOf(offered), cmp.Or(p.knobs.Time, left))
	workloads := p.workloads(o)
	p.before = before
	p.begun = true
	// A round in which nodes keep failing tests little else, so only every eighth has the cause.
	if p.nodesFail && seed%8 != 7 {
		workloads = p.withoutSuspects(workloads)
	}
	r = p.draw(o, workloads, seed)
	if p.shrinksCluster(o) {
		r.useSmallest(p.offer)
	}
	p.count(r, o.faults, 1)
	if r.endsCluster() {
		p.varyCluster()
	}
	return r
}

// shrinksCluster decides whether a round runs on the smallest cluster. There a fault hits a replica
// of every key, and restarts and final reads cost less. Only the usual one has fallback nodes.
func (p *planner) shrinksCluster(o outline) bool {
	if !o.small || p.offer.Smallest == 0 {
		return false
	}
	return leastTried(p, []bool{true, false}, func(small bool) (float64, []string) {
		if small {
			return 1.5, []string{o.name + " on the smallest cluster"}
		}
		return 1, []string{o.name + " on the usual cluster"}
	})
}

// count adds to how often some faults of a round have been planned, in general and in its pattern.
func (p *planner) count(r round, faults []fault, by int) {
	if r.outline.pattern == inTurn && r.heavy() && r.form == largeValues {
		return // availability is not checked, so these faults must come again
	}
	for _, f := range faults {
		if r.outline.pattern != shortFaults { // or it would put off the long ones
			p.planned[hunt.FaultRow(f.String())] += by
		}
		p.planned[combination(f, r.outline.name)] += by
	}
}

// noteResult counts a round as tried. It takes back the faults whose turn did not come, because the
// store took long to recover from the others.
func (p *planner) noteResult(r round, res harness.Result) {
	delete(p.unfinished, r.Seed)
	skipped := slices.DeleteFunc(slices.Clone(r.outline.faults), func(f fault) bool {
		return slices.ContainsFunc(res.Faults, func(begun harness.FaultRecord) bool {
			return f.kind == begun.Fault.Kind || f.kind == begun.Fault.Name // that of a script
		})
	})
	if r.follows == "" && len(skipped) < len(r.outline.faults) {
		p.count(r, skipped, -1)
	}
}

// patterns returns those that are possible with some faults.
func (p *planner) patterns(faults []fault) []*pattern {
	return slices.DeleteFunc(slices.Clone(patterns), func(pt *pattern) bool {
		return pt.own && !p.offer.Own || pt == contention && len(p.registers()) == 0 ||
			!slices.ContainsFunc(faults, func(f fault) bool { return p.takes(pt, f) })
	})
}

// takes reports whether a pattern may have a fault. Only the instant of a crash or a power loss
// counts, so where restarts can be rapid, a longer turn for them would be wasted.
func (p *planner) takes(pt *pattern, f fault) bool {
	instant := f.kind == nemesis.CrashKind || f.kind == nemesis.PowerKind
	return pt.takes(f) && (pt != inTurn || !instant || !p.offer.Own)
}

// outline chooses a pattern, and fills it with the faults that it has had least.
func (p *planner) outline(faults []fault, longest time.Duration) outline {
	possible := ranked(p, p.patterns(faults), func(pt *pattern) (float64, []string) {
		if p.offer.Repairs {
			return pt.withRepair, []string{pt.name}
		}
		return pt.without, []string{pt.name}
	})
	// The limit only keeps a pattern from the end of a hunt. Its faults are cut short otherwise.
	i := slices.IndexFunc(possible, func(pt *pattern) bool {
		return pt != movingData || longest == 0 || p.knobs.Time > 0 || longest > 3*turnsTime/2
	})
	o := outline{pattern: possible[max(i, 0)]}
	p.planned[o.name]++
	length := max(turnsTime, turnsMin*(p.offer.Notice+4*time.Second))
	length = min(length, cmp.Or(longest, length))
	fits := func(o outline) bool {
		return len(o.faults) == 1 || o.overlap == "" || o.pattern == shortFaults ||
			p.offer.Turns && p.timeForTurns(o) <= length
	}
	for _, f := range ranked(p, faults, func(f fault) (float64, []string) {
		return f.weight(), []string{combination(f, o.name), hunt.FaultRow(f.String())}
	}) {
		if p.takes(o.pattern, f) && o.admits(f) && fits(o.with(f)) {
			o = o.with(f)
		}
	}
	return p.complete(o, faults)
}

// complete adds the faults that a pattern needs beside its own, and orders them.
func (p *planner) complete(o outline, offered []fault) outline {
	var more []fault
	switch {
	case o.pattern == movingData && p.offer.Own: // these can be aimed
		more = []fault{
			{nemesis.KillKind, "one"},
			{nemesis.PartitionKind, "isolate"},
			{nemesis.PacketKind, "slow"},
			{nemesis.PacketKind, "reset"},
		}
	case o.pattern == maintenance && p.offer.Own:
		more = []fault{{nemesis.KillKind, "one"}, {nemesis.PartitionKind, "isolate"}}
	case o.pattern == damagedFiles: // the node must lead, because a follower would be repaired
		more = []fault{{nemesis.KillKind, nemesis.Promote}}
	}
	for _, f := range more {
		if slices.Contains(offered, f) {
			o = o.with(f)
		}
	}
	// Checks of availability and expiry exempt the rest of a run after some lasting faults.
	o.faults = shuffled(p.rand, o.faults)
	last := func(f fault) int {
		return slices.IndexFunc([]harness.Effect{harness.ChangesMembers, lasting}, f.does)
	}
	slices.SortStableFunc(o.faults, func(a, b fault) int { return last(a) - last(b) })
	return o
}

// workloads returns those of a round: mostly all that can be mixed.
func (p *planner) workloads(o outline) []string {
	if o.pattern == contention {
		return shuffled(p.rand, p.registers())[:1]
	}
	mixed := strings.Join(p.mixable(), together.Separator)
	names := p.offer.Workloads
	if len(p.mixable()) > 1 {
		names = append(slices.Clone(names), mixed)
	}
	// A workload that runs alone has the whole load.
	name := leastTried(p, names, func(name string) (float64, []string) {
		rows := []string{o.name + " in " + name, hunt.WorkloadRow(name)}
		switch {
		case o.pattern == rapid && name == kv.Unique: // it shows every write that a crash loses
			return 16, rows[:1]
		case name == mixed:
			return 8, rows[:1]
		case !p.offer.Traits[name].Mixable:
			return 3, rows
		}
		return 1, rows
	})
	if name == mixed {
		return p.mixable()
	}
	return []string{name}
}

// mixable returns the workloads that can run at once.
func (p *planner) mixable() []string {
	return slices.DeleteFunc(slices.Clone(p.offer.Workloads), func(name string) bool {
		return !p.offer.Traits[name].Mixable
	})
}

// registers returns the workloads in which clients overwrite each other's values.
func (p *planner) registers() []string {
	return slices.DeleteFunc(slices.Clone(p.offer.Workloads), func(name string) bool {
		return name != "register" && name != "cas-register"
	})
}

// varyCluster chooses the size of the next cluster, and the store's settings.
func (p *planner) varyCluster() {
	k := p.knobs
	if sizes := p.offer.Sizes; len(sizes) > 0 && k.Nodes == 0 {
		k.Nodes = leastTried(p, sizes, func(n int) (float64, []string) {
			return 1, []string{fmt.Sprint(n, " nodes")}
		})
	}
	for _, name := range slices.Sorted(maps.Keys(p.offer.Values)) {
		value := leastTried(p, p.offer.Values[name], func(v string) (float64, []string) {
			return 1, []string{name + "=" + v}
		})
		k.Settings = withSetting(k.Settings, name, value)
	}
	p.varied = k
}

// ranked sorts choices by how often they were planned, divided by their weight, and ties at random.
// describe returns the weight of a choice, and the names under which it is counted: here, and
// optionally in general.
func ranked[T any](p *planner, choices []T, describe func(T) (float64, []string)) []T {
	rank := func(choice T) float64 {
		weight, names := describe(choice)
		n := 1
		for i, name := range names {
			count := p.before[name] + p.planned[name]
			if i > 0 { // or a choice that is common elsewhere would never come here
				count = min(count, 2)
			}
			n += count
		}
		return float64(n) / weight
	}
	choices = shuffled(p.rand, choices)
	slices.SortStableFunc(choices, func(a, b T) int { return cmp.Compare(rank(a), rank(b)) })
	return choices
}

// leastTried returns the first choice of [ranked], and counts it.
func leastTried[T any](p *planner, choices []T, describe func(T) (float64, []string)) T {
	choice := ranked(p, choices, describe)[0]
	_, names := describe(choice)
	for _, name := range names {
		p.planned[name]++
	}
	return choice
}

// withSetting adds a setting to a list, unless the list has it.
func withSetting(list, name, value string) string {
	if strings.Contains(","+list, ","+name+"=") {
		return list
	}
	return strings.TrimSuffix(name+"="+value+","+list, ",")
}

func shuffled[T any](r *rand.Rand, list []T) []T {
	list = slices.Clone(list)
	r.Shuffle(len(list), func(i, j int) { list[i], list[j] = list[j], list[i] })
	return list
}
