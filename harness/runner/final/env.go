package final

import (
	"context"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/nodestate"
	"cartwheel/harness/finding/doubt"
	"cartwheel/harness/history/batch"
)

// An Env is the running test. All its methods are safe for concurrent use.
type Env struct {
	Journal
	Progress
	Nodes
}

// A Journal is the history of the run.
type Journal interface {
	Now() time.Duration // since the load began
	// Append returns the line as it was written. After an error, all further calls fail.
	Append(harness.Op) (harness.Op, error)
	Len() int
	History() (*batch.History, error)

	// AddProblem notes that something is wrong with the run itself, for the history's last line.
	AddProblem(kind harness.DoubtKind, format string, args ...any)
	Problems() doubt.List
}

// Progress tells the user and the watchdog what the run is doing.
type Progress interface {
	EnterPhase(p harness.Phase, limit time.Duration, note string)
	Note(text string)
	NoteWait(text string)    // is never dropped, because no other note follows for a long time
	SetActivity(text string) // replaces the previous one, and may be called for each key
	CountStep()              // of work that adds no line to the history
}

// Nodes reaches the nodes, and has what the run knows about them.
type Nodes interface {
	Members() []harness.NodeID
	NodeStates() nodestate.States
	OpenClient(ctx context.Context, n harness.NodeID) Client
	OpenCopyReader(ctx context.Context, n harness.NodeID) (read CopyReader, done func())

	// These make further waiting pointless. The last two ask the nodes.
	HasGivenUp() bool
	HasNodeExitedForGood(context.Context) bool
	AllNodesFailPermanently(ctx context.Context, waitingSince time.Duration) bool

	// WatchOverload returns a function that ends the watch, and reports whether the machine was
	// severely short of CPU for most of the time.
	WatchOverload(context.Context) (stop func() bool)
	// RecordCrashes ends the observation of the nodes, and adds their crashes to the history.
	RecordCrashes(context.Context)
	// SaveThreadDump returns the dump's path in the run's folder, or "".
	SaveThreadDump(ctx context.Context, n harness.NodeID) string
}

// A Client sends the workload's operations to one node, and connects again after a failure. It is not
// safe for concurrent use.
type Client interface {
	Node() harness.NodeID
	// Start starts a client program ahead of Send, so that its startup does not count as latency.
	Start()
	Send(harness.Op) (completion harness.Op)
	Close()
}

// A CopyReader reads a node's own copy of op.Key and perhaps the key's owners, and records both.
type CopyReader func(op harness.Op, asksOwners bool) (completion harness.Op)
