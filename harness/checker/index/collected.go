package index

import (
	"slices"
	"sync"

	"cartwheel/harness/finding"
)

// tombstoneGCKeyCache caches the keys of an index as adjusted by withTombstonesCollected. All
// checkers share it.
type tombstoneGCKeyCache struct {
	once sync.Once
	keys []*Key
}

// withTerms returns the index as a checker with these terms sees it. Checkers share the index, and
// each has its own terms.
func (x *Index) withTerms(t finding.Terms) Index {
	view := *x
	view.Terms = t
	if t.CollectsTombstones {
		b := x.collected
		b.once.Do(func() {
			b.keys = make([]*Key, len(x.Keys))
			forEachKeyInParallel(x.Keys, func(i int, k *Key) { b.keys[i] = k.withTombstonesCollected() })
		})
		view.Keys = b.keys
	}
	if t.Overwrites {
		keys := make([]*Key, len(view.Keys))
		forEachKeyInParallel(view.Keys, func(i int, k *Key) { keys[i] = k.WithOverwrites() })
		view.Keys = keys
	}
	return view
}

// withTombstonesCollected returns a copy of the key for a store that garbage-collects tombstones.
// Once every replica has a tombstone, the store removes it, and no trace remains of the delete or
// of the values that it replaced. So a response is assumed to cover every delete that was invoked
// before the response and may have taken effect. The exception is a response that contains a value
// which the delete removed: a replica that had seen the delete would not return it.
//
// The causal pasts of writes do not change, since a context covers only what its response
// contained.
func (k *Key) withTombstonesCollected() *Key {
	out := *k
	out.TombstonesCollected, out.NoTombstones = true, false
	out.Answers = slices.Clone(k.Answers)
	for i := range out.Answers {
		a := &out.Answers[i]
		for _, n := range k.Deletes {
			d := &k.Writes[n]
			if d.Inv > a.Done {
				break // deletes are sorted by invocation
			}
			resurrected := slices.ContainsFunc(k.ObservedWrites(a), func(s int32) bool {
				return s >= 0 && d.Supersedes(&k.Writes[s])
			})
			if d.Effective() && !resurrected && !d.In(a.Covered) {
				a.Covered = a.Covered.Union(d.Covered)
			}
		}
	}
	return &out
}
