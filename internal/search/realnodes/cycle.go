package realnodes

import (
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/hunt"
	"cartwheel/harness/suite"
	"cartwheel/internal/engine"
	"cartwheel/nemesis"
)

// lasting are the effects after which a later round on the same nodes could be blamed for what an
// earlier fault did.
const lasting = harness.DisturbsDisk | harness.SkewsClocks | harness.RunsUserCode

// namesMax is the most faults of one kind that a round names.
const namesMax = 3

// An outline says which faults a round has, and how they are arranged.
type outline struct {
	faults    []suite.FaultChoice // one that is not Only stands for the default faults of its kind
	overlap   string              // see [engine.OverlapRandom]
	rapid     bool                // nodes restart at once, and writes are in flight
	opening   bool                // it has all workloads, at their default load
	single    bool                // it has one workload
	contended bool                // a few clients write one register at a time, as fast as they can
}

// opening returns the first rounds of a hunt, in which every kind of fault meets every workload
// that can be mixed. What earlier hunts have tried least comes first.
func (p *planner) opening() (all []outline) {
	moving := p.windows()
	rest := outline{overlap: engine.OverlapNone}
	for _, c := range shuffled(p.rand, p.offer.Faults) {
		if len(ofKinds(moving.faults, c.Kind)) == 0 {
			rest.faults = append(rest.faults, c)
		}
	}
	rest.faults = append(rest.faults, p.only(nemesis.PartitionKind, nemesis.Rotating)...)
	for _, o := range shuffled(p.rand, []outline{moving, rest}) {
		o.opening = true
		all = append(all, p.divide(o)...)
	}
	least := func(o outline) int {
		var runs []int
		for _, c := range o.faults {
			runs = append(runs, p.tried[hunt.FaultRow(c.Kind)])
		}
		return slices.Min(runs)
	}
	slices.SortStableFunc(all, func(a, b outline) int { return least(a) - least(b) })
	return all
}

// cycle returns further rounds. Moving data, replicas that are behind, and crashes are what most
// published bugs need, so they have most of the time. In a store that repairs its replicas the
// first two matter most, and have half of the rounds.
func (p *planner) cycle() (all []outline) {
	replicas := func() []outline { return shuffled(p.rand, []outline{p.windows(), p.sequences()}) }
	var outlines []outline
	if p.offer.Repairs {
		for pair := range slices.Chunk(shuffled(p.rand, p.others()), 2) {
			outlines = slices.Concat(outlines, replicas(), pair)
		}
	} else {
		outlines = shuffled(p.rand, slices.Concat(replicas(), replicas(), p.others()))
	}
	for _, o := range slices.Insert(outlines, 2, p.contention()) {
		all = append(all, p.divide(o)...)
	}
	return all
}

// others returns the rounds of a cycle that have neither windows nor sequences.
func (p *planner) others() []outline {
	brief := slices.DeleteFunc(slices.Clone(p.offer.Faults), func(c suite.FaultChoice) bool {
		return does(c, lasting)
	})
	outlines := []outline{
		{faults: p.some(brief, 2+p.rand.IntN(2))},
		{faults: p.some(brief, 1), single: true},
	}
	for _, c := range p.offer.Faults {
		own := []suite.FaultChoice{p.narrow(c, namesMax)}
		switch {
		case does(c, harness.KillsNodes):
			outlines = append(outlines, outline{faults: own, rapid: true})
		case c.Kind == nemesis.DiskKind && p.rand.IntN(3) == 0:
			outlines = append(outlines, p.damagedLeader(c))
		case does(c, lasting):
			own = append(own, p.some(brief, p.rand.IntN(2))...)
			outlines = append(outlines, outline{faults: own})
		}
	}
	// A store has thousands of functions and few calls, so functions get rounds of their own.
	functions := outline{faults: p.only(nemesis.CrashKind, nemesis.AtFunction), rapid: true}
	// So do the calls that come only every few seconds.
	cleanup := outline{faults: p.only(nemesis.CrashKind, "cleanup"), rapid: true}
	return append(outlines, functions, functions, cleanup)
}

// windows returns a round that moves data, with the faults that can be aimed at that.
func (p *planner) windows() outline {
	o := outline{
		faults:  ofKinds(p.offer.Faults, nemesis.MembershipKind, nemesis.OperatorKind),
		overlap: engine.OverlapNone,
	}
	// A replacement takes twice as long, and its lost disk excuses stale reads.
	graceful := p.only(nemesis.MembershipKind, []string{"join", "leave"}[p.rand.IntN(2)])
	if graceful != nil && p.oneIn(2) {
		o.faults = append(graceful, ofKinds(o.faults, nemesis.OperatorKind)...)
	}
	if p.offer.Own && len(o.faults)+len(p.offer.Events) > 0 {
		o.overlap = engine.OverlapWindows
	}
	// These can be aimed, except for halves, which takes several replicas of a key away at once.
	usual := map[string][]string{
		nemesis.KillKind:      {"one"},
		nemesis.PartitionKind: {"isolate", "halves"},
		nemesis.PacketKind:    {"slow", "reset"},
	}
	for _, c := range p.offer.Faults {
		if usual[c.Kind] == nil {
			continue
		}
		own := p.narrow(c, 1)
		for _, name := range usual[c.Kind] {
			if slices.Contains(c.Names, name) && !slices.Contains(own.Names, name) {
				own.Names = append(own.Names, name)
			}
		}
		o.faults = append(o.faults, own)
	}
	o.faults = shuffled(p.rand, o.faults)
	return o
}

// sequences returns a round in which replicas fall behind, and are then needed.
func (p *planner) sequences() outline {
	o := outline{overlap: engine.OverlapNone}
	for _, c := range shuffled(p.rand, p.offer.Faults) {
		names := shuffled(p.rand, c.Names)
		i := slices.IndexFunc(names, func(name string) bool {
			return nemesis.IsSequence(c.Kind, name)
		})
		if i >= 0 {
			o.faults = append(o.faults, p.only(c.Kind, names[i])...)
		} else if c.Kind == nemesis.PauseKind || c.Kind == nemesis.StallKind {
			o.faults = append(o.faults, p.narrow(c, namesMax))
		}
	}
	return o
}

// contention returns a round in which writes of one key reach its replicas in different orders. At
// the rates of other rounds, a write has mostly ended before the next one of its key begins.
func (p *planner) contention() outline {
	if !p.offer.Own || len(p.registers()) == 0 {
		return outline{}
	}
	return outline{faults: p.only(nemesis.PauseKind, "stutter"), contended: true}
}

// damagedLeader returns a round in which a node with damaged files must lead. A follower would be
// repaired.
func (p *planner) damagedLeader(disk suite.FaultChoice) outline {
	for _, name := range shuffled(p.rand, disk.Names) {
		if nemesis.DamagesFiles(disk.Kind, name) {
			promote := p.only(nemesis.KillKind, nemesis.Promote)
			return outline{faults: append(p.only(disk.Kind, name), promote...)}
		}
	}
	return outline{faults: []suite.FaultChoice{p.narrow(disk, namesMax)}}
}

// divide spreads the kinds of an outline over several rounds, if their turns do not fit into one.
func (p *planner) divide(o outline) (parts []outline) {
	for rest := o.faults; len(rest) > 0; rest = rest[len(o.faults):] {
		o.faults = rest
		for len(o.faults) > 1 && o.overlap != "" &&
			(!p.offer.Turns || p.longest > 0 && p.timeForTurns(o) > p.longest) {
			o.faults = o.faults[:len(o.faults)-1]
		}
		parts = append(parts, o)
	}
	return parts
}

// some returns a few faults of up to n random kinds.
func (p *planner) some(from []suite.FaultChoice, n int) (chosen []suite.FaultChoice) {
	for _, c := range shuffled(p.rand, from)[:min(n, len(from))] {
		chosen = append(chosen, p.narrow(c, namesMax))
	}
	return chosen
}

// narrow returns a kind with its default faults, or with a few of the least tried ones.
// Sequences are left to their own rounds, unless the user has named nothing else.
func (p *planner) narrow(c suite.FaultChoice, most int) suite.FaultChoice {
	names := slices.DeleteFunc(shuffled(p.rand, c.Names), func(name string) bool {
		return nemesis.IsSequence(c.Kind, name)
	})
	// The offer does not list the hooks of a target file.
	if len(names) == 0 || !c.Only && (does(c, harness.RunsTask) || p.rand.IntN(4) == 0) {
		return c
	}
	row := func(name string) string { return hunt.FaultRow(c.Kind + "=" + name) }
	names = names[:min(len(names), 6)] // or one that never takes effect would always be chosen
	slices.SortStableFunc(names, func(a, b string) int { return p.tried[row(a)] - p.tried[row(b)] })
	names = names[:1+p.rand.IntN(min(most, len(names)))]
	for _, name := range names {
		p.tried[row(name)]++
	}
	return suite.FaultChoice{Kind: c.Kind, Names: names, Only: true}
}

// only returns one named fault, or none if it is not offered.
func (p *planner) only(kind, name string) []suite.FaultChoice {
	for _, c := range ofKinds(p.offer.Faults, kind) {
		if slices.Contains(c.Names, name) {
			return []suite.FaultChoice{{Kind: kind, Names: []string{name}, Only: true}}
		}
	}
	return nil
}

func ofKinds(choices []suite.FaultChoice, kinds ...string) []suite.FaultChoice {
	return slices.DeleteFunc(slices.Clone(choices), func(c suite.FaultChoice) bool {
		return !slices.Contains(kinds, c.Kind)
	})
}

func does(c suite.FaultChoice, effects harness.Effect) bool {
	return c.Kind != engine.AllNemeses && engine.Test{Nemesis: c.Kind}.Does(effects)
}

// nemesis returns the faults as --nemesis takes them.
func (o outline) nemesis() string {
	var list []string
	for _, c := range o.faults {
		if c.Only {
			c.Kind += "=" + strings.Join(c.Names, "+")
		}
		list = append(list, c.Kind)
	}
	return strings.Join(list, ",")
}
