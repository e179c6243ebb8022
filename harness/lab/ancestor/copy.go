package ancestor

import (
	"encoding/binary"
	"slices"

	"cartwheel/store/version"
)

// A write is the number of a put. Its value is a set of items, which the experiment remembers.
type write int

// A past is the context that a client got with a read. Each kind of clock uses one of the fields.
type past struct {
	clock  clock
	vector version.Vector
}

// An event is a put, as its coordinator executes it.
type event struct {
	node  int
	epoch uint64 // only for dots: changes whenever the node has dropped the key
	step  uint64
	past  past
	write write
	limit int // most entries of a clock
}

// A replicated is one copy of the key, with one kind of clock. It is immutable: methods return new
// values.
type replicated interface {
	writes() []write // siblings
	past() past
	put(e event) replicated
	merge(other replicated) replicated
	entries() int // of the longest clock
}

// A versions is a copy with the paper's clocks: each sibling has its own.
type versions struct {
	list   []stamped
	raised bool // a coordinator never uses a counter twice
}

type stamped struct {
	clock clock
	write write
}

func (v versions) writes() (out []write) {
	for _, s := range v.list {
		out = append(out, s.write)
	}
	return out
}

func (v versions) past() (p past) {
	for _, s := range v.list {
		p.clock = p.clock.join(s.clock)
	}
	return p
}

func (v versions) put(e event) replicated {
	counter := e.past.clock.at(e.node)
	if v.raised {
		counter = max(counter, v.past().clock.at(e.node))
	}
	c := e.past.clock.with(pair{e.node, counter + 1, e.step}).truncated(e.limit)
	return v.add(stamped{c, e.write})
}

// add adds a version to a replica. It drops the new version if a clock of the replica covers it or
// equals it, and drops the old versions that the new one supersedes.
func (v versions) add(s stamped) versions {
	for _, old := range v.list {
		if old.clock.covers(s.clock) {
			return v
		}
	}
	kept := slices.DeleteFunc(slices.Clone(v.list), func(old stamped) bool {
		return s.clock.covers(old.clock)
	})
	return versions{append(kept, s), v.raised}
}

func (v versions) merge(other replicated) replicated {
	for _, s := range other.(versions).list {
		v = v.add(s)
	}
	return v
}

func (v versions) entries() (most int) {
	for _, s := range v.list {
		most = max(most, len(s.clock))
	}
	return most
}

// A shared is a copy with one vector for all siblings. It cannot tell which siblings a put has
// seen. So a put either replaces all of them or none.
type shared struct {
	clock    clock
	siblings []write
}

func (s shared) writes() []write { return s.siblings }
func (s shared) past() past      { return past{clock: s.clock} }
func (s shared) entries() int    { return len(s.clock) }

func (s shared) put(e event) replicated {
	out := shared{clock: s.clock.join(e.past.clock)}
	if !e.past.clock.covers(s.clock) {
		out.siblings = s.siblings
	}
	out.siblings = append(slices.Clone(out.siblings), e.write)
	out.clock = out.clock.with(pair{e.node, out.clock.at(e.node) + 1, e.step})
	return out
}

func (s shared) merge(other replicated) replicated {
	o := other.(shared)
	switch a, b := s.clock.covers(o.clock), o.clock.covers(s.clock); {
	case a && !b:
		return s
	case b && !a:
		return o
	}
	out := shared{s.clock.join(o.clock), slices.Clone(s.siblings)}
	for _, w := range o.siblings {
		if !slices.Contains(out.siblings, w) {
			out.siblings = append(out.siblings, w)
		}
	}
	return out
}

// A dotted is a copy with dots, as in the store.
type dotted struct{ set version.Set }

func (d dotted) writes() (out []write) {
	for _, v := range d.set.Versions {
		out = append(out, write(binary.BigEndian.Uint64(v.Value)))
	}
	return out
}

func (d dotted) past() past   { return past{vector: d.set.Vector} }
func (d dotted) entries() int { return len(d.set.Vector) }

func (d dotted) put(e event) replicated {
	dot := version.Dot{
		Actor:   version.Actor{Node: uint64(e.node) + 1, Epoch: e.epoch},
		Counter: e.step,
	}
	return dotted{d.set.Put(e.past.vector, version.Version{
		Dot:   dot,
		Value: binary.BigEndian.AppendUint64(nil, uint64(e.write)),
	})}
}

func (d dotted) merge(other replicated) replicated {
	return dotted{version.Merge(d.set, other.(dotted).set)}
}
