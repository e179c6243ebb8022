package index

import "slices"

// MayHold returns a test of whether an answer may contain or supersede a write, where
// [Answer.Holds] says whether it certainly does. The two differ in two cases:
//
//   - A context whose siblings are unknown may cover any write that began before it was issued.
//   - If tombstones are hidden or have no names, the answer may reflect any delete that had begun,
//     unless it shows a value that the delete removed.
//
// If doubles is set, an indeterminate write may be shown again after its delete.
func (k *Key) MayHold(a *Answer, doubles bool) func(*Write) bool {
	covered, unknown := a.Covered, a.unknownBefore
	for _, n := range k.Deletes {
		d := &k.Writes[n]
		if d.Inv > a.Done || !a.Incomplete && !k.NoTombstones && !k.TombstonesCollected {
			break
		}
		resurrected := slices.ContainsFunc(k.ObservedWrites(a), func(s int32) bool {
			return s >= 0 && d.Supersedes(&k.Writes[s]) && (!doubles || k.Writes[s].Acked())
		})
		if d.Effective() && !resurrected {
			covered, unknown = covered.Union(d.Covered), max(unknown, d.unknownBefore)
		}
	}
	return func(w *Write) bool { return w.In(covered) || w.Inv < unknown }
}
