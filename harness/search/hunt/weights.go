package hunt

import (
	"cmp"

	"cartwheel/workloads/kv"
)

// This file says in which order, and how often, the planner makes its choices. A choice with twice
// the weight is made twice as often, see [rankByLeastTried].

// A patternStrategy has the patterns for one class of stores.
type patternStrategy struct {
	// opening lists the first patterns of the long runs, in order. Every hunt begins with the first
	// of them, whatever earlier hunts have run.
	opening []*faultPattern
	weights map[*faultPattern]float64 // for the draws after the opening; default 2
}

var (
	// repairingStoreStrategy is for stores whose replicas may differ until they are repaired. Most
	// of their published bugs need a replica that is behind, as in episodes, or moving data.
	repairingStoreStrategy = patternStrategy{
		opening: []*faultPattern{crashPointsPattern, inTurn, rapidFaultsPattern, movingDataPattern},
		weights: map[*faultPattern]float64{
			inTurn: 6, rapidFaultsPattern: 4, movingDataPattern: 3, rapidRestartsPattern: 3, damagedFilesPattern: 1,
		},
	}
	// nonRepairingStoreStrategy is for all other stores, whose bugs are mostly in the recovery from
	// a crash.
	nonRepairingStoreStrategy = patternStrategy{
		opening: []*faultPattern{rapidRestartsPattern, crashPointsPattern, movingDataPattern, inTurn},
		weights: map[*faultPattern]float64{
			rapidRestartsPattern: 8, inTurn: 5, rapidFaultsPattern: 4, damagedFilesPattern: 1,
		},
	}
)

func (p *planner) strategy() patternStrategy {
	if p.offer.Repairs {
		return repairingStoreStrategy
	}
	return nonRepairingStoreStrategy
}

func (p *planner) patternWeight(pt *faultPattern) float64 {
	if pt == crashPointsPattern && p.hasCrashPointsLeft() {
		return 8
	}
	return cmp.Or(p.strategy().weights[pt], 2)
}

// hasCrashPointsLeft reports whether a further round may reach a point that has not been tried. A
// store may never return to some points, so the last round must have reached a new one.
func (p *planner) hasCrashPointsLeft() bool {
	done, points := p.finishedEntriesOf(crashPointsPattern), p.part.Tally.Points
	if len(done) == 0 {
		return true
	}

	for name, crashes := range done[len(done)-1].Summary.Points.Together {
		if crashes > 0 && crashes == points.Together[name] {
			return len(points.UntriedTogether()) > 0
		}
	}
	return false
}

// faultWeights has the faults that published bugs of Dynamo-like stores need. Each line has one
// such condition, and begins with the fault that brings it about most surely.
var faultWeights = map[string]float64{
	"pause=one": 3.5, "partition=isolate": 2.5, "kill=one": 2.5, // a replica is away
	"partition=halves": 3.5, "kill=minority": 3, // a second one is, too
	"kill=rotating": 3.5, "partition=rotating": 3.5, // a quorum needs one that is behind
	"crash=power-all": 3.6, "power=all": 3.5, "kill=all": 2.5, // no replica has it on disk
	"crash=call": 3, "crash=function": 2.5, "crash=cleanup": 2.4, // a write is interrupted
	"disk=full": 3.5, "disk=write-errors": 2.5, // a write fails
	"disk=slow": 2.5, "stall=call": 2, // a request races with a flush
	"membership=join": 3.5, "membership=leave": 3, // data moves
}

func (f namedFault) weight() float64 {
	usual := 1.0
	if f.name == "" || f.isSequence() {
		usual = 3
	}
	return cmp.Or(faultWeights[f.String()], usual)
}

var formWeights = map[string]float64{plainData: 4, unusualKeys: 2.5, largeValues: 1.1, mediumValues: 0.9}

// patternWeightOverrides overrides the weight of a workload or a form of data within one pattern.
var patternWeightOverrides = map[*faultPattern]map[string]float64{
	rapidRestartsPattern: {kv.Unique: 16}, // this workload shows every write that a crash loses
	rapidFaultsPattern:   {kv.Unique: 24}, // its runs also end sooner, because no key has to settle
	crashPointsPattern:   {kv.Unique: 24}, // likewise
	restartOfAllPattern:  {kv.Unique: 24},
	movingDataPattern:    {unusualKeys: 8}, // transfers encode keys in their own way
}

// Further weights. The alternative to each has the weight 1.
const (
	mixedWeight     = 8 // all workloads at once
	unmixableWeight = 3 // a workload that can only run alone
)

// One in so many rounds is of a special kind.
const (
	avoidFailureFaultsEvery    = 2 // it leaves out the faults of a failure
	followUpLeadEvery          = 3 // it may follow up a lead
	keepCrashingWorkloadsEvery = 5 // it keeps the workloads under which nodes crash or hang
)
