package causality

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sort"

	"cartwheel/harness"
	"cartwheel/harness/checker/index"
	"cartwheel/harness/finding/story"
)

// Kinds of anomalies that [MVR] finds.
const (
	// IncomparableReads is a pair of gets of which each covers a write that the other lacks.
	IncomparableReads = "incomparable-reads"
	// Inversion is an operation that must be ordered before another, but began after that one had
	// ended.
	Inversion = "inversion"
)

// MVR checks whether each key is linearizable as a multi-value register: whether one order of its
// operations respects real time and explains the siblings of every get. No quorum guarantees that,
// so it is only measured in every mode.
//
// In such an order, exactly the writes that a get covers come before it. So the covered sets of
// all gets must be totally ordered by inclusion. That fixes the order, and it remains to find a
// pair of operations that contradicts real time.
func MVR() harness.Checker { return index.NewKeyChecker("mvr", checkMultiValueRegister) }

func checkMultiValueRegister(ctx context.Context, x *index.Index) harness.Finding {
	c := x.Collect(IncomparableReads, Inversion)
	keys, skipped := 0, 0
	for k := range x.AllKeys() {
		if ctx.Err() != nil {
			break
		}
		con, ok := findMVRConflict(k)
		if !ok {
			skipped++
			continue
		}
		keys++
		if con != nil {
			kind := Inversion
			if con.incomparable {
				kind = IncomparableReads
			}
			c.Add(kind, 0, func() harness.Anomaly { return explainMVR(k, con) })
		}
	}

	if keys == 0 {
		return uncheckedFinding(x.Terms, Inversion, "no key whose reads all have a known causal past")
	}

	broken := c.Counts[IncomparableReads] + c.Counts[Inversion]
	figures := map[string]float64{
		"keys": float64(keys), "unjudged": float64(skipped),
		"linearizable_keys": float64(keys - broken),
	}
	return c.WithCases(keys).Finding(story.Count(keys, "key", "keys"), nil, figures)
}

// orderedOp is a get or a write with its position (block) in the only possible order.
type orderedOp struct {
	answer, write int32 // exactly one of them is index.None
	inv, done     int32 // done is index.None if it never ended
	block         int
}

// An mvrConflict is two operations that no order explains.
type mvrConflict struct {
	incomparable bool // two gets, neither of which covers all that the other covers
	a, b         orderedOp
}

// findMVRConflict returns a conflict if the key is not linearizable. ok is false if the key
// cannot be checked, because the causal past of some response is unknown.
func findMVRConflict(k *index.Key) (con *mvrConflict, ok bool) {
	if k.NoTombstones {
		return nil, false
	}

	var gets []orderedOp
	for i := range k.Answers {
		a := &k.Answers[i]
		if a.IsGet() && a.Incomplete {
			return nil, false
		}
		if a.IsGet() {
			gets = append(
				gets,
				orderedOp{answer: int32(i), write: index.None, inv: a.Inv, done: a.Done},
			)
		}
	}

	size := make(map[int32]int, len(gets))
	for _, g := range gets {
		n := 0
		for _, c := range k.Answers[g.answer].Covered {
			n += int(c)
		}
		size[g.answer] = n
	}

	slices.SortStableFunc(gets, func(a, b orderedOp) int {
		return cmp.Compare(size[a.answer], size[b.answer])
	})
	var levels []index.Vector
	for i := range gets {
		down := k.Answers[gets[i].answer].Covered
		if i > 0 && !down.Covers(k.Answers[gets[i-1].answer].Covered) {
			return &mvrConflict{incomparable: true, a: gets[i-1], b: gets[i]}, true
		}
		if i == 0 || size[gets[i].answer] > size[gets[i-1].answer] {
			levels = append(levels, down)
		}
		gets[i].block = 2*len(levels) - 1
	}

	ops := gets
	for i := range k.Writes {
		w := &k.Writes[i]
		level := sort.Search(len(levels), func(l int) bool { return w.In(levels[l]) })
		if !w.Effective() || !w.Acked() && level == len(levels) {
			continue
		}
		o := orderedOp{
			answer: index.None,
			write:  int32(i),
			inv:    w.Inv,
			done:   index.None,
			block:  2 * level,
		}
		if w.Acked() {
			o.done = w.Done
		}
		ops = append(ops, o)
	}
	return findRealTimeInversion(k, ops), true
}

// findRealTimeInversion finds an operation that must be ordered before another, but began after
// that one had ended.
func findRealTimeInversion(k *index.Key, ops []orderedOp) *mvrConflict {
	ended := slices.DeleteFunc(
		slices.Clone(ops),
		func(o orderedOp) bool { return o.done == index.None },
	)

	slices.SortFunc(ops, func(a, b orderedOp) int { return int(a.inv - b.inv) })
	slices.SortFunc(ended, func(a, b orderedOp) int { return int(a.done - b.done) })
	latest := orderedOp{block: -1}
	for _, o := range ops {
		for len(ended) > 0 && k.Times[ended[0].done] < k.Times[o.inv] {
			if ended[0].block > latest.block {
				latest = ended[0]
			}
			ended = ended[1:]
		}
		if o.block < latest.block {
			return &mvrConflict{a: latest, b: o}
		}
	}
	return nil
}

func explainMVR(k *index.Key, con *mvrConflict) harness.Anomaly {
	out := harness.Anomaly{Key: k.Name}
	for _, o := range []orderedOp{con.a, con.b} {
		out.Ops = append(out.Ops, k.Lines[o.inv].Index)
		if o.done != index.None {
			out.Ops = append(out.Ops, k.Lines[o.done].Index)
		}
	}

	a, b := k.Lines[con.a.inv], k.Lines[con.b.inv]
	if con.incomparable {
		out.Story = []string{
			fmt.Sprintf(
				"No order of the operations on key %s explains %s and %s: "+
					"each covers a write that the other misses.",
				k.Name,
				story.Op(a),
				story.Op(b),
			),
		}
		return out
	}

	out.Story = []string{fmt.Sprintf(
		"%s of key %s ended at %s, before %s began at %s, "+
			"but the results of the gets require the opposite order.",
		story.Subject(
			a,
		),
		k.Name,
		story.Time(k.Lines[con.a.done].Time),
		story.Op(b),
		story.Time(b.Time),
	)}
	return out
}
