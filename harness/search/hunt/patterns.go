package hunt

import (
	"math"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/engine"
	"cartwheel/harness/launch"
	"cartwheel/nemesis"
)

// lastingEffects are the effects after which a later round on the same nodes could be blamed for
// what an earlier fault did.
const lastingEffects = harness.ImpairsDisk | harness.SkewsClocks | harness.RunsUserCode

// dataMovingEffects are the effects of faults during which a store moves or rewrites data.
const dataMovingEffects = harness.ChangesMembers | harness.RunsTask

// A faultPattern is a way to arrange the faults of a round. Its row has all its rules.
type faultPattern struct {
	name string

	accepts  func(namedFault) bool
	kindsMax int // in one round
	namesMax int // of one kind
	// kindsLeftToRapidRestarts has the kinds for which only the instant counts. Where restarts can
	// be rapid, a longer turn for them would be wasted.
	kindsLeftToRapidRestarts []string
	companions               []namedFault // are added to every round, if the hunt has them
	overlap                  string       // see [engine.OverlapRandom]
	// brief says that the faults are shortened to fit into one round. They do not count as tried in
	// general, because that would put off their full turn.
	brief bool
	// countsInstants says that only the number of faults matters. They end before a store turns to its
	// fallback nodes, or a value expires, so the round has the smallest cluster and keeps its short load.
	countsInstants bool

	needsOwnNodes bool // only for nodes that the hunt starts

	faultMillis, gapMillis intRange      // zero: as the store needs
	load                   time.Duration // zero: long enough for the store to notice a fault
	notice                 time.Duration // replaces the store's time to notice a fault, if that is shorter
	budgetNeeded           time.Duration // of the budget; other patterns are cut short instead

	dataForms []string // of its data; nil: all
	// drawTraffic chooses the rate and the clients; nil: [planner.drawUsualTraffic].
	drawTraffic func(*planner, *round)
}

// An intRange is a range from which a number is drawn.
type intRange struct{ low, high int }

var (
	killOne       = namedFault{nemesis.KillKind, "one"}
	killAll       = namedFault{nemesis.KillKind, "all"}
	powerAll      = namedFault{nemesis.PowerKind, "all"}
	pauseOne      = namedFault{nemesis.PauseKind, "one"}
	isolate       = namedFault{nemesis.PartitionKind, "isolate"}
	halves        = namedFault{nemesis.PartitionKind, "halves"}
	crashEach     = namedFault{nemesis.CrashKind, nemesis.AtEachCall}
	crashDegraded = namedFault{nemesis.CrashKind, nemesis.AtEachCallDegraded}
	crashRecovery = namedFault{nemesis.CrashKind, "recovery"}

	inTurn = &faultPattern{
		name: "one fault at a time",
		accepts: func(f namedFault) bool {
			return !f.hasEffect(dataMovingEffects) && !f.damagesFiles()
		},
		kindsMax:                 3,
		namesMax:                 3,
		overlap:                  engine.OverlapNone,
		kindsLeftToRapidRestarts: []string{nemesis.CrashKind, nemesis.PowerKind},
	}
	// The companions are aimed at the moving data. Large values would leave too few operations.
	movingDataPattern = &faultPattern{
		name:         "moving data",
		accepts:      func(f namedFault) bool { return f.hasEffect(dataMovingEffects) },
		kindsMax:     1,
		namesMax:     1,
		overlap:      engine.OverlapWindows,
		budgetNeeded: time.Minute,
		companions:   []namedFault{killOne, isolate, {nemesis.PacketKind, "slow"}, {nemesis.PacketKind, "reset"}},
		dataForms:    []string{plainData, unusualKeys, mediumValues},
	}
	// Nodes restart at once, and writes are in flight.
	rapidRestartsPattern = &faultPattern{
		name:          "rapid restarts",
		accepts:       func(f namedFault) bool { return f.hasEffect(harness.KillsNodes) && !f.isSequence() },
		kindsMax:      1,
		namesMax:      3,
		needsOwnNodes: true,
		faultMillis:   intRange{30, 300},
		gapMillis:     intRange{150, 600},
		load:          shortestLoad,
		drawTraffic:   (*planner).drawWriteHeavyTraffic,
	}
	// What counts is the number of instants at which something fails. So faults and gaps are as short
	// as they can be, and the load is light.
	rapidFaultsPattern = &faultPattern{
		name: "rapid faults",
		accepts: func(f namedFault) bool {
			repeats := f.isSequence() || f.name == "stutter" || f.name == "flapping"
			waitsLong := f == namedFault{nemesis.CrashKind, "cleanup"}
			needsFallbackNodes := f == namedFault{nemesis.PartitionKind, harness.PreferenceList}
			return f.hasEffect(harness.BlocksLinks|harness.FreezesNodes|harness.KillsNodes) &&
				!repeats && !waitsLong && !needsFallbackNodes
		},
		kindsMax:       math.MaxInt,
		namesMax:       3,
		overlap:        engine.OverlapNone,
		needsOwnNodes:  true,
		brief:          true,
		countsInstants: true,
		faultMillis:    intRange{60, 120},
		gapMillis:      intRange{60, 120},
		load:           rapidFaultsLoad,
		dataForms:      []string{plainData},
		drawTraffic:    (*planner).drawLightTraffic,
	}
	// All nodes crash at one point after another. The gap lets a few writes into the store's log.
	crashPointsPattern = &faultPattern{
		name:           "crash points",
		accepts:        namedFault.enumeratesPoints,
		kindsMax:       1,
		namesMax:       2,
		needsOwnNodes:  true,
		countsInstants: true,
		faultMillis:    intRange{60, 120},
		gapMillis:      intRange{400, 600},
		load:           rapidFaultsLoad,
		dataForms:      []string{plainData},
		drawTraffic:    (*planner).drawLightTraffic,
	}
	// The damaged node must then lead, because a follower would be repaired. It may also stay down,
	// so no other fault follows.
	damagedFilesPattern = &faultPattern{
		name:       "damaged files",
		accepts:    namedFault.damagesFiles,
		kindsMax:   1,
		namesMax:   1,
		companions: []namedFault{{nemesis.KillKind, nemesis.Promote}},
	}

	patterns = []*faultPattern{
		inTurn, movingDataPattern, rapidRestartsPattern, damagedFilesPattern,
		rapidFaultsPattern, crashPointsPattern,
	}

	// The last two patterns are those of the sweep.
	restartOfAllPattern = &faultPattern{
		name:        "a restart of all nodes",
		faultMillis: intRange{30, 300},
		gapMillis:   intRange{800, 1200},
		load:        sweepLoadTime,
		dataForms:   []string{plainData},
		drawTraffic: (*planner).drawSteadyWrites,
	}
	// One fault of each kind, in turn.
	everyKindPattern = &faultPattern{
		name: "every kind of fault",
		accepts: func(f namedFault) bool {
			return !f.hasEffect(harness.ChangesMembers) && !f.isSequence() && !f.damagesFiles()
		},
		kindsMax:    math.MaxInt,
		namesMax:    1,
		overlap:     engine.OverlapNone,
		brief:       true,
		dataForms:   []string{plainData},
		drawTraffic: (*planner).drawSweepTraffic,
	}
)

// A namedFault is a named fault, such as "disk=full". Without a name it stands for the default
// faults of its kind.
type namedFault struct{ kind, name string }

// expandFaultChoices returns the single faults of some choices.
func expandFaultChoices(choices []launch.FaultChoice) (all []namedFault) {
	for _, c := range choices {
		wholeKind := namedFault{kind: c.Kind}
		// An offer does not list the hooks of a target file.
		if len(c.Names) == 0 || !c.NeedsNames && wholeKind.hasEffect(harness.RunsTask) {
			all = append(all, wholeKind)
			continue
		}
		for _, name := range c.Names {
			all = append(all, namedFault{c.Kind, name})
		}
	}
	return all
}

// parseFaultList returns the single faults of a list such as "kill=one+all,pause".
func parseFaultList(list string) []namedFault {
	var choices []launch.FaultChoice
	for kind, names := range engine.ParseNemesisList(list) {
		choices = append(choices, launch.FaultChoice{Kind: kind, Names: names, NeedsNames: true})
	}
	return expandFaultChoices(choices)
}

func (f namedFault) String() string { return strings.TrimSuffix(f.kind+"="+f.name, "=") }

func (f namedFault) hasEffect(effects harness.Effect) bool {
	return f.kind != engine.AllNemeses && engine.Test{Nemesis: f.kind}.MayHaveEffect(effects)
}

func (f namedFault) isSequence() bool   { return nemesis.IsSequence(f.kind, f.name) }
func (f namedFault) damagesFiles() bool { return nemesis.DamagesFiles(f.kind, f.name) }

func (f namedFault) enumeratesPoints() bool {
	return f == crashEach || f == crashDegraded || f == crashRecovery
}

// A faultSelection says which faults a round has, and how they are arranged.
type faultSelection struct {
	*faultPattern
	faults []namedFault
}

// canAdd reports whether the pattern allows a further fault.
func (o faultSelection) canAdd(f namedFault) bool {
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

// withFault returns the outline with a further fault.
func (o faultSelection) withFault(f namedFault) faultSelection {
	o.faults = append(slices.Clip(o.faults), f)
	return o
}

// nemesisFlag returns the faults as --nemesis takes them.
func (o faultSelection) nemesisFlag() string {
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
