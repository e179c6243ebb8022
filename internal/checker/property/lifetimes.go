package property

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/story"
	"cartwheel/harness/checker/timeline"
)

// ShortestTTL returns the shortest TTL for which a value can be seen both before and after its
// expiry, in whole seconds.
func ShortestTTL(granularity time.Duration) time.Duration {
	return max(3*granularity, 3*time.Second).Round(time.Second)
}

// lifetimes computes when values expire. At the earliest, a value expires one TTL after its put was
// invoked. At the latest, it expires one TTL after the put had certainly taken effect. Both bounds
// are widened by the store's TTL granularity and by injected clock skew. Once a value has expired,
// its put counts as a delete.
type lifetimes struct {
	granularity time.Duration
	skews       []timeline.Window
	scripts     periods // users' faults, which may set any clock, but must restore it
}

// lifetimesOf returns the lifetimes under the faults of a history. Faults whose injection failed
// count too, since they may have moved a clock.
func lifetimesOf(granularity time.Duration, h []harness.Op) lifetimes {
	isScript := func(f harness.Fault) bool { return f.Skew == nil && f.Does(harness.RunsUserCode) }
	return lifetimes{
		granularity: cmp.Or(granularity, time.Second),
		skews: slices.DeleteFunc(timeline.Attempts(h), func(w timeline.Window) bool {
			return w.Fault.Skew == nil
		}),
		scripts: periodsOf(h, isScript),
	}
}

// withRightClocks returns the lifetimes that values would have without faults.
func (t lifetimes) withRightClocks() lifetimes { return lifetimes{granularity: t.granularity} }

// margin is how much earlier or later than its TTL a value may expire, as seen at a time. The skew
// of any node counts. A skew also counts for a while after its heal, because a hybrid logical clock
// stays ahead until real time has caught up.
func (t lifetimes) margin(w *operation, at time.Duration) time.Duration {
	margin := t.granularity
	for _, v := range t.skews {
		if v.Begun > at {
			continue
		}
		drift := math.Abs(v.Fault.Skew.Drift) * float64(min(v.To, at)-v.Begun)
		if most := v.Fault.Skew.Offset.Abs() + time.Duration(drift); w.inv.Time-most <= v.To {
			margin += most
		}
	}
	return margin
}

// mayHaveExpired reports whether a value may be gone by a time. Any fault script since the put
// makes that possible: the script may have set a clock forward, and restoring the clock does not
// bring expired values back.
func (t lifetimes) mayHaveExpired(w *operation, by time.Duration) bool {
	return w.inv.TTL > 0 &&
		(w.inv.Time+w.inv.TTL-t.margin(w, by) <= by || t.scripts.between(w.inv.Time, by))
}

// hasExpired reports whether a value must be gone throughout a read. A fault script may set a
// clock, but that can extend a value's life only if the script was active during the put or the
// read.
func (t lifetimes) hasExpired(w *operation, read span) bool {
	return w.inv.TTL > 0 && w.effectiveBy() < read.from-w.inv.TTL-t.margin(w, read.to) &&
		!t.scripts.between(w.inv.Time, w.effectiveBy()) &&
		!t.scripts.between(read.from-t.granularity, read.to)
}

// emptiedBy returns the write that ended last among those that may have left their key without a
// value by a time, or nil.
func (t lifetimes) emptiedBy(ops []*operation, by time.Duration) (last *operation) {
	for _, w := range ops {
		empties := w.isDelete() || t.mayHaveExpired(w, by)
		if empties && w.outcome != harness.Fail && w.inv.Time <= by {
			last = later(last, w)
		}
	}
	return last
}

// acknowledged returns the acknowledged writes of a key. With anyWinner, an empty read that an
// expiry explains does not prove that a delete has won.
func (t lifetimes) acknowledged(k *key, anyWinner bool) *acknowledged {
	conclusive := *k
	if anyWinner {
		conclusive.ops = slices.DeleteFunc(slices.Clone(k.ops), func(o *operation) bool {
			return t.mayFollowExpiry(k, o)
		})
	}
	return conclusive.acknowledged(anyWinner)
}

// mayFollowExpiry reports whether an operation is a read that may be empty because a value expired.
func (t lifetimes) mayFollowExpiry(k *key, o *operation) bool {
	expired := func(w *operation) bool {
		return w.outcome != harness.Fail && w.inv.Time <= o.end && t.mayHaveExpired(w, o.end)
	}
	return !o.isWrite() && len(o.shown) == 0 && slices.ContainsFunc(k.ops, expired)
}

// observe finds the reads that prove that indeterminate writes took effect. In a linearizable store
// such a write is then as good as acknowledged. observe must not be called if writes may apply
// twice.
func (t lifetimes) observe(k *key, model harness.Promise) {
	if !slices.ContainsFunc(k.ops, (*operation).isIndeterminate) {
		return
	}
	acked := t.acknowledged(k, model.Base() == harness.LastWriteWins)
	for i, w := range k.ops {
		if !w.isIndeterminate() {
			continue
		}
		others := slices.Delete(slices.Clone(k.ops), i, i+1)
		for r := range k.reads() {
			shows := w.isShownBy(r)
			if w.isDelete() { // an empty read proves the delete if nothing else explains it
				shows = isFresh(model) && len(r.shown) == 0 &&
					acked.successor(t.emptiedBy(others, r.end), r.inv.Time) != nil
			}
			if shows && w.inv.Time <= r.end && r.end < w.effectiveBy() {
				w.proof = r
			}
		}
	}
	if model != harness.Linearizable {
		return
	}
	confirmed := &key{byValue: make(map[string]*operation)}
	for _, o := range k.ops {
		if o.proof != nil {
			o.outcome = harness.OK
			o.end = o.proof.end
		}
		confirmed.add(o)
	}
	k.acked = confirmed.acked
	k.byValue = confirmed.byValue
	k.repeats = confirmed.repeats
}

func (o *operation) isIndeterminate() bool { return o.outcome == harness.Info }

func (o *operation) period() span { return span{o.inv.Time, o.end} }

// isShownBy reports whether a read shows the value of a put.
func (o *operation) isShownBy(r *operation) bool { return slices.Contains(r.shown, o.value) }

// effectiveBy returns the time by which a write had certainly taken effect, or [timeline.Forever].
func (o *operation) effectiveBy() time.Duration {
	if o.proof != nil {
		return o.proof.end
	}
	return o.end
}

// effect says how and when a write is known to have taken effect.
func (o *operation) effect() string {
	if o.proof != nil {
		return "was indeterminate until " + readAt(o.proof) + " showed its effect"
	}
	return "was acknowledged at " + story.Time(o.end)
}

// withTTL returns the words that follow a put in an explanation.
func (o *operation) withTTL() string {
	switch {
	case o.isDelete():
		return ""
	case o.inv.TTL == 0:
		return " without a TTL"
	}
	return fmt.Sprint(" with a TTL of ", o.inv.TTL)
}

// evidence returns the lines of operations, and of the reads that prove their effect.
func evidence(ops ...*operation) []int {
	all := lines(ops...)
	for _, o := range ops {
		if o.proof != nil {
			all = append(all, lines(o.proof)...)
		}
	}
	return all
}
