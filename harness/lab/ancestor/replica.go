package ancestor

import (
	"encoding/binary"
	"slices"

	"cartwheel/store/version"
)

// A writeID is the number of a put. Its value is a set of items, which the experiment remembers.
type writeID int

// A causalContext is the context that a client got with a read. Each kind of clock uses one of the
// fields.
type causalContext struct {
	clock  vectorClock
	vector version.Vector
}

// A putEvent is a put, as its coordinator executes it.
type putEvent struct {
	node            int
	epoch           uint64 // only for dots: changes whenever the node has dropped the key
	step            uint64
	past            causalContext
	write           writeID
	clockEntriesMax int // most entries of a clock
}

// A replicaState is one copy of the key, with one kind of clock. It is immutable: methods return
// new values.
type replicaState interface {
	siblingIDs() []writeID // siblings
	context() causalContext
	put(e putEvent) replicaState
	merge(other replicaState) replicaState
	clockSize() int // of the longest clock
}

// A perSiblingClockState is a copy with the paper's clocks: each sibling has its own.
type perSiblingClockState struct {
	list           []clockedWrite
	uniqueCounters bool // a coordinator never uses a counter twice
}

type clockedWrite struct {
	clock vectorClock
	write writeID
}

func (pscs perSiblingClockState) siblingIDs() (out []writeID) {
	for _, w := range pscs.list {
		out = append(out, w.write)
	}
	return out
}

func (pscs perSiblingClockState) context() (c causalContext) {
	for _, w := range pscs.list {
		c.clock = c.clock.join(w.clock)
	}
	return c
}

func (pscs perSiblingClockState) put(e putEvent) replicaState {
	counter := e.past.clock.counterFor(e.node)
	if pscs.uniqueCounters {
		counter = max(counter, pscs.context().clock.counterFor(e.node))
	}
	c := e.past.clock.withEntry(clockEntry{e.node, counter + 1, e.step}).truncated(e.clockEntriesMax)
	return pscs.add(clockedWrite{c, e.write})
}

// add adds a version to a replica. It drops the new version if a clock of the replica covers it or
// equals it, and drops the old versions that the new one supersedes.
func (pscs perSiblingClockState) add(w clockedWrite) perSiblingClockState {
	for _, old := range pscs.list {
		if old.clock.covers(w.clock) {
			return pscs
		}
	}
	kept := slices.DeleteFunc(slices.Clone(pscs.list), func(old clockedWrite) bool {
		return w.clock.covers(old.clock)
	})
	return perSiblingClockState{append(kept, w), pscs.uniqueCounters}
}

func (pscs perSiblingClockState) merge(other replicaState) replicaState {
	for _, w := range other.(perSiblingClockState).list {
		pscs = pscs.add(w)
	}
	return pscs
}

func (pscs perSiblingClockState) clockSize() (most int) {
	for _, w := range pscs.list {
		most = max(most, len(w.clock))
	}
	return most
}

// A sharedClockState is a copy with one vector for all siblings. It cannot tell which siblings a
// put has seen. So a put either replaces all of them or none.
type sharedClockState struct {
	clock    vectorClock
	siblings []writeID
}

func (s sharedClockState) siblingIDs() []writeID  { return s.siblings }
func (s sharedClockState) context() causalContext { return causalContext{clock: s.clock} }
func (s sharedClockState) clockSize() int         { return len(s.clock) }

func (s sharedClockState) put(e putEvent) replicaState {
	out := sharedClockState{clock: s.clock.join(e.past.clock)}
	if !e.past.clock.covers(s.clock) {
		out.siblings = s.siblings
	}
	out.siblings = append(slices.Clone(out.siblings), e.write)
	out.clock = out.clock.withEntry(clockEntry{e.node, out.clock.counterFor(e.node) + 1, e.step})
	return out
}

func (s sharedClockState) merge(other replicaState) replicaState {
	o := other.(sharedClockState)
	switch a, b := s.clock.covers(o.clock), o.clock.covers(s.clock); {
	case a && !b:
		return s
	case b && !a:
		return o
	}

	out := sharedClockState{s.clock.join(o.clock), slices.Clone(s.siblings)}
	for _, w := range o.siblings {
		if !slices.Contains(out.siblings, w) {
			out.siblings = append(out.siblings, w)
		}
	}
	return out
}

// A dottedVectorState is a copy with dots, as in the store.
type dottedVectorState struct{ set version.Set }

func (d dottedVectorState) siblingIDs() (out []writeID) {
	for _, v := range d.set.Versions {
		out = append(out, writeID(binary.BigEndian.Uint64(v.Value)))
	}
	return out
}

func (d dottedVectorState) context() causalContext { return causalContext{vector: d.set.Vector} }
func (d dottedVectorState) clockSize() int         { return len(d.set.Vector) }

func (d dottedVectorState) put(e putEvent) replicaState {
	dot := version.Dot{Node: uint64(e.node) + 1, Epoch: e.epoch, Counter: e.step}
	return dottedVectorState{d.set.Put(e.past.vector, version.Version{
		Dot:   dot,
		Value: binary.BigEndian.AppendUint64(nil, uint64(e.write)),
	})}
}

func (d dottedVectorState) merge(other replicaState) replicaState {
	return dottedVectorState{version.Merge(d.set, other.(dottedVectorState).set)}
}
