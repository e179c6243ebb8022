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

// A versionVector is a version vector: the number of each actor's writes that it covers.
type versionVector map[string]uint64

func (v versionVector) covers(d dot) bool { return v[d.actor] >= d.n }

// merge returns the pointwise maximum of two clocks.
func (v versionVector) merge(o versionVector) versionVector {
	sum := maps.Clone(v)
	if sum == nil {
		sum = make(versionVector)
	}
	for actor, n := range o {
		sum[actor] = max(sum[actor], n)
	}
	return sum
}

// encodeToken encodes the clock as the opaque context that clients get.
func (v versionVector) encodeToken() string {
	text, _ := json.Marshal(v) // cannot fail; keys are sorted
	return base64.StdEncoding.EncodeToString(text)
}

func parseVersionVector(token string) (v versionVector, err error) {
	text, err := base64.StdEncoding.DecodeString(token)
	if err == nil && len(text) > 0 {
		err = json.Unmarshal(text, &v)
	}
	return v, err
}

// A sibling is one sibling.
type sibling struct {
	dot         dot
	tag         string
	contentType string
	body        []byte
	deleted     bool
	modified    time.Time
}

// An object is a node's immutable copy of a key.
type object struct {
	clock  versionVector
	values []sibling
}

// mergeObjects merges two copies of a key. It drops a value that the other copy's clock covers but
// that copy no longer has. With lastWins set, only the newest value remains.
func mergeObjects(a, b object, lastWins bool) object {
	has := func(o object, s sibling) bool {
		return slices.ContainsFunc(o.values, func(w sibling) bool { return w.dot == s.dot })
	}
	out := object{clock: a.clock.merge(b.clock)}
	for _, s := range a.values {
		if has(b, s) || !b.clock.covers(s.dot) {
			out.values = append(out.values, s)
		}
	}

	for _, s := range b.values {
		if !has(a, s) && !a.clock.covers(s.dot) {
			out.values = append(out.values, s)
		}
	}
	return out.resolveSiblings(lastWins)
}

// resolveSiblings sorts the siblings. With lastWins set, it keeps only the newest.
func (o object) resolveSiblings(lastWins bool) object {
	slices.SortFunc(o.values, func(a, b sibling) int { return cmp.Compare(a.tag, b.tag) })
	if lastWins && len(o.values) > 1 {
		o.values = []sibling{slices.MaxFunc(o.values, func(a, b sibling) int {
			return cmp.Or(a.modified.Compare(b.modified), cmp.Compare(a.tag, b.tag))
		})}
	}
	return o
}

// put returns the object with a new value, which replaces those that its context covers.
func (o object) put(s sibling, context versionVector, lastWins bool) object {
	next := object{clock: o.clock.merge(context).merge(versionVector{s.dot.actor: s.dot.n})}
	for _, w := range o.values {
		if !context.covers(w.dot) {
			next.values = append(next.values, w)
		}
	}
	next.values = append(next.values, s)
	return next.resolveSiblings(lastWins)
}

// allDeleted reports whether all siblings are tombstones.
func (o object) allDeleted() bool {
	return !slices.ContainsFunc(o.values, func(s sibling) bool { return !s.deleted })
}
