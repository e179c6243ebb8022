package property

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history/timeline"
)

// ShortestTestableTTL returns the shortest TTL for which a value can be seen both before and after
// its expiry, in whole seconds.
func ShortestTestableTTL(granularity time.Duration) time.Duration {
	return max(3*granularity, 3*time.Second).Round(time.Second)
}

// expiryModel computes when values expire. At the earliest, a value expires one TTL after its put
// was invoked. At the latest, it expires one TTL after the put had certainly taken effect. Both
// bounds are widened by the store's TTL granularity and by injected clock skew. Once a value has
// expired, its put counts as a delete.
type expiryModel struct {
	granularity time.Duration
	clocks      timeline.Clocks
}

// newExpiryModel returns the lifetimes under the faults of a history.
func newExpiryModel(granularity time.Duration, h []harness.Op) expiryModel {
	return expiryModel{cmp.Or(granularity, time.Second), timeline.Attempts(h).Clocks()}
}

// withoutClockFaults returns the lifetimes that values would have without faults.
func (t expiryModel) withoutClockFaults() expiryModel { return expiryModel{granularity: t.granularity} }

// withoutScripts returns the lifetimes that values would have if no fault script had set a clock.
func (t expiryModel) withoutScripts() expiryModel {
	return expiryModel{t.granularity, t.clocks.WithoutScripts()}
}

// expiryMargin is how much earlier or later than its TTL a value may expire, as seen at a time.
func (t expiryModel) expiryMargin(w *operation, at time.Duration) time.Duration {
	return t.granularity + t.clocks.SkewMax(w.inv.Time, at)
}

// mayHaveExpired reports whether a value may be gone by a time. Any fault script since the put
// makes that possible: the script may have set a clock forward, and restoring the clock does not
// bring expired values back.
func (t expiryModel) mayHaveExpired(w *operation, by time.Duration) bool {
	return w.inv.TTL > 0 &&
		(w.inv.Time+w.inv.TTL-t.expiryMargin(w, by) <= by || t.clocks.Scripts.Overlap(w.inv.Time, by))
}

// hasExpired reports whether a value must be gone throughout a read. A fault script may set a
// clock, but that can extend a value's life only if the script was active during the put or the
// read.
func (t expiryModel) hasExpired(w *operation, read timeSpan) bool {
	scripts := t.clocks.Scripts
	return w.inv.TTL > 0 && w.effectiveBy() < read.from-w.inv.TTL-t.expiryMargin(w, read.to) &&
		!scripts.Overlap(w.inv.Time, w.effectiveBy()) && !scripts.Overlap(read.from-t.granularity, read.to)
}

// lastEmptyingWrite returns the write that ended last among those that may have left their key
// without a value by a time, or nil.
func (t expiryModel) lastEmptyingWrite(ops []*operation, by time.Duration) (last *operation) {
	for _, w := range ops {
		empties := w.isDelete() || t.mayHaveExpired(w, by)
		if empties && w.outcome != harness.Fail && w.inv.Time <= by {
			last = laterWrite(last, w)
		}
	}
	return last
}

// indexAckedWrites returns the acknowledged writes of a key. With anyWinner, an empty read that an
// expiry explains does not prove that a delete has won.
func (t expiryModel) indexAckedWrites(k *keyHistory, anyWinner bool) *ackedWrites {
	conclusive := *k
	if anyWinner {
		conclusive.ops = slices.DeleteFunc(slices.Clone(k.ops), func(o *operation) bool {
			return t.mayFollowExpiry(k, o)
		})
	}
	return conclusive.indexAckedWrites(anyWinner)
}

// mayFollowExpiry reports whether an operation is a read that may be empty because a value expired.
func (t expiryModel) mayFollowExpiry(k *keyHistory, o *operation) bool {
	expired := func(w *operation) bool {
		return w.outcome != harness.Fail && w.inv.Time <= o.end && t.mayHaveExpired(w, o.end)
	}
	return !o.isWrite() && len(o.shown) == 0 && slices.ContainsFunc(k.ops, expired)
}

// confirmIndeterminateWrites finds the reads that prove that indeterminate writes took effect. In a
// linearizable store such a write is then as good as acknowledged. confirmIndeterminateWrites must
// not be called if writes may apply twice.
func (t expiryModel) confirmIndeterminateWrites(k *keyHistory, model harness.ConsistencyModel) {
	if !slices.ContainsFunc(k.ops, (*operation).isIndeterminate) {
		return
	}

	acked := t.indexAckedWrites(k, model.Base() == harness.LastWriteWins)
	for i, w := range k.ops {
		if !w.isIndeterminate() {
			continue
		}
		others := slices.Delete(slices.Clone(k.ops), i, i+1)
		for r := range k.successfulReads() {
			shows := w.isShownBy(r)
			if w.isDelete() { // an empty read proves the delete if nothing else explains it
				shows = forbidsStaleReads(model) && len(r.shown) == 0 &&
					acked.firstReplacingWrite(t.lastEmptyingWrite(others, r.end), r.inv.Time) != nil
			}
			if shows && w.inv.Time <= r.end && r.end < w.effectiveBy() {
				w.firstShownBy = r
			}
		}
	}

	if model != harness.Linearizable {
		return
	}

	confirmed := &keyHistory{byValue: make(map[string]*operation)}
	for _, o := range k.ops {
		if o.firstShownBy != nil {
			o.outcome = harness.OK
			o.end = o.firstShownBy.end
		}
		confirmed.add(o)
	}

	k.acked = confirmed.acked
	k.byValue = confirmed.byValue
	k.repeatedWrites = confirmed.repeatedWrites
}

func (o *operation) isIndeterminate() bool { return o.outcome == harness.Info }

func (o *operation) period() timeSpan { return timeSpan{o.inv.Time, o.end} }

// isShownBy reports whether a read shows the value of a put.
func (o *operation) isShownBy(r *operation) bool { return slices.Contains(r.shown, o.value) }

// effectiveBy returns the time by which a write had certainly taken effect, or [timeline.Forever].
func (o *operation) effectiveBy() time.Duration {
	if o.firstShownBy != nil {
		return o.firstShownBy.end
	}
	return o.end
}

// describeEffect says how and when a write is known to have taken effect.
func (o *operation) describeEffect() string {
	if o.firstShownBy != nil {
		return "was indeterminate until " + describeReadTime(o.firstShownBy) + " showed its effect"
	}
	return "was acknowledged at " + story.Time(o.end)
}

// ttlSuffix returns the words that follow a put in an explanation.
func (o *operation) ttlSuffix() string {
	switch {
	case o.isDelete():
		return ""
	case o.inv.TTL == 0:
		return " without a TTL"
	}
	return fmt.Sprint(" with a TTL of ", o.inv.TTL)
}

// evidenceLines returns the lines of operations, and of the reads that prove their effect.
func evidenceLines(ops ...*operation) []int {
	all := lineIndices(ops...)
	for _, o := range ops {
		if o.firstShownBy != nil {
			all = append(all, lineIndices(o.firstShownBy)...)
		}
	}
	return all
}
