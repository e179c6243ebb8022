package final

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/nodestate"
	"cartwheel/harness/checker/uptime"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history/batch"
	"cartwheel/internal/ctxtime"
)

// repeatCandidatesMax is how many of a node's writes of the load are candidates for being sent
// again.
const repeatCandidatesMax = 8

// writeProber finds out whether the store takes writes again. The checkers of data do not see
// these writes, so all reads of the run must be over.
type writeProber struct {
	*phase
	history     *batch.History
	loadWriters nodestate.WriteOutcomes
	newKeyWrite harness.Op // the model for writes of new keys; zero if the workload has none
}

// probeWritesAndKeys probes the nodes that must take writes, and the keys whose writes have timed
// out. If all is well there, it looks for keys that refuse writes. Before any write can repair a key,
// it probes a key that nodes could not read.
func (f writeProber) probeWritesAndKeys(ctx context.Context, nodes []harness.NodeID) {
	intact := len(nodes) == len(f.Members()) && !slices.ContainsFunc(nodes, f.isDamaged)
	if intact {
		f.probeUnreadableKey(ctx, nodestate.SummarizeFinalReads(f.history))
	}

	writing, unwritable := f.awaitWritableNodes(ctx, nodes)
	hanging := examineConcurrently(writing, func(n harness.NodeID) bool {
		return !f.isDamaged(n) && slices.Contains(nodes, n) && f.hasKeyWhoseWritesHang(ctx, n)
	})
	if intact && len(unwritable)+len(hanging) == 0 {
		f.probeRefusedWrites(ctx, nodes, writing)
	}
}

// awaitWritableNodes writes through the nodes until every node that must take writes has taken a
// write since the last fault, or fails for good. Followers are tried too, because one of them may have
// become the leader. It returns the nodes that take writes, and those that must but do not.
func (f writeProber) awaitWritableNodes(
	ctx context.Context, nodes []harness.NodeID,
) (writing, awaited []harness.NodeID) {
	writing = f.loadWriters.NodesAckingSince(f.loadWriters.LastHealTime())
	writes := func(n harness.NodeID) bool { return slices.Contains(writing, n) }
	excused := func(n harness.NodeID) bool { return f.isDamaged(n) || !f.loadWriters.MustAcceptWrites(n, writing) }

	probes := make(map[harness.NodeID]*probe)
	for _, n := range nodes {
		probes[n] = f.newProbe(nodestate.Probe{Suspicion: nodestate.NodeUnwritable}, f.probeDeadline())
	}
	isUndecided := func(n harness.NodeID) bool { return probes[n].status() == nodestate.Undecided }

	stopWatch := f.WatchOverload(ctx)
	for try := 0; ; try++ {
		pending := slices.DeleteFunc(slices.Clone(nodes), writes)
		awaited = slices.DeleteFunc(slices.Clone(pending), excused)
		if !slices.ContainsFunc(awaited, isUndecided) || ctx.Err() != nil {
			break
		}

		if try == 1 {
			f.Note("waiting for " + story.Nodes(awaited) + " to take writes again")
		}
		if try > 0 {
			f.awaitNextWrites(ctx, probes)
		}

		served := examineConcurrently(pending, func(n harness.NodeID) bool {
			c := f.OpenClient(ctx, n)
			defer c.Close()

			probes[n].beginRound()
			return probes[n].send(c, nodestate.Suspect, f.newProbeWrite(n, awaited[0], try)).Error == ""
		})
		writing = append(writing, slices.Sorted(maps.Keys(served))...)
	}

	wasOverloaded := stopWatch()
	for _, n := range awaited {
		f.node(n).wasOverloaded = wasOverloaded
	}
	return writing, awaited
}

// awaitNextWrites pauses between two rounds of probes, unless the store will not recover.
func (f writeProber) awaitNextWrites(ctx context.Context, probes map[harness.NodeID]*probe) {
	if !f.AllNodesFailPermanently(ctx, f.loadEnd) {
		ctxtime.Sleep(ctx, rereadPause)
		return
	}
	for _, p := range probes {
		p.stopWaiting()
	}
}

// probeDeadline returns when both the time to settle and the store's time to recover from the last
// fault have passed.
func (f writeProber) probeDeadline() time.Duration {
	return max(f.settleDeadline(), f.recoveryDeadline())
}

// recoveryDeadline returns until when the last fault allows the store to reject requests.
func (f writeProber) recoveryDeadline() time.Duration {
	return min(f.loadWriters.LastHealTime(), f.loadEnd) + uptime.AllowedRecoveryTime(f.opts.Workload.Terms.TimeLimits)
}

// newProbeWrite returns a write for node n. The write has a new key if possible, because a store
// may rightly refuse to repeat a write. Otherwise it repeats one of the last writes that n was
// sent. If n was sent none, it repeats a write that the node "other" was sent.
func (f writeProber) newProbeWrite(n, other harness.NodeID, try int) harness.Op {
	if op := f.newKeyWrite; op.F != "" {
		op.Key += fmt.Sprintf("-%dw%d", slices.Index(f.Members(), n), try)
		return op
	}
	sent := f.loadWriters.WritesThrough(n).Tail(repeatCandidatesMax)
	if len(sent) == 0 {
		sent = f.loadWriters.WritesThrough(other).Tail(repeatCandidatesMax)
	}
	return f.history.Invocation(sent[try%len(sent)])
}

// hasKeyWhoseWritesHang repeats writes that timed out in the load, through a node that takes other
// writes, until it finds a key whose writes still time out.
func (f writeProber) hasKeyWhoseWritesHang(ctx context.Context, n harness.NodeID) bool {
	c := f.OpenClient(ctx, n)
	defer c.Close()

	suspects := f.loadWriters.TrailingTimeoutsByKey(n)
	return slices.ContainsFunc(suspects[:min(len(suspects), repeatCandidatesMax)], func(timeouts []batch.Request) bool {
		about := nodestate.Probe{Suspicion: nodestate.WritesHang, OnlyKey: timeouts[0].Inv.Key}
		write := func(try int) harness.Op { return f.history.Invocation(timeouts[try%len(timeouts)]) }
		return f.probeForHang(ctx, c, about, write) != ""
	})
}
