package realnodes

import (
	"math/rand/v2"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/suite"
	"cartwheel/nemesis"
)

// lasting are the effects after which a later round on the same nodes could be blamed for what an
// earlier fault did.
const lasting = harness.DisturbsDisk | harness.SkewsClocks | harness.ChangesMembers |
	harness.RunsUserCode

// A theme is the main fault of a round: a kind, one sequence of kills, or crashes at functions.
type theme struct {
	suite.FaultChoice
	sequence  bool
	functions bool // only crashes at functions
}

func does(c suite.FaultChoice, effects harness.Effect) bool {
	kind := c.Kind
	if nemesis.IsScript(kind) {
		kind = nemesis.ScriptKind
	}
	return harness.Fault{Kind: kind}.Does(effects)
}

// weight returns how often a theme occurs in one pass over the deck. Partitions and crashes find
// most of the known bugs, and a crash at a point finds them more often than one at a random time.
func (t theme) weight() int {
	switch {
	case t.sequence || does(t.FaultChoice, lasting):
		return 1
	case t.functions:
		return 6
	case t.Kind == nemesis.CrashKind || does(t.FaultChoice, harness.BlocksLinks):
		return 3
	case does(t.FaultChoice, harness.KillsNodes):
		return 2
	}
	return 1
}

// rank orders the kinds of the first cycle.
func (t theme) rank() int {
	switch {
	case does(t.FaultChoice, lasting):
		return 4
	case does(t.FaultChoice, harness.BlocksLinks):
		return 0
	case t.Kind == nemesis.CrashKind:
		return 1
	case does(t.FaultChoice, harness.KillsNodes):
		return 2
	}
	return 3
}

// themeAt returns the theme of a hunt's n-th round, and the number of its cycle.
//
// Cycle 0 has every kind once, the likely ones first. Each further cycle has the themes by their
// weights, shuffled. Faults with lasting effects end their cluster, so they close a cycle: the
// cluster ages until then.
func themeAt(o suite.Offer, n uint64) (t theme, cycle uint64) {
	var kinds, deck, last []theme
	for _, c := range o.Faults {
		kinds = append(kinds, theme{FaultChoice: c})
		// A store has thousands of functions and few calls, so functions get rounds of their own.
		if c.Kind == nemesis.CrashKind && len(c.Names) > 1 &&
			slices.Contains(c.Names, nemesis.AtFunction) {
			only := suite.FaultChoice{Kind: c.Kind, Names: []string{nemesis.AtFunction}, Only: true}
			kinds = append(kinds, theme{FaultChoice: only, functions: true})
		}
	}
	slices.SortStableFunc(kinds, func(a, b theme) int { return a.rank() - b.rank() })
	if n < uint64(len(kinds)) {
		return kinds[n], 0
	}
	for _, t := range kinds {
		if does(t.FaultChoice, lasting) {
			last = append(last, t)
			continue
		}
		deck = append(deck, slices.Repeat([]theme{t}, t.weight())...)
		for _, name := range t.Names {
			if nemesis.IsSequence(t.Kind, name) {
				only := suite.FaultChoice{Kind: t.Kind, Names: []string{name}, Only: true}
				deck = append(deck, theme{FaultChoice: only, sequence: true})
			}
		}
	}
	n -= uint64(len(kinds))
	length := uint64(len(deck) + len(last))
	cycle = 1 + n/length
	r := rand.New(rand.NewPCG(cycle, 1))
	r.Shuffle(len(deck), func(i, j int) { deck[i], deck[j] = deck[j], deck[i] })
	r.Shuffle(len(last), func(i, j int) { last[i], last[j] = last[j], last[i] })
	return append(deck, last...)[n%length], cycle
}
