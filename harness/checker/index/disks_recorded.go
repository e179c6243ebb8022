package index

import (
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/history/diskrecord"
)

// A simulation records what all disks held whenever a fault or the operator changed one. Only such
// a change excuses a write, and never something that a node has done by itself.

// A storedVersion is a version of a key on some disk.
type storedVersion struct {
	*diskrecord.Version
	// Its disk lacks a sweep that another disk knows, or it is fenced. So the store can tell that
	// the version may have been deleted since, even without a tombstone.
	isOutdated bool
}

// A diskChange is what all disks held by key, before and after a change of one of them.
type diskChange struct {
	before, after map[string][]storedVersion
	keepsFenced   bool // the operator has accepted that deleted values return
}

func diskChangesOf(r *diskrecord.Record) (all []diskChange) {
	for _, c := range r.Changes {
		all = append(all, diskChange{
			before: versionsByKey(r, append([]diskrecord.Disk{c.Before}, c.Others...)),
			after:  versionsByKey(r, append([]diskrecord.Disk{c.After}, c.Others...)),

			keepsFenced: c.Answer == harness.KeepData,
		})
	}
	return all
}

func versionsByKey(r *diskrecord.Record, disks []diskrecord.Disk) map[string][]storedVersion {
	swept := uint64(0)
	for _, d := range disks {
		swept = max(swept, d.Swept)
	}

	all := map[string][]storedVersion{}
	add := func(positions []int, isOutdated bool) {
		for _, i := range positions {
			v := &r.Versions[i]
			all[v.Key] = append(all[v.Key], storedVersion{v, isOutdated})
		}
	}

	for _, d := range disks {
		add(d.Versions, d.Layout < swept)
		add(d.Fenced, true)
	}
	return all
}

// A keyOnDisks is what all disks hold of a key at one moment.
type keyOnDisks struct {
	covered Vector   // the writes that some disk has, or has a successor of
	stored  []*Write // the versions on the disks
	trusted []*Write // those on disks that are not outdated
}

// findGoneWrites marks the writes that changes of disks have undone. putByValue identifies the
// puts.
//
// A write is gone if a change took away the last disk that had it or a successor. It stays so if an
// older backup brings it back, because the store may take it for deleted. A delete whose tombstone
// was collected is gone if a change lets one of its values return. If the operator keeps such a value,
// the tombstone may still exist, because its collection may already be under way.
func (k *Key) findGoneWrites(changes []diskChange, putByValue map[fingerprint]int32) {
	for _, c := range changes {
		before, after := k.onDisks(c.before[k.Name], putByValue), k.onDisks(c.after[k.Name], putByValue)

		undone := before.covered
		for _, i := range k.Deletes {
			d := &k.Writes[i]
			if after.letsReturn(d) && !before.letsReturn(d) {
				undone = undone.Union(d.Covered)
			}

			isKept := func(w *Write) bool { return d.Supersedes(w) && !slices.Contains(before.trusted, w) }
			d.gone = d.gone || c.keepsFenced && slices.ContainsFunc(after.trusted, isKept)
		}

		for i := range k.Writes {
			if w := &k.Writes[i]; w.In(undone) && !w.In(after.covered) {
				w.gone = true
			}
		}

		for _, w := range after.stored {
			w.restored = w.restored || !slices.Contains(before.stored, w)
		}
		for _, w := range after.trusted {
			w.accepted = w.accepted || !slices.Contains(before.trusted, w)
		}
	}
}

// MayHaveReturned reports whether an answer may show a version although it was overwritten, because
// an old disk has brought it back after its successors' vectors were pruned. Clients may see it
// while no node can tell that the disk is outdated. It may stay only like a deleted value.
func (a *Answer) MayHaveReturned(w *Write) bool { return w.accepted || w.restored && !a.Replica }

// letsReturn reports whether a disk has a value that a delete has removed, and no disk has recorded
// the delete or a sweep that this disk lacks.
func (d keyOnDisks) letsReturn(del *Write) bool {
	return !del.In(d.covered) && slices.ContainsFunc(d.trusted, del.Supersedes)
}

// onDisks attributes stored versions to the key's writes. It ignores those of unknown origin.
func (k *Key) onDisks(versions []storedVersion, putByValue map[fingerprint]int32) (d keyOnDisks) {
	for _, v := range versions {
		i, known := k.deleteByTombstone[v.Write]
		if !v.Tombstone {
			put, isPut := putByValue[fingerprintOf(v.Value)]
			i, known = int(put), isPut
		}
		if !known || i < 0 {
			continue
		}

		d.covered = d.covered.Union(k.Writes[i].Covered)
		d.stored = append(d.stored, &k.Writes[i])
		if !v.isOutdated {
			d.trusted = append(d.trusted, &k.Writes[i])
		}
	}
	return d
}
