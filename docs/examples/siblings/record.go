package main

import (
	"maps"
	"slices"
)

// A Dot identifies a write: its coordinator, and its number among that coordinator's writes of the
// key.
type Dot struct {
	Actor   string `json:"actor"`
	Counter int    `json:"counter"`
}

// A Vector is a version vector: the highest counter of each actor.
type Vector map[string]int

func (v Vector) covers(d Dot) bool { return v[d.Actor] >= d.Counter }

// A Sibling is a value that no other write has replaced.
type Sibling struct {
	Dot   Dot    `json:"dot"`
	Value string `json:"value"`
}

// A Record is the state of a key, and is never modified. A write that Context covers, and that is
// not among Siblings, has been replaced or deleted.
type Record struct {
	Siblings []Sibling `json:"siblings"`
	Context  Vector    `json:"context"`
}

// merge keeps the siblings that neither record has replaced.
func (r Record) merge(other Record) Record {
	merged := Record{Context: Vector{}}
	maps.Copy(merged.Context, r.Context)
	for actor, counter := range other.Context {
		merged.Context[actor] = max(merged.Context[actor], counter)
	}

	for _, s := range r.Siblings {
		if !other.Context.covers(s.Dot) || slices.Contains(other.Siblings, s) {
			merged.Siblings = append(merged.Siblings, s)
		}
	}
	for _, s := range other.Siblings {
		if !r.Context.covers(s.Dot) {
			merged.Siblings = append(merged.Siblings, s)
		}
	}
	return merged
}

// write replaces the siblings that the client had read. A nil value only deletes them.
func (r Record) write(actor string, read Vector, value *string) Record {
	r = r.merge(Record{Context: read})
	r.Context[actor]++
	if value != nil {
		r.Siblings = append(r.Siblings, Sibling{Dot{actor, r.Context[actor]}, *value})
	}
	return r
}

// equals needs only the contexts, because every write has a dot, even a delete.
func (r Record) equals(other Record) bool { return maps.Equal(r.Context, other.Context) }
