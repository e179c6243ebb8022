package final

import (
	"encoding/json"
	"math/rand/v2"
	"time"

	"cartwheel/harness"
)

// Options describe a run. The fields that runner.Options also has mean the same there.
type Options struct {
	Plan     harness.Plan
	Nodes    []harness.NodeID // those of the plan, after the changes of members that stay
	Workload harness.Workload
	Target   harness.Target
	Cluster  harness.Cluster
	Stream   func(name string) *rand.Rand // returns the run's random numbers for one consumer

	// Observed is set if only its answers show that the store has recovered. Otherwise it reports that.
	Observed bool
	// ReadsAreLocal is set if a final read returns the node's own copy.
	ReadsAreLocal bool

	Earlier *EarlierRuns // nil unless the run belongs to a series
	Connect func(earlier harness.Plan) harness.Target

	OpTimeout, ClientStartLimit, StopLimit             time.Duration
	SettleLimit, FinalLimit, EqualLimit, ConvergeLimit time.Duration
	TimePerKey                                         time.Duration // extends the limits if there are many keys
}

// ReadsLimit is how long all reads of a phase with so many keys may take.
func (o Options) ReadsLimit(keys int) time.Duration {
	return o.finalReadsLimit(keys) + o.EqualLimit + o.earlierRunReadsLimit() + o.repairLimit()
}

// repairLimit is how long one repair of all nodes may take, with the wait for its end.
func (o Options) repairLimit() time.Duration {
	if !o.hasRepairCommand() {
		return 0
	}

	nodes := len(o.Cluster.Nodes())
	if r, ok := o.Cluster.(harness.Resizer); ok {
		nodes += len(r.Spares())
	}
	return time.Duration(nodes+1) * o.SettleLimit
}

func (o Options) finalReadsLimit(keys int) time.Duration {
	if !o.Observed {
		return o.FinalLimit
	}

	limit := 4*o.FinalLimit + 3*o.ConvergeLimit + o.EqualLimit + 2*o.extraTimeForKeys(keys) + convergenceTrendWaitMin
	if o.Workload.CrashReads { // the local copies are read first
		limit *= 2
	}
	return limit + o.repairLimit()
}

func (o Options) extraTimeForKeys(keys int) time.Duration {
	if o.Observed && keys >= readAheadKeys {
		return time.Duration(keys) * o.TimePerKey
	}
	return 0
}

func (o Options) earlierRunReadsLimit() time.Duration { return o.FinalLimit + 2*o.ConvergeLimit }

// A Load is what the final phase needs to know of the load.
type Load struct {
	Keys             []string // that clients have used, sorted
	HadScans         bool
	LastReadTimedOut map[harness.NodeID]int // 1 if the last read through the node has timed out
	Overload         json.RawMessage        // when the machine was short of CPU
	EndedEarly       bool                   // because the store was down
}
