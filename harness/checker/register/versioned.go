package register

import (
	"cmp"
	"maps"
	"slices"
	"sort"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/index"
	"cartwheel/harness/history/timeline"
)

// A versionedRegister is a register whose reads refer to writes by number instead of by value.
// Every get returned at most one write. Write 0 is the initial value.
type versionedRegister struct {
	writes []writeInterval
	reads  []versionRead // in invocation order

	// If the key has deletes, a read that found no value does not identify its write. Such reads are
	// kept here, in order of completion.
	emptyReads []versionRead
}

// A writeInterval is the time in which a write took effect. It ends no later than the first read
// of the write ended.
type writeInterval struct {
	write     int32 // position in Key.Writes; index.None for the initial value
	call, ret time.Duration
}

// A versionRead is a read. The field write is the number of the write that it returned.
type versionRead struct {
	answer    int32 // position in Key.Answers
	write     int32
	call, ret time.Duration
}

// newVersionedRegister converts a key to a register, or returns why that is impossible. It omits
// writes that definitely failed, and indeterminate writes that were never read.
// The answers in finalAnswers count as gets.
func newVersionedRegister(k *index.Key, finalAnswers []int32) (v *versionedRegister, why string) {
	hasDeletes := slices.ContainsFunc(k.Deletes, func(d int32) bool { return k.Writes[d].Effective() })

	first := make([]time.Duration, len(k.Writes)) // when each write's first read ended
	for i := range first {
		first[i] = timeline.Forever
	}

	v = &versionedRegister{writes: []writeInterval{{index.None, initialWriteTime, initialWriteTime}}}
	for i := range k.Answers {
		a := &k.Answers[i]
		if !a.IsGet() && !slices.Contains(finalAnswers, int32(i)) {
			continue
		}

		seen := k.ObservedWrites(a)
		if len(seen) > 1 {
			return nil, "a read showed siblings"
		}

		r := versionRead{
			answer: int32(i),
			write:  index.None,
			call:   k.Times[a.Inv],
			ret:    k.Times[a.Done],
		}
		if hasDeletes && a.Live == 0 {
			v.emptyReads = append(v.emptyReads, r)
			continue
		}
		if len(seen) == 1 {
			r.write = seen[0]
			if r.write < 0 || !k.Writes[r.write].Effective() || k.Writes[r.write].Inv > a.Done {
				return nil, "a read showed what was not written before"
			}
			first[r.write] = min(first[r.write], r.ret)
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
		if write := v.reads[i].write; write == index.None {
			v.reads[i].write = 0
		} else {
			v.reads[i].write = number[write]
		}
	}

	slices.SortStableFunc(
		v.reads,
		func(a, b versionRead) int { return cmp.Compare(a.call, b.call) },
	)
	return v, ""
}

// lastAnswersOfNodes returns the answer to each node's last final read, as a position in
// Key.Answers.
func lastAnswersOfNodes(k *index.Key) []int32 {
	last := make(map[harness.NodeID]int32)
	for _, read := range slices.Concat(k.Rounds...) {
		last[read.Node] = read.Answer
	}
	return slices.Collect(maps.Values(last))
}

// deltaAndGamma returns two measures of staleness, both 0 for a linearizable register. Delta is the
// least time by which the starts of all reads must be moved back to make the register linearizable
// (Golab, Li and Shah, PODC 2011). Gamma moves the starts of writes as well (Golab and others,
// ICDCS 2014).
func (v *versionedRegister) deltaAndGamma() (delta, gamma time.Duration) {
	type zone struct {
		f       time.Duration // earliest completion
		written time.Duration // invocation of the write
		read    time.Duration // latest invocation of a read; beginning if there is none
	}

	zones := make([]zone, len(v.writes))
	for i, w := range v.writes {
		zones[i] = zone{w.ret, w.call, initialWriteTime}
	}

	for _, r := range v.reads {
		zones[r.write].read = max(zones[r.write].read, r.call)
	}

	slices.SortStableFunc(zones, func(a, b zone) int { return cmp.Compare(a.f, b.f) })
	f, s := make([]time.Duration, len(zones)), make([]time.Duration, len(zones))
	for i, z := range zones {
		f[i] = z.f
	}

	least := func(last func(zone, time.Duration) time.Duration) time.Duration {
		return shortestDurationWhere(func(shift time.Duration) bool {
			for i, z := range zones {
				s[i] = last(z, shift)
			}
			orderly := true
			forEachConflictingPair(f, s, func(int, int) bool { orderly = false; return false })
			return orderly
		})
	}

	delta = least(func(z zone, shift time.Duration) time.Duration { return max(z.written, z.read-shift) })
	if delta == 0 {
		return 0, 0
	}

	return delta, least(func(z zone, shift time.Duration) time.Duration {
		return max(z.written, z.read) - shift
	})
}

// shortestDurationWhere finds the shortest duration that satisfies enough, which must be monotonic.
func shortestDurationWhere(enough func(time.Duration) bool) time.Duration {
	if enough(0) {
		return 0
	}
	long := time.Duration(1)
	for !enough(long) {
		long *= 2
	}
	return time.Duration(sort.Search(int(long), func(d int) bool { return enough(time.Duration(d)) }))
}

// missedVersionsMax limits the number of missed versions that are counted for one read.
const missedVersionsMax = 1000

// forEachReadLag calls report for each read. versions is the number of writes, up to
// [missedVersionsMax], that definitely took effect after the write it returned and before it began.
// age is the time from the earliest completion of those to the start of the read.
func (v *versionedRegister) forEachReadLag(report func(versions int, age time.Duration)) {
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
		end := v.writes[r.write].ret
		next := sort.Search(len(writes), func(i int) bool { return writes[i].call > end })
		if first[next] >= r.call {
			report(0, 0)
			continue
		}
		n := 0
		for i := next; i < len(writes) && writes[i].call < r.call && n < missedVersionsMax; i++ {
			if writes[i].ret < r.call {
				n++
			}
		}
		report(n, r.call-first[next])
	}
}
