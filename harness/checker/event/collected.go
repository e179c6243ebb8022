package event

import (
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/checker/index"
)

// TombstoneCollected is the event that the tombstone of an acknowledged delete was observed, and
// is on no replica at the end. In a store that does not garbage-collect tombstones,
// [replica.LostWrites] reports such a delete as lost.
func TombstoneCollected() harness.Event {
	return harness.Event{
		Name:   "a tombstone was collected",
		PerKey: true,
		Count: func(h []harness.Op) int {
			return countInIndex(
				h,
				func(x *index.Index) int { return sumOverKeys(x, countCollectedDeletes) },
			)
		},
	}
}

// WrittenAfterCollection is the event that a key was written again after its tombstone had been
// garbage-collected. The write must be acknowledged, and its client must have seen neither the
// tombstone nor a value.
func WrittenAfterCollection() harness.Event {
	return harness.Event{
		Name:   "a key was written again after its tombstone was collected",
		PerKey: true,
		Count: func(h []harness.Op) int {
			return countInIndex(
				h,
				func(x *index.Index) int { return sumOverKeys(x, countPutsAfterCollection) },
			)
		},
	}
}

func sumOverKeys(x *index.Index, n func(*index.Key) int) (all int) {
	for _, k := range x.Keys {
		all += n(k)
	}
	return all
}

// countCollectedDeletes counts the deletes of a key whose tombstones are known to have been
// collected.
func countCollectedDeletes(k *index.Key) (n int) {
	for i := range k.Writes {
		if wasTombstoneCollected(k, &k.Writes[i]) {
			n++
		}
	}
	return n
}

// countPutsAfterCollection counts the acknowledged puts that began after a collected delete and
// that every replica covers at the end. A put counts only if its context came from an empty
// response, or if it had none.
func countPutsAfterCollection(k *index.Key) (n int) {
	for i := range k.Writes {
		w := &k.Writes[i]
		if !w.Acked() || w.Tombstone || w.From != index.None && k.Answers[w.From].SiblingCount > 0 {
			continue
		}
		if slices.ContainsFunc(k.Deletes, func(d int32) bool {
			gone := &k.Writes[d]
			return gone.Done != index.None && gone.Done < w.Inv && wasTombstoneCollected(k, gone)
		}) && !slices.ContainsFunc(k.FinalReads(), func(r index.CopyRead) bool {
			return r.Answer == index.None || !k.Answers[r.Answer].Holds(w)
		}) {
			n++
		}
	}
	return n
}

// wasTombstoneCollected reports whether w is an acknowledged delete whose tombstone was observed,
// and that none of the final reads covers.
func wasTombstoneCollected(k *index.Key, w *index.Write) bool {
	if !w.Tombstone || !w.TombstoneKnown || !w.Acked() || len(k.FinalReads()) == 0 {
		return false
	}
	return !slices.ContainsFunc(k.FinalReads(), func(r index.CopyRead) bool {
		return r.Answer == index.None || k.Answers[r.Answer].Incomplete || k.Answers[r.Answer].Holds(w)
	})
}
