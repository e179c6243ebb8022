package realnodes

import (
	"math"
	"slices"
	"strings"
	"time"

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

// A pattern is a way to arrange the faults of a round. Its row has all its rules.
type pattern struct {
	name string

	takes    func(fault) bool
	kindsMax int // in one round
	namesMax int // of one kind
	// leavesToRapid has the kinds for which only the instant counts. Where restarts can be rapid, a
	// longer turn for them would be wasted.
	leavesToRapid []string
	companions    []fault // are added to every round, if the hunt has them
	overlap       string  // see [engine.OverlapRandom]
	// brief says that the faults are shortened to fit into one round. They do not count as tried in
	// general, because that would put off their full turn.
	brief bool

	own   bool // only for nodes that the hunt starts
	small bool // mostly on the smallest cluster, see [planner.shrinksCluster]

	faultMillis, gapMillis span          // zero: as the store needs
	load                   time.Duration // zero: long enough for the store to notice a fault
	needsTime              time.Duration // of the budget; other patterns are cut short instead

	workloads []string // a round has one of these; nil: any, mostly mixed
	forms     []string // of its data; nil: all
	// traffic chooses the rate and the clients; nil: [planner.usualTraffic].
	traffic func(*planner, *round)
}

// A span is a range from which a number is drawn.
type span struct{ low, high int }

var (
	killOne = fault{nemesis.KillKind, "one"}
	isolate = fault{nemesis.PartitionKind, "isolate"}

	inTurn = &pattern{
		name:     "one fault at a time",
		takes:    func(f fault) bool { return !f.does(lasting|moving) && !f.isSequence() },
		kindsMax: 3, namesMax: 3, overlap: engine.OverlapNone,
		leavesToRapid: []string{nemesis.CrashKind, nemesis.PowerKind},
	}
	// The companions are aimed at the moving data. Large values would leave too few operations.
	movingData = &pattern{
		name:     "moving data",
		takes:    func(f fault) bool { return f.does(harness.ChangesMembers) },
		kindsMax: 1, namesMax: 1, overlap: engine.OverlapWindows, needsTime: time.Minute,
		companions: []fault{
			killOne, isolate, {nemesis.PacketKind, "slow"}, {nemesis.PacketKind, "reset"},
		},
		forms: []string{plainData, unusualKeys, mediumValues},
	}
	// Replicas miss writes, and are needed for quorums before they have been repaired.
	staleReplicas = &pattern{
		name:  "stale replicas",
		takes: fault.isSequence, kindsMax: 2, namesMax: 1, overlap: engine.OverlapNone, small: true,
	}
	// Nodes restart at once, and writes are in flight.
	rapid = &pattern{
		name:     "rapid restarts",
		takes:    func(f fault) bool { return f.does(harness.KillsNodes) && !f.isSequence() },
		kindsMax: 1, namesMax: 3, own: true, small: true,
		faultMillis: span{30, 300}, gapMillis: span{150, 600}, load: shortestLoad,
		traffic: (*planner).mostlyWrites,
	}
	lastingFaults = &pattern{
		name:     "lasting faults",
		takes:    func(f fault) bool { return f.does(lasting) && !f.damages() },
		kindsMax: 2, namesMax: 3, overlap: engine.OverlapNone, small: true,
	}
	// Faults end before the store notices them, so it makes no hints, and late messages arrive.
	shortFaults = &pattern{
		name: "short faults",
		takes: func(f fault) bool {
			repeats := f.isSequence() || f.name == "stutter" || f.name == "flapping"
			return f.does(harness.BlocksLinks|harness.FreezesNodes) && !repeats ||
				f.kind == nemesis.StallKind
		},
		kindsMax: 3, namesMax: 3, overlap: engine.OverlapNone, own: true, brief: true,
		faultMillis: span{600, 1200}, gapMillis: span{100, 100},
	}
	// The companions are aimed at hooks, and at the repair of a node that has returned.
	maintenance = &pattern{
		name:     "maintenance",
		takes:    func(f fault) bool { return f.does(harness.RunsTask) },
		kindsMax: 1, namesMax: 3, overlap: engine.OverlapWindows,
		companions: []fault{killOne, isolate},
	}
	overlapping = &pattern{
		name: "overlapping faults",
		takes: func(f fault) bool {
			return !f.does(lasting|harness.ChangesMembers) && !f.isSequence()
		},
		kindsMax: 3, namesMax: 2,
	}
	// The damaged node must then lead, because a follower would be repaired. It may also stay down,
	// so no other fault follows.
	damagedFiles = &pattern{
		name:  "damaged files",
		takes: fault.damages, kindsMax: 1, namesMax: 1,
		companions: []fault{{nemesis.KillKind, nemesis.Promote}},
	}
	// A few clients write one register as fast as they can, so that its writes reach the replicas
	// in different orders. At other rates a write has mostly ended before the next one of its key.
	contention = &pattern{
		name:     "contention",
		takes:    func(f fault) bool { return f == fault{nemesis.PauseKind, "stutter"} },
		kindsMax: 1, namesMax: 1, own: true,
		workloads: []string{"register", "cas-register"}, forms: []string{plainData},
		traffic: (*planner).oneHotKey,
	}

	patterns = []*pattern{
		inTurn, movingData, staleReplicas, rapid, lastingFaults, shortFaults, maintenance,
		overlapping, damagedFiles, contention,
	}

	// everyKind is only for [untriedKinds]: one fault of each kind, in turn.
	everyKind = &pattern{
		name: "every kind of fault",
		takes: func(f fault) bool {
			return !f.does(harness.ChangesMembers) && !f.isSequence() && !f.damages()
		},
		kindsMax: math.MaxInt, namesMax: 1, overlap: engine.OverlapNone, brief: true, small: true,
		forms: []string{plainData, unusualKeys},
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

// faultsIn returns the single faults of a list such as "kill=one+all,pause".
func faultsIn(list string) []fault {
	var choices []suite.FaultChoice
	for kind, names := range engine.Listed(list) {
		choices = append(choices, suite.FaultChoice{Kind: kind, Names: names, Only: true})
	}
	return faultsOf(choices)
}

func (f fault) String() string { return strings.TrimSuffix(f.kind+"="+f.name, "=") }

func (f fault) does(effects harness.Effect) bool {
	return f.kind != engine.AllNemeses && engine.Test{Nemesis: f.kind}.Does(effects)
}

func (f fault) isSequence() bool { return nemesis.IsSequence(f.kind, f.name) }
func (f fault) damages() bool    { return nemesis.DamagesFiles(f.kind, f.name) }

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
