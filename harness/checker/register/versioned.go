package register

import (
	"cmp"
	"slices"
	"sort"
	"time"

	"cartwheel/harness/checker/index"
	"cartwheel/harness/checker/timeline"
)

// A versioned is a register whose reads refer to writes by number instead of by value. Every get
// returned at most one write. Write 0 is the initial value.
type versioned struct {
	writes []writeInterval
	reads  []versionRead // in invocation order
}

// A writeInterval is the time in which a write took effect. It ends no later than the first read
// of the write ended.
type writeInterval struct {
	write     int32 // position in Key.Writes; index.None for the initial value
	call, ret time.Duration
}

// A versionRead is a read. The field of is the number of the write that it returned.
type versionRead struct {
	answer    int32 // position in Key.Answers
	of        int32
	call, ret time.Duration
}

// newVersioned converts a key to a register, or returns why that is impossible. It omits writes
// that definitely failed, and indeterminate writes that were never read.
func newVersioned(k *index.Key) (v *versioned, why string) {
	if k.NoTombstones ||
		k.TombstonesCollected && slices.ContainsFunc(k.Deletes, func(d int32) bool {
			return k.Writes[d].Effective()
		}) {
		return nil, "its deletes leave no tombstones that reads could return"
	}
	first := make([]time.Duration, len(k.Writes)) // when each write's first read ended
	for i := range first {
		first[i] = timeline.Forever
	}
	v = &versioned{writes: []writeInterval{{index.None, beginning, beginning}}}
	for i := range k.Answers {
		a := &k.Answers[i]
		if !a.IsGet() {
			continue
		}
		seen := k.Seen(a)
		if len(seen) > 1 {
			return nil, "a read showed siblings"
		}
		r := versionRead{
			answer: int32(i),
			of:     index.None,
			call:   k.Times[a.Inv],
			ret:    k.Times[a.Done],
		}
		if len(seen) == 1 {
			r.of = seen[0]
			if r.of < 0 || !k.Writes[r.of].Effective() || k.Writes[r.of].Inv > a.Done {
				return nil, "a read showed what was not written before"
			}
			first[r.of] = min(first[r.of], r.ret)
		}
		v.reads = append(v.reads, r)
	}
	number := make([]int32, len(k.Writes))
	for i := range k.Writes {
		w := &k.Writes[i]
		s := writeInterval{write: int32(i), call: k.Times[w.Inv], ret: first[i]}
		if w.Acked() {
			s.ret = min(s.ret, k.Times[w.Done])
		}
		if number[i] = index.None; w.Effective() && s.ret < timeline.Forever {
			number[i] = int32(len(v.writes))
			v.writes = append(v.writes, s)
		}
	}
	for i := range v.reads {
		if of := v.reads[i].of; of == index.None {
			v.reads[i].of = 0
		} else {
			v.reads[i].of = number[of]
		}
	}
	slices.SortStableFunc(
		v.reads,
		func(a, b versionRead) int { return cmp.Compare(a.call, b.call) },
	)
	return v, ""
}

// delta returns two measures of staleness, both 0 for a linearizable register. Delta is the least
// time by which the starts of all reads must be moved back to make the register linearizable
// (Golab, Li and Shah, PODC 2011). Gamma moves the starts of writes as well (Golab and others,
// ICDCS 2014).
func (v *versioned) delta() (delta, gamma time.Duration) {
	type zone struct {
		f       time.Duration // earliest completion
		written time.Duration // invocation of the write
		read    time.Duration // latest invocation of a read; beginning if there is none
	}
	zones := make([]zone, len(v.writes))
	for i, w := range v.writes {
		zones[i] = zone{w.ret, w.call, beginning}
	}
	for _, r := range v.reads {
		zones[r.of].read = max(zones[r.of].read, r.call)
	}
	slices.SortStableFunc(zones, func(a, b zone) int { return cmp.Compare(a.f, b.f) })
	f, s := make([]time.Duration, len(zones)), make([]time.Duration, len(zones))
	for i, z := range zones {
		f[i] = z.f
	}
	least := func(last func(zone, time.Duration) time.Duration) time.Duration {
		return leastTime(func(shift time.Duration) bool {
			for i, z := range zones {
				s[i] = last(z, shift)
			}
			orderly := true
			collisions(f, s, func(int, int) bool { orderly = false; return false })
			return orderly
		})
	}
	delta = least(func(z zone, shift time.Duration) time.Duration {
		return max(z.written, z.read-shift)
	})
	if delta == 0 {
		return 0, 0
	}
	return delta, least(func(z zone, shift time.Duration) time.Duration {
		return max(z.written, z.read) - shift
	})
}

// leastTime finds the shortest duration that satisfies enough, which must be monotonic.
func leastTime(enough func(time.Duration) bool) time.Duration {
	if enough(0) {
		return 0
	}
	long := time.Duration(1)
	for !enough(long) {
		long *= 2
	}
	return time.Duration(sort.Search(int(long), func(d int) bool {
		return enough(time.Duration(d))
	}))
}

// lagMax limits the number of missed versions that are counted for one read.
const lagMax = 1000

// lags calls report for each read. versions is the number of writes, up to [lagMax], that
// definitely took effect after the write it returned and before it began. age is the time from the
// earliest completion of those to the start of the read.
func (v *versioned) lags(report func(versions int, age time.Duration)) {
	writes := slices.Clone(v.writes)
	slices.SortStableFunc(
		writes,
		func(a, b writeInterval) int { return cmp.Compare(a.call, b.call) },
	)
	first := make([]time.Duration, len(writes)+1) // first[i] is the earliest end among writes[i:]
	first[len(writes)] = timeline.Forever
	for i := len(writes) - 1; i >= 0; i-- {
		first[i] = min(first[i+1], writes[i].ret)
	}
	for _, r := range v.reads {
		end := v.writes[r.of].ret
		next := sort.Search(len(writes), func(i int) bool { return writes[i].call > end })
		if first[next] >= r.call {
			report(0, 0)
			continue
		}
		n := 0
		for i := next; i < len(writes) && writes[i].call < r.call && n < lagMax; i++ {
			if writes[i].ret < r.call {
				n++
			}
		}
		report(n, r.call-first[next])
	}
}
