package register

import (
	"context"
	"fmt"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/index"
	"cartwheel/harness/finding"
	"cartwheel/harness/finding/story"
	"cartwheel/internal/ddmin"
)

// NotTwoAtomic is the kind of anomaly that [Staleness] finds: there is no order of the writes in
// which every read returns the newest value or the previous one.
const NotTwoAtomic = "not-2-atomic"

// Staleness measures how far each key is from being a linearizable register. In versions, it
// checks whether the key is 2-atomic (k-atomic for k = 2; Golab, Hurwitz and Li, SSS 2013). In
// seconds, it computes the smallest Delta and Gamma (Golab, Li and Shah, PODC 2011; Golab and
// others, ICDCS 2014), and a lower bound on the staleness of each read.
//
// Only 2-atomicity can be a violation. Strict quorums guarantee it if a key has one writer,
// because a read sees the last acknowledged write and at most one more is in progress (Lamport's
// regular register, 1986). The checker needs no contexts. For histories with contexts and
// siblings, use [causality.Recency], which is exact.
//
// A delete writes the value "missing". Reads of that value count for 2-atomicity, but not for the
// measures in seconds.
func Staleness() harness.Checker { return index.NewKeyChecker("staleness", checkStaleness) }

// stalenessStats accumulates the figures over all registers.
type stalenessStats struct {
	keys, reads, behind, atomic, two, more int
	delta, gamma                           time.Duration
	ages                                   []time.Duration
	versions                               []int
}

func checkStaleness(ctx context.Context, x *index.Index) harness.Finding {
	c := x.Collect(NotTwoAtomic)
	var t stalenessStats
	var doubts []string
	worst := make(map[string]float64)
	for k := range x.AllKeys() {
		if ctx.Err() != nil {
			break
		}

		var finalAnswers []int32
		if x.Terms.ThroughNodes {
			finalAnswers = lastAnswersOfNodes(k)
		}

		v, why := newVersionedRegister(k, finalAnswers)
		if why != "" {
			doubts = append(doubts, fmt.Sprintf("key %s is not a register: %s", k.Name, why))
			continue
		}

		delta := t.add(v)
		if delta > 0 {
			finding.KeepGreatest(worst, k.Name, delta.Seconds())
		}
		if delta > 0 && !v.isTwoAtomic() {
			t.more++
			c.Add(NotTwoAtomic, len(v.reads), func() harness.Anomaly { return explainNotTwoAtomic(k, x, v) })
			continue
		}

		switch isAtomic, twoAtomic := checkEmptyReads(ctx, k, v, x.SearchMemory); {
		case isAtomic && delta == 0:
			t.atomic++
		case twoAtomic.Doubt != "":
			doubts = append(doubts, fmt.Sprintf("key %s: %s", k.Name, twoAtomic.Doubt))
		case twoAtomic.Legal:
			t.two++
		default:
			t.more++
			c.Add(NotTwoAtomic, len(v.reads), func() harness.Anomaly {
				return explainStaleEmptyRead(ctx, k, v, x.SearchMemory)
			})
		}
	}

	if t.reads == 0 && len(doubts) == 0 {
		return finding.Unknown("no get of a register")
	}
	if len(doubts) > finding.ExamplesMax {
		doubts = append(doubts[:finding.ExamplesMax], fmt.Sprintf("and %d more keys", len(doubts)-finding.ExamplesMax))
	}

	figures := t.figures()
	for _, key := range finding.Greatest(worst) {
		figures["delta_seconds/"+key] = worst[key]
	}

	checked := story.Count(t.reads, "get", "gets") + " of " + story.Count(t.keys, "register", "registers")
	if t.delta > 0 {
		checked += fmt.Sprintf(", up to %.3f s behind", t.delta.Seconds())
	}
	return c.WithCases(t.reads).Finding(checked, doubts, figures)
}

func (t *stalenessStats) add(v *versionedRegister) time.Duration {
	delta, gamma := v.deltaAndGamma()
	t.keys++
	t.reads += len(v.reads) + len(v.emptyReads)
	t.delta, t.gamma = max(t.delta, delta), max(t.gamma, gamma)
	v.forEachReadLag(func(versions int, age time.Duration) {
		if versions > 0 {
			t.behind++
			t.versions, t.ages = append(t.versions, versions), append(t.ages, age)
		}
	})
	return delta
}

func (t *stalenessStats) figures() map[string]float64 {
	f := map[string]float64{
		"registers": float64(t.keys), "reads": float64(t.reads), "behind": float64(t.behind),
		"linearizable_keys": float64(t.atomic), "two_atomic_keys": float64(t.two),
		"more_stale_keys":   float64(t.more),
		"delta_seconds_max": t.delta.Seconds(), "gamma_seconds_max": t.gamma.Seconds(),
	}
	finding.Percentiles(f, "behind_seconds", t.ages, time.Duration.Seconds)
	finding.Percentiles(f, "behind_versions", t.versions, func(n int) float64 { return float64(n) })
	return f
}

// explainNotTwoAtomic describes a minimal subset of the register's operations that is not 2-atomic.
func explainNotTwoAtomic(k *index.Key, x *index.Index, v *versionedRegister) harness.Anomaly {
	part := v.minimalNotTwoAtomic()
	out := harness.Anomaly{Key: k.Name}
	out.Story = append(
		out.Story,
		fmt.Sprintf(
			"No order of the writes of key %s explains these reads by showing the newest value or the one before.",
			k.Name,
		),
	)

	for _, w := range part.writes[1:] {
		out.Ops = append(out.Ops, k.Lines[k.Writes[w.write].Inv].Index)
		if d := k.Writes[w.write].Done; d != index.None && k.Times[d] == w.ret {
			out.Ops = append(out.Ops, k.Lines[d].Index)
		}
	}
	for _, r := range part.reads {
		a := &k.Answers[r.answer]
		out.Ops = append(out.Ops, k.Lines[a.Inv].Index, k.Lines[a.Done].Index)
	}

	if n := len(part.reads); n > 0 {
		if w := part.writes[part.reads[n-1].write].write; w != index.None {
			out.Element = story.Element(k.Lines[k.Writes[w].Inv])
		}
	}

	return out
}

// minimalNotTwoAtomic removes reads, and then writes with their reads, as long as the rest is not
// 2-atomic. Such removals cannot introduce a violation. It tries large chunks first, then single
// operations.
func (v *versionedRegister) minimalNotTwoAtomic() *versionedRegister {
	keep := v
	try := func(less *versionedRegister) bool {
		if less.isTwoAtomic() {
			return false
		}
		keep = less
		return true
	}

	ddmin.Input{
		Len: func() int { return len(keep.reads) },
		TryRemove: func(from, to int) bool {
			reads := slices.Concat(keep.reads[:from], keep.reads[to:])
			return try(&versionedRegister{writes: keep.writes, reads: reads})
		},
	}.Minimize(len(v.reads))

	ddmin.Input{ // write 0, the initial value, stays
		Len:       func() int { return len(keep.writes) - 1 },
		TryRemove: func(from, to int) bool { return try(keep.withoutWrites(from+1, to+1)) },
	}.Minimize(len(v.writes))
	return keep
}

// withoutWrites returns a copy without writes[from:to] and their reads.
func (v *versionedRegister) withoutWrites(from, to int) *versionedRegister {
	out := &versionedRegister{writes: slices.Delete(slices.Clone(v.writes), from, to)}
	for _, r := range v.reads {
		switch write := int(r.write); {
		case write >= to:
			r.write -= int32(to - from)
		case write >= from:
			continue
		}
		out.reads = append(out.reads, r)
	}
	return out
}
