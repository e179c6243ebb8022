package index

import (
	"slices"
)

// attributeSiblings attributes every sibling of every answer to a write. A value identifies its
// put, since values are unique. A tombstone has no value, so it is identified by its write name,
// which the client or else the store chose.
func (k *Key) attributeSiblings() {
	for _, v := range k.build.early {
		if w, ok := k.build.byValue[v.value]; ok {
			k.AllObservedWrites[v.sight] = w
		}
	}

	k.NoTombstones = len(k.tombstoneNames) == 0 && slices.ContainsFunc(k.Deletes, func(d int32) bool {
		return k.Writes[d].Effective()
	})
	if len(k.tombstoneNames) == 0 {
		return
	}

	k.attributeTombstones()
	for _, d := range k.deleteByTombstone {
		if d >= 0 {
			k.Writes[d].TombstoneKnown = true
		}
	}

	for i, s := range k.AllObservedWrites {
		if s >= Ambiguous {
			continue
		}
		k.AllObservedWrites[i] = None
		if w, ok := k.deleteByTombstone[k.decodeTombstoneName(s)]; ok {
			k.AllObservedWrites[i] = int32(w)
		}
	}
}

// decodeTombstoneName decodes what encodeTombstoneName encoded.
func (k *Key) decodeTombstoneName(sight int32) string { return k.tombstoneNames[Ambiguous-1-sight] }

// tombstoneAttribution is the working state for attributing a key's tombstones to deletes.
type tombstoneAttribution struct {
	deletes              []int
	taken                map[int]bool
	tombstonesByDelete   map[int][]string // for each acknowledged delete, the tombstones in its response
	firstLineByTombstone map[string]int32 // for each tombstone, the first line that contains it
}

// attributeTombstones attributes tombstones to deletes. A delete's response contains its own
// tombstone, and possibly others. A tombstone that was seen before a delete was invoked cannot be
// that delete's. Tombstones that remain ambiguous are marked Doubtful.
func (k *Key) attributeTombstones() {
	t := tombstoneAttribution{
		taken:                make(map[int]bool),
		tombstonesByDelete:   make(map[int][]string),
		firstLineByTombstone: make(map[string]int32),
	}
	for _, d := range k.deleteByTombstone { // deletes that their clients named
		t.taken[d] = true
	}

	for i := range k.Answers {
		a := &k.Answers[i]
		for _, s := range k.ObservedWrites(a) {
			if s >= Ambiguous {
				continue
			}
			name := k.decodeTombstoneName(s)
			if _, ok := t.firstLineByTombstone[name]; !ok {
				t.firstLineByTombstone[name] = a.Done
			}
			if a.Write != None && k.Writes[a.Write].Tombstone {
				t.tombstonesByDelete[int(a.Write)] = append(t.tombstonesByDelete[int(a.Write)], name)
			}
		}
	}

	for _, d := range k.Deletes {
		t.deletes = append(t.deletes, int(d))
	}

	for _, d := range t.deletes { // the usual case: the response has exactly one new tombstone
		fresh := slices.DeleteFunc(slices.Clone(t.tombstonesByDelete[d]), func(n string) bool {
			return t.firstLineByTombstone[n] < k.Writes[d].Inv
		})
		_, known := k.deleteByTombstone[append(fresh, "")[0]]
		if len(fresh) == 1 && fresh[0] != "" && !known && !t.taken[d] {
			k.deleteByTombstone[fresh[0]] = d
			t.taken[d] = true
		}
	}

	for again := true; again; {
		again = false
		for _, name := range k.tombstoneNames {
			if _, ok := k.deleteByTombstone[name]; ok {
				continue
			}
			if d := k.onlyCandidateDelete(name, t); d != None {
				k.deleteByTombstone[name] = d
				t.taken[d] = true
				again = true
			}
		}
	}

	for _, name := range k.tombstoneNames {
		if _, ok := k.deleteByTombstone[name]; !ok && len(k.candidateDeletes(name, t, nil)) > 0 {
			k.deleteByTombstone[name] = Ambiguous
		}
	}
}

// onlyCandidateDelete returns the only delete that can have produced a tombstone, or None. That is
// a delete whose response has no other unattributed tombstone, or else the only remaining
// candidate.
func (k *Key) onlyCandidateDelete(name string, t tombstoneAttribution) int {
	failed := func(d int) bool { return !k.Writes[d].Effective() }
	if name == "" && len(slices.DeleteFunc(slices.Clone(t.deletes), failed)) > 1 {
		return None // the store does not name writes, and there are several deletes
	}

	for _, d := range t.deletes {
		if t.taken[d] || t.firstLineByTombstone[name] < k.Writes[d].Inv {
			continue
		}
		left := slices.DeleteFunc(slices.Clone(t.tombstonesByDelete[d]), func(n string) bool {
			_, known := k.deleteByTombstone[n]
			return known || t.firstLineByTombstone[n] < k.Writes[d].Inv
		})
		slices.Sort(left)
		if left = slices.Compact(left); len(left) == 1 && left[0] == name {
			return d
		}
	}

	if c := k.candidateDeletes(name, t, t.tombstonesByDelete); len(c) == 1 {
		return c[0]
	}
	return None
}

// candidateDeletes returns the deletes that may have produced a tombstone. It excludes deletes
// whose response lists only other tombstones. Failed deletes are returned only if there is no other
// candidate.
func (k *Key) candidateDeletes(name string, t tombstoneAttribution, own map[int][]string) []int {
	var effective, failed []int
	for _, d := range t.deletes {
		w := &k.Writes[d]
		if t.taken[d] || t.firstLineByTombstone[name] < w.Inv || len(own[d]) > 0 && !slices.Contains(own[d], name) {
			continue
		}
		if w.Effective() {
			effective = append(effective, d)
		} else {
			failed = append(failed, d)
		}
	}

	if len(effective) > 0 {
		return effective
	}
	return failed
}
