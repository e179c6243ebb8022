package realnodes

import (
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/suite"
	"cartwheel/internal/engine"
	"cartwheel/nemesis"
)

// lasting are the effects after which a later round on the same nodes could be blamed for what an
// earlier fault did.
const lasting = harness.DisturbsDisk | harness.SkewsClocks | harness.RunsUserCode

// moving are the effects of faults during which a store moves or rewrites data.
const moving = harness.ChangesMembers | harness.RunsTask

// A pattern is a way to arrange the faults of a round.
type pattern struct {
	name string
	// Its share of the rounds, for a store whose replicas may differ until they are repaired, and
	// for any other. The first gets more rounds with replicas that are behind, and with moving
	// data.
	withRepair, without float64

	takes    func(fault) bool
	kindsMax int    // in one round
	namesMax int    // of one kind
	overlap  string // see [engine.OverlapRandom]
	own      bool   // only for nodes that the hunt starts
}

// The patterns. Moving data takes several times as long as the others, so it does not come early.
var (
	inTurn = &pattern{
		name: "one fault at a time", withRepair: 4, without: 3,
		takes:    func(f fault) bool { return !f.does(lasting | moving) },
		kindsMax: 3, namesMax: 3, overlap: engine.OverlapNone,
	}
	// Nodes restart at once, and writes are in flight.
	rapid = &pattern{
		name: "rapid restarts", withRepair: 3.5, without: 8,
		takes:    func(f fault) bool { return f.does(harness.KillsNodes) && !f.isSequence() },
		kindsMax: 1, namesMax: 3, own: true,
	}
	// Further faults are aimed at the moving data, see [planner.aimed].
	movingData = &pattern{
		name: "moving data", withRepair: 2.5, without: 2,
		takes:    func(f fault) bool { return f.does(moving) },
		kindsMax: 2, namesMax: 1, overlap: engine.OverlapWindows,
	}
	lastingFaults = &pattern{
		name: "lasting faults", withRepair: 2.6, without: 2,
		takes:    func(f fault) bool { return f.does(lasting) && !f.damages() },
		kindsMax: 2, namesMax: 3, overlap: engine.OverlapNone,
	}
	overlapping = &pattern{
		name: "overlapping faults", withRepair: 1.5, without: 1.5,
		takes: func(f fault) bool {
			return !f.does(lasting|harness.ChangesMembers) && !f.isSequence()
		},
		kindsMax: 3, namesMax: 2,
	}
	// A node may then stay down, so no other fault follows but a restart.
	damagedFiles = &pattern{
		name: "damaged files", withRepair: 0.9, without: 1,
		takes: fault.damages, kindsMax: 1, namesMax: 1,
	}
	// A few clients write one register as fast as they can, so that its writes reach the replicas
	// in different orders. At other rates a write has mostly ended before the next one of its key.
	contention = &pattern{
		name: "contention", withRepair: 1, without: 1,
		takes:    func(f fault) bool { return f == fault{nemesis.PauseKind, "stutter"} },
		kindsMax: 1, namesMax: 1, own: true,
	}

	patterns = []*pattern{
		inTurn, rapid, movingData, lastingFaults, overlapping, damagedFiles, contention,
	}
)

// A fault is a named fault, such as "disk=full". Without a name it stands for the default faults of
// its kind.
type fault struct{ kind, name string }

// faultsOf returns the single faults of some choices.
func faultsOf(choices []suite.FaultChoice) (all []fault) {
	for _, c := range choices {
		whole := fault{kind: c.Kind}
		// An offer does not list the hooks of a target file.
		if len(c.Names) == 0 || !c.Only && whole.does(harness.RunsTask) {
			all = append(all, whole)
			continue
		}
		for _, name := range c.Names {
			all = append(all, fault{c.Kind, name})
		}
	}
	return all
}

func (f fault) String() string { return strings.TrimSuffix(f.kind+"="+f.name, "=") }

func (f fault) does(effects harness.Effect) bool {
	return f.kind != engine.AllNemeses && engine.Test{Nemesis: f.kind}.Does(effects)
}

func (f fault) isSequence() bool { return nemesis.IsSequence(f.kind, f.name) }
func (f fault) damages() bool    { return nemesis.DamagesFiles(f.kind, f.name) }

// telling has the faults that published bugs of Dynamo-like stores need most often. They leave a
// replica behind, take away a quorum, lose what no replica has on disk, or interrupt a write.
var telling = []string{
	"partition=isolate", "partition=halves", "pause=one", "kill=one", "kill=minority",
	"kill=all", "power=all", "crash=power-all", "crash=call", "crash=function", "crash=cleanup",
	"disk=full", "membership=join", "membership=leave",
}

// weight says how often a fault should be tried, compared to others.
func (f fault) weight() float64 {
	if f.name == "" || f.isSequence() || slices.Contains(telling, f.String()) {
		return 3
	}
	return 1
}

// An outline says which faults a round has, and how they are arranged.
type outline struct {
	*pattern
	faults []fault
}

// admits reports whether the pattern allows a further fault. A sequence needs all the time of its
// kind.
func (o outline) admits(f fault) bool {
	kinds, names := []string{f.kind}, 1
	for _, other := range o.faults {
		switch {
		case other.kind == f.kind && (f.isSequence() || other.isSequence() || f == other):
			return false
		case other.kind == f.kind:
			names++
		case !slices.Contains(kinds, other.kind):
			kinds = append(kinds, other.kind)
		}
	}
	return len(kinds) <= o.kindsMax && names <= o.namesMax
}

// with returns the outline with a further fault.
func (o outline) with(f fault) outline {
	o.faults = append(slices.Clip(o.faults), f)
	return o
}

// nemesis returns the faults as --nemesis takes them.
func (o outline) nemesis() string {
	var list []string
	for _, f := range o.faults {
		i := slices.IndexFunc(list, func(s string) bool { return strings.HasPrefix(s, f.kind+"=") })
		if i < 0 {
			list = append(list, f.String())
		} else {
			list[i] += "+" + f.name
		}
	}
	return strings.Join(list, ",")
}
