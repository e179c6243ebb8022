package final

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/checker/index"
	"cartwheel/harness/checker/nodestate"
)

// A store may serve most keys, and fail others for good, for example those of a broken shard. The
// probes in this file tell such keys from a store that is down or fails at random.

// refusalProbeKeysMax is how many new keys are written in search of a second key that refuses writes.
const refusalProbeKeysMax = 64

// probeUnreadableKey retries one of the keys whose final reads have failed, on the nodes where they have.
func (f writeProber) probeUnreadableKey(ctx context.Context, reads nodestate.FinalReadSummary) {
	if len(reads.Failed) == 0 {
		return
	}
	failed := reads.Failed[0]
	read := f.cyclingReads([]string{failed.Key, cmp.Or(reads.ReadableKey, failed.Key+"-absent")})

	examineConcurrently(failed.Nodes, func(n harness.NodeID) bool {
		c := f.OpenClient(ctx, n)
		defer c.Close()

		p := f.newProbe(nodestate.Probe{Suspicion: nodestate.KeyUnreadable, OnlyKey: failed.Key}, f.probeDeadline())
		return p.run(ctx, func(int) {
			if p.send(c, nodestate.Suspect, read(0)).Kind != harness.OK {
				p.send(c, nodestate.Control, read(1))
			}
		})
	})
}

// A keyWriter tries a write through all nodes, because each key may have its own leader.
type keyWriter struct {
	writeProber
	clients []Client // those of the nodes that are known to take writes come first
}

// probeRefusedWrites repeats writes that were refused in the load. If no node takes one of them within
// the time to recover, it looks for further such keys.
func (f writeProber) probeRefusedWrites(ctx context.Context, nodes, writing []harness.NodeID) {
	var writers, others []Client
	for _, n := range nodes {
		c := f.OpenClient(ctx, n)
		defer c.Close()
		if slices.Contains(writing, n) {
			writers = append(writers, c)
		} else {
			others = append(others, c)
		}
	}

	w := keyWriter{f, slices.Concat(writers, others)}
	refused := w.skipServedWrites(ctx, f.loadWriters.FirstRefused(repeatCandidatesMax))
	if len(refused) > 0 && !w.refusesSeveralKeys(ctx, refused) {
		w.skipServedWrites(ctx, refused) // the store may have recovered during that search
	}
}

// skipServedWrites repeats writes until it finds one that no node takes within the time to recover.
// It returns the writes from that one on.
func (f keyWriter) skipServedWrites(ctx context.Context, writes []harness.Op) []harness.Op {
	for i, write := range writes {
		p := f.newProbe(nodestate.Probe{Suspicion: nodestate.KeyRefused, OnlyKey: write.Key}, f.recoveryDeadline())
		if p.run(ctx, func(int) { f.write(p, nodestate.Suspect, write) }) {
			return writes[i:]
		}
	}
	return nil
}

// refusesSeveralKeys reports whether the store refuses the writes of several keys for good.
func (f keyWriter) refusesSeveralKeys(ctx context.Context, refused []harness.Op) bool {
	if f.newKeyWrite.F == "" {
		return false
	}

	// Writes that time out would make the search take minutes.
	ctx, cancel := context.WithTimeout(ctx, f.opts.ConvergeLimit+f.opts.FinalLimit)
	defer cancel()

	control, refusesOverwrites := f.chooseControlWrite(func(op harness.Op) bool {
		return ctx.Err() == nil && f.write(f.noProbe(), "", op)
	})
	if control == nil {
		return false
	}
	// Such a store rightly refuses to repeat a put that took effect without an acknowledgement.
	hasImmutableValues := refusesOverwrites && !f.loadWriters.HasOverwrittenValue()

	found := 0
	for _, suspect := range f.suspectWrites(refused) {
		if found == nodestate.UnwritableKeysMin || ctx.Err() != nil {
			break
		}
		if hasImmutableValues && suspect.F == harness.Put && f.mayHaveValue(suspect.Key) {
			continue
		}

		p := f.newProbe(nodestate.Probe{Suspicion: nodestate.KeyUnwritable, OnlyKey: suspect.Key}, f.probeDeadline())
		sendRound := func(int) {
			if !f.write(p, nodestate.Suspect, suspect) {
				f.write(p, nodestate.Control, control())
			}
		}
		if p.run(ctx, sendRound) {
			found++
		}
	}
	return found == nodestate.UnwritableKeysMin
}

// suspectWrites returns the refused writes, and writes of new keys that sort next to the first one.
func (f writeProber) suspectWrites(refused []harness.Op) []harness.Op {
	// A store may rightly refuse to add to a set or a list that is full.
	suspects := slices.DeleteFunc(slices.Clone(refused), func(op harness.Op) bool {
		return op.F != harness.Put && op.F != harness.CAS && op.F != harness.Delete
	})

	first := refused[0]
	for i := range refusalProbeKeysMax {
		suspect := f.newKeyWrite
		if first.F == harness.Delete && i%2 == 1 { // the store may refuse only deletes
			suspect = harness.Op{F: harness.Delete, Request: first.Request}
		}
		suspect.Key = fmt.Sprintf("%s-s%d", first.Key, i)
		suspects = append(suspects, suspect)
	}
	return suspects
}

// chooseControlWrite returns a function that makes a write which the store takes, or nil if there
// is no such write. The function keeps to one key, because a new key may belong to a broken shard.
// It writes a new key each time only if the store refuses to write a key twice.
func (f writeProber) chooseControlWrite(
	send func(harness.Op) bool,
) (control func() harness.Op, refusesOverwrites bool) {
	keys := 0
	newKeyWrite := func() harness.Op {
		op := f.newKeyWrite
		op.Key += fmt.Sprintf("-c%d", keys)
		keys++
		return op
	}

	for range repeatCandidatesMax {
		op := newKeyWrite()
		if !send(op) {
			continue
		}
		if send(op) {
			return func() harness.Op { return op }, false
		}
		refusesOverwrites = true
	}
	if refusesOverwrites {
		return newKeyWrite, true
	}

	// Most new keys are refused, so a key of the load is likelier to take writes.
	candidates := f.loadWriters.LastAcknowledged()
	for keys < refusalProbeKeysMax {
		candidates = append(candidates, newKeyWrite())
	}
	if served := slices.IndexFunc(candidates, send); served >= 0 {
		return func() harness.Op { return candidates[served] }, false
	}
	return nil, false
}

// mayHaveValue reports whether a read of a key fails or returns a value.
func (f keyWriter) mayHaveValue(key string) bool {
	read := f.noProbe().send(f.clients[0], "", harness.Op{F: harness.Get, Key: key})
	return read.Kind != harness.OK || len(index.Live(read.Siblings)) > 0
}

// write sends a write through each node until one serves it, and reports whether one has.
//
// The write may already have taken effect, and a store may rightly refuse to delete a missing key. So
// if a delete fails, the key gets a value, and the delete is sent again.
func (f keyWriter) write(p *probe, role nodestate.Role, op harness.Op) bool {
	create := f.newKeyWrite
	create.Key = op.Key

	return slices.ContainsFunc(f.clients, func(c Client) bool {
		if f.writeWithFreshContext(p, c, role, op) {
			return true
		}
		return op.F == harness.Delete && create.F != "" &&
			f.writeWithFreshContext(p, c, "", create) && f.writeWithFreshContext(p, c, role, op)
	})
}

// writeWithFreshContext reports whether a node serves a write. If the store has contexts, it reads the
// key first, because the store may refuse an old context as obsolete.
func (f keyWriter) writeWithFreshContext(p *probe, c Client, role nodestate.Role, op harness.Op) bool {
	if f.opts.Workload.Terms.Contexts {
		op.Context = p.send(c, "", harness.Op{F: harness.Get, Key: op.Key}).Token
	}
	return p.send(c, role, op).Error == ""
}
