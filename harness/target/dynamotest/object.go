package dynamotest

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"maps"
	"slices"
	"time"
)

// A dot identifies a write: the nth that an actor has coordinated.
type dot struct {
	actor string
	n     uint64
}

// A clock is a version vector: the number of each actor's writes that it covers.
type clock map[string]uint64

func (c clock) covers(d dot) bool { return c[d.actor] >= d.n }

// with returns the pointwise maximum of two clocks.
func (c clock) with(o clock) clock {
	sum := maps.Clone(c)
	if sum == nil {
		sum = make(clock)
	}
	for actor, n := range o {
		sum[actor] = max(sum[actor], n)
	}
	return sum
}

// token encodes the clock as the opaque context that clients get.
func (c clock) token() string {
	text, _ := json.Marshal(c) // cannot fail; keys are sorted
	return base64.StdEncoding.EncodeToString(text)
}

func parseClock(token string) (c clock, err error) {
	text, err := base64.StdEncoding.DecodeString(token)
	if err == nil && len(text) > 0 {
		err = json.Unmarshal(text, &c)
	}
	return c, err
}

// A value is one sibling.
type value struct {
	dot      dot
	tag      string
	kind     string // its Content-Type
	body     []byte
	deleted  bool
	modified time.Time
}

// An object is a node's immutable copy of a key.
type object struct {
	clock  clock
	values []value
}

// merged merges two copies of a key. It drops a value that the other copy's clock covers but that
// copy no longer has. With lastWins set, only the newest value remains.
func merged(a, b object, lastWins bool) object {
	has := func(o object, v value) bool {
		return slices.ContainsFunc(o.values, func(w value) bool { return w.dot == v.dot })
	}
	out := object{clock: a.clock.with(b.clock)}
	for _, v := range a.values {
		if has(b, v) || !b.clock.covers(v.dot) {
			out.values = append(out.values, v)
		}
	}
	for _, v := range b.values {
		if !has(a, v) && !a.clock.covers(v.dot) {
			out.values = append(out.values, v)
		}
	}
	return out.resolved(lastWins)
}

// resolved sorts the siblings. With lastWins set, it keeps only the newest.
func (o object) resolved(lastWins bool) object {
	slices.SortFunc(o.values, func(a, b value) int { return cmp.Compare(a.tag, b.tag) })
	if lastWins && len(o.values) > 1 {
		o.values = []value{slices.MaxFunc(o.values, func(a, b value) int {
			return cmp.Or(a.modified.Compare(b.modified), cmp.Compare(a.tag, b.tag))
		})}
	}
	return o
}

// put returns the object with a new value, which replaces those that its context covers.
func (o object) put(v value, context clock, lastWins bool) object {
	next := object{clock: o.clock.with(context).with(clock{v.dot.actor: v.dot.n})}
	for _, w := range o.values {
		if !context.covers(w.dot) {
			next.values = append(next.values, w)
		}
	}
	next.values = append(next.values, v)
	return next.resolved(lastWins)
}

// allDeleted reports whether all siblings are tombstones.
func (o object) allDeleted() bool {
	return !slices.ContainsFunc(o.values, func(v value) bool { return !v.deleted })
}
