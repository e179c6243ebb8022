package harness

import (
	"context"
	"time"
)

// A Workload defines what clients do and how the history is checked. It does not depend on a target
// or a cluster.
type Workload struct {
	Name      string
	Doc       string // one sentence
	Read      ReadOptions
	Write     WriteOptions
	Store     StoreOptions
	Generator func(Setup) Generator
	// Replay repeats the given steps, each at its time and in its thread. Contexts and values come
	// from what the thread reads in the new run. It skips steps that make no sense without the
	// steps that were removed. Optional: without it a run cannot be shrunk.
	Replay func(Setup, []Step) Generator
	// RoundsGenerator takes the place of Generator in an episode. It is done at the end of each round,
	// and is asked again in the next. Optional: without it the workload has no episodes.
	RoundsGenerator func(Setup) Generator
	// Invoke does one operation and returns its completion. It is called concurrently for
	// different processes. ctx ends at the operation's deadline. Usually it is [Workload.Perform].
	Invoke   func(ctx context.Context, c Client, op Op) Op
	Checkers []Checker
	// IfCollected replaces Checkers if another workload of the run enables tombstone collection.
	// Optional: a workload needs it if its checkers expect a delete to leave a tombstone.
	IfCollected []Checker
	Events      []Event
	// FinalRead returns the custom operation that reads a key at the end, through each node. It
	// gets the key "" if operations had none. The history has it as a [ReplicaRead] whose Action is
	// its function. Optional: by default the target reads each key.
	FinalRead func(key string) Op
	// KeyIdleTime is the longest time for which the workload leaves a key idle on purpose;
	// optional. The load should last twice as long.
	KeyIdleTime time.Duration
	// LocalReads asks for a [GetLocal] on every node before each round of final reads of a key.
	LocalReads bool
	// CrashReads asks for samples of the nodes' copies by [GetLocal], and for their check: during
	// the load, around faults and before the final reads.
	CrashReads bool
	// Rereads lets clients [Get] keys that a replica may have missed, while a fault is healed and
	// while members change. The generator does not see these reads.
	Rereads bool
	// KeepsRate lets a thread go on under a fault while its request hangs, if no other is free. The
	// generator then gets an [Info], and the history gets the true outcome when it arrives.
	KeepsRate bool
	// UnconvergedKeys returns the keys of a history that have not converged by their last final
	// reads. The runner reads these again until its deadline. Optional: the default is the keys on
	// which the replicas disagree.
	UnconvergedKeys func(ctx context.Context, h []Op) (keys []string)
	// UnconvergedPerKey allows UnconvergedKeys to get a long history in batches of keys.
	UnconvergedPerKey bool

	Terms Terms // for third-party stores
	// Adjustable names the fields of Terms.Traffic that the workload follows, such as [AdjustKeys].
	Adjustable []string
	// WriteOnce is set if every key is a register that is written at most once. No late write can
	// then change a key that has converged.
	WriteOnce bool
	// LastWriteWins is set if some keys are in a bucket of the reference store that keeps no
	// siblings.
	LastWriteWins bool
	// Control marks a workload that asks for more than the store guarantees. It tests the
	// checkers, which must find it invalid.
	Control bool
}

// A Setup is what a workload's generator may depend on.
type Setup struct {
	Nodes       []NodeID
	Concurrency int           // client threads
	Time        time.Duration // length of the load; the generator need not end by itself
	// operations a second of all threads together; 0: the workload's default
	Rate float64
	// for random choices that do not use GenContext.Rand, such as gaps between operations
	Seed   uint64
	Rounds []Round // of an episode
}

// A Round is the requests between two steps of an episode.
type Round struct {
	Share       int           // of the episode's requests, relative to the shares of its other rounds
	Limit       time.Duration // after which no further request begins
	MostlyReads bool
}
