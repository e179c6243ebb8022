package register

import (
	"context"
	"fmt"
	"slices"
	"sort"
	"strconv"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/index"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history/timeline"
)

// checkEmptyReads reports whether a register stays linearizable, and whether it stays 2-atomic, if
// the reads that found no value are included. Such a read may have seen any delete, so this needs a
// search.
func checkEmptyReads(
	ctx context.Context, k *index.Key, v *versionedRegister, memory int64,
) (isAtomic bool, twoAtomic Answer) {
	if len(v.emptyReads) == 0 {
		return true, Answer{Legal: true}
	}

	// The specialised search is much faster than Porcupine, and settles most keys.
	s := newSearchWithEmptyReads(ctx, k, v, v.emptyReads, memory)
	limit := searchLimit{until: time.Now().Add(s.Time / 2), memory: s.Memory}
	if q := newLinearizationSearch(s.Steps); q.findObviousViolation() == nil && q.search(ctx, false, limit).legal {
		return true, Answer{Legal: true}
	}
	return false, runPorcupine(ctx, s, stepTwoAtomic)
}

// stepTwoAtomic is the sequential model of a register whose reads return one of its two newest
// values.
func stepTwoAtomic(o SearchStep, newest [2]string) (bool, [2]string) {
	if o.F == harness.Put {
		return true, [2]string{o.Value, newest[0]}
	}
	return slices.Contains(newest[:], o.Value), newest
}

// newSearchWithEmptyReads returns a search over the writes and reads of a register, and some of its
// empty reads. It may take half of the remaining time.
func newSearchWithEmptyReads(
	ctx context.Context, k *index.Key, v *versionedRegister, empty []versionRead, memory int64,
) Search {
	budget := Budget{Memory: memory}.withDefaults()
	s := Search{Time: budget.Time, Memory: budget.Memory}
	if deadline, ok := ctx.Deadline(); ok {
		s.Time = max(time.Until(deadline)/2, time.Millisecond)
	}

	add := func(f string, write int32, call, ret time.Duration) {
		step := SearchStep{F: f, Call: call, Return: ret}
		if write != index.None && !k.Writes[write].Tombstone {
			step.Value = strconv.Itoa(int(write))
		}
		s.Steps = append(s.Steps, step)
	}

	for _, w := range v.writes[1:] {
		add(harness.Put, w.write, w.call, w.ret)
	}
	for _, d := range k.Deletes {
		if w := &k.Writes[d]; w.Effective() && !w.Acked() {
			add(harness.Put, d, k.Times[w.Inv], timeline.Forever)
		}
	}

	for _, r := range v.reads {
		add(harness.Get, v.writes[r.write].write, r.call, r.ret)
	}
	for _, r := range empty {
		add(harness.Get, index.None, r.call, r.ret)
	}
	return s
}

// explainStaleEmptyRead names the first empty read with which a register is not 2-atomic.
func explainStaleEmptyRead(ctx context.Context, k *index.Key, v *versionedRegister, memory int64) harness.Anomaly {
	first := sort.Search(len(v.emptyReads)-1, func(i int) bool {
		a := runPorcupine(ctx, newSearchWithEmptyReads(ctx, k, v, v.emptyReads[:i+1], memory), stepTwoAtomic)
		return !a.Legal && a.Doubt == ""
	})

	answer := &k.Answers[v.emptyReads[first].answer]
	inv, done := k.Lines[answer.Inv], k.Lines[answer.Done]
	return harness.Anomaly{Key: k.Name, Ops: []int{inv.Index, done.Index}, Story: []string{
		fmt.Sprintf("%s%s, from %s to %s, found no value.",
			story.Subject(inv), onKeyClause(k.Name), story.Time(inv.Time), story.Time(done.Time)),
		"No order of the writes explains that read and the others by showing the newest value or the one before.",
	}}
}
