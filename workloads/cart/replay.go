package cart

import (
	"fmt"
	"maps"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/generator"
)

// Replay repeats the steps of an earlier run. As in [Generator], a put continues from what its
// thread has read of the cart since its last write there. Without such a read it has no context.
func Replay(s harness.Setup, steps []harness.Step) harness.Generator {
	return generator.Replay(steps, s.Time, lastReads{})
}

// A threadKey is a cart and the thread that uses it.
type threadKey struct {
	thread int
	key    string
}

// A readResult is the result of a get.
type readResult struct {
	items []string
	token []byte
}

// lastReads has the reads after which the thread has not written yet. It is immutable: the map is
// copied before it changes.
type lastReads map[threadKey]readResult

// Fill skips steps that are impossible in the new run: removing an item that the thread does not
// see, and deleting an empty cart.
func (r lastReads) Fill(thread int, s harness.Step) (harness.Op, bool) {
	op := harness.Op{F: s.F, Key: s.Key, Action: s.Action, Element: s.Element}
	if s.F == harness.Get {
		return op, true
	}

	seen := r[threadKey{thread, s.Key}]
	if s.F == harness.Delete {
		op.Context = seen.token
		return op, len(seen.items) > 0
	}

	items := slices.Clone(seen.items)
	if s.Action == "remove" {
		i := slices.Index(items, s.Element)
		if i < 0 {
			return op, false
		}
		items = slices.Delete(items, i, i+1)
	} else {
		items = append(items, s.Element)
	}

	op.Context = seen.token
	op.Value = Value{ID: fmt.Sprintf("v%d", s.Put), Items: items}.Encode()
	return op, true
}

// Saw remembers the result of a get, and forgets it after the thread's next operation on the cart.
func (r lastReads) Saw(thread int, op harness.Op) generator.Memory {
	if op.Kind == harness.Invoke {
		return r
	}
	r = maps.Clone(r)
	at := threadKey{thread, op.Key}
	delete(r, at)
	if op.F == harness.Get && op.Kind == harness.OK {
		r[at] = readResult{Merge(op.Siblings), op.Token}
	}
	return r
}
