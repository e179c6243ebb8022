package realnodes

import (
	"cmp"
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
	small    bool   // mostly on the smallest cluster, see [planner.shrinksCluster]
}

// The patterns. Moving data takes twice as long as the others, so it does not come first. But many
// bugs need it, and a store that settles slowly gets only four rounds in ten minutes.
var (
	inTurn = &pattern{
		name: "one fault at a time", withRepair: 4, without: 3,
		takes:    func(f fault) bool { return !f.does(lasting|moving) && !f.isSequence() },
		kindsMax: 3, namesMax: 3, overlap: engine.OverlapNone,
	}
	// Further faults are aimed at the moving data, see [planner.complete].
	movingData = &pattern{
		name: "moving data", withRepair: 3.9, without: 1.9,
		takes:    func(f fault) bool { return f.does(harness.ChangesMembers) },
		kindsMax: 1, namesMax: 1, overlap: engine.OverlapWindows,
	}
	// Replicas miss writes, and are needed for quorums before they have been repaired.
	staleReplicas = &pattern{
		name: "stale replicas", withRepair: 3.8, without: 1.6,
		takes: fault.isSequence, kindsMax: 2, namesMax: 1, overlap: engine.OverlapNone, small: true,
	}
	// Nodes restart at once, and writes are in flight.
	rapid = &pattern{
		name: "rapid restarts", withRepair: 3.6, without: 8,
		takes:    func(f fault) bool { return f.does(harness.KillsNodes) && !f.isSequence() },
		kindsMax: 1, namesMax: 3, own: true, small: true,
	}
	lastingFaults = &pattern{
		name: "lasting faults", withRepair: 3.4, without: 2,
		takes:    func(f fault) bool { return f.does(lasting) && !f.damages() },
		kindsMax: 2, namesMax: 3, overlap: engine.OverlapNone, small: true,
	}
	// Faults end before the store notices them, so it makes no hints, and late messages arrive.
	shortFaults = &pattern{
		name: "short faults", withRepair: 2.6, without: 1.8,
		takes: func(f fault) bool {
			repeats := f.isSequence() || f.name == "stutter" || f.name == "flapping"
			return f.does(harness.BlocksLinks|harness.FreezesNodes) && !repeats ||
				f.kind == nemesis.StallKind
		},
		kindsMax: 3, namesMax: 3, overlap: engine.OverlapNone, own: true,
	}
	// Faults are aimed at hooks, and at the repair of a node that has returned.
	maintenance = &pattern{
		name: "maintenance", withRepair: 1.6, without: 1.4,
		takes:    func(f fault) bool { return f.does(harness.RunsTask) },
		kindsMax: 1, namesMax: 3, overlap: engine.OverlapWindows,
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
		name: "contention", withRepair: 1.55, without: 1.2,
		takes:    func(f fault) bool { return f == fault{nemesis.PauseKind, "stutter"} },
		kindsMax: 1, namesMax: 1, own: true,
	}

	patterns = []*pattern{
		inTurn, movingData, staleReplicas, rapid, lastingFaults, shortFaults, maintenance,
		overlapping, damagedFiles, contention,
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

// weights says how often faults should be tried, compared to the others. These are what published
// bugs of Dynamo-like stores need. Each line has one such condition, and begins with the fault that
// brings it about most surely.
var weights = map[string]float64{
	"pause=one": 3.5, "partition=isolate": 2.5, "kill=one": 2.5, // a replica is away
	"partition=halves": 3.5, "kill=minority": 3, // a second one is, too
	"kill=rotating": 3.5, "partition=rotating": 3.5, // a quorum needs one that is behind
	"crash=power-all": 3.6, "power=all": 3.5, "kill=all": 2.5, // no replica has it on disk
	"crash=call": 3, "crash=function": 2.5, "crash=cleanup": 2.4, // a write is interrupted
	"disk=full": 3.5, "disk=write-errors": 2.5, // a write fails
	"disk=slow": 2.5, "stall=call": 2, // a request races with a flush
	"membership=join": 3.5, "membership=leave": 3, // data moves
}

func (f fault) weight() float64 {
	usual := 1.0
	if f.name == "" || f.isSequence() {
		usual = 3
	}
	return cmp.Or(weights[f.String()], usual)
}

// An outline says which faults a round has, and how they are arranged.
type outline struct {
	*pattern
	faults []fault
}

// admits reports whether the pattern allows a further fault.
func (o outline) admits(f fault) bool {
	kinds, names := []string{f.kind}, 1
	for _, other := range o.faults {
		switch {
		case other == f:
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
