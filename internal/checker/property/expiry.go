package property

import (
	"context"
	"fmt"
	"math"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/causality"
	"cartwheel/harness/checker/finding"
	"cartwheel/harness/checker/replica"
	"cartwheel/harness/checker/story"
	"cartwheel/harness/checker/timeline"
)

// Kinds of anomalies that [Expiry] finds.
const (
	ExpiredEarly   = "expired-early"   // a value is gone before its time
	OutlivedTTL    = "outlived-ttl"    // a value is shown after its time, still or again
	UncoveredValue = "uncovered-value" // a replaced value is back once its successor has expired
)

// vanishedMin is how many values must vanish early to blame a store that allows stale reads. At
// least half of a run's values are not about to expire, and none of those may have been missed. The
// chance that lagging replicas cause this is below 2^-vanishedMin.
const vanishedMin = 16

// Expiry checks registers whose puts have a TTL. A value expires at some time between its call plus
// the TTL and its acknowledgement plus the TTL, give or take the granularity and the injected clock
// skew. From then on its put counts as a delete.
//
// No read may show a value after that period. A read that misses a write is a violation if the
// model forbids stale reads, or if it is one of the last final reads; but see vanishedMin.
type Expiry struct {
	Model       harness.Promise
	Granularity time.Duration

	faults []timeline.Window
}

// Checker returns the checker.
func (e Expiry) Checker() harness.Checker { return newChecker("expiry", Register, e.check) }

// Unsettled returns the keys whose final reads failed or miss a write, see [harness.Workload].
// Nodes need not agree, since a value may expire between two reads.
func (e Expiry) Unsettled(_ context.Context, h []harness.Op) (names []string) {
	keys, _ := keysOf(Register, h) // no error: any response is a valid register value
	e.faults = timeline.Windows(h)
	for _, k := range keys {
		s, acked := FinalState{}.last(k), e.acknowledged(k)
		misses := func(r *operation) bool { return e.missedBy(acked, r) != nil }
		if !s.whole || slices.ContainsFunc(s.reads, misses) {
			names = append(names, k.name)
		}
	}
	return names
}

func (e Expiry) acknowledged(k *key) *acknowledged {
	return k.acknowledged(e.Model.Base() == harness.LastWriteWins)
}

// margin is how much earlier or later than its TTL a value may expire, as seen by a read. The skew
// of any node counts. A hybrid logical clock stays ahead after the fault, until time has caught up.
func (e Expiry) margin(w, r *operation) time.Duration {
	margin := e.Granularity
	for _, v := range e.faults {
		if skew := v.Fault.Skew; skew != nil && v.Begun <= r.end {
			drift := math.Abs(skew.Drift) * float64(min(v.To, r.end)-v.Begun)
			if most := skew.Offset.Abs() + time.Duration(drift); w.inv.Time-most <= v.To {
				margin += most
			}
		}
	}
	return margin
}

func (e Expiry) mayHaveExpired(w, r *operation) bool {
	return w.inv.TTL > 0 && w.inv.Time+w.inv.TTL-e.margin(w, r) <= r.end
}

func (e Expiry) hasExpired(w, r *operation) bool {
	return w.inv.TTL > 0 && w.end < r.inv.Time-w.inv.TTL-e.margin(w, r)
}

// missedBy returns an acknowledged write that a read does not reflect, or nil.
func (e Expiry) missedBy(acked *acknowledged, r *operation) *operation {
	shown, known := acked.newestShown(r)
	for _, w := range acked.puts(r.end) {
		if len(r.shown) == 0 && e.mayHaveExpired(w, r) {
			shown = later(shown, w)
		}
	}
	if !known || shown != nil && e.Model == harness.LastWriteWins { // any write may win
		return nil
	}
	return acked.successor(shown, r.inv.Time)
}

// expiryCheck is the state of one check.
type expiryCheck struct {
	Expiry
	found      *finding.Collector
	losses     diskLosses
	converging bool // the run stopped waiting too early

	// Values with a TTL that were shown, that were read after their time, and after the skew too.
	shown, due, expired int
	unsettled           int // keys
	// Where stale reads are allowed: values that were shown, and then missed before their time.
	vanished []func() harness.Anomaly // for good
	returned int                      // only for a while
}

func (e Expiry) check(_ context.Context, keys []*key, h []harness.Op) harness.Finding {
	e.faults = timeline.Windows(h)
	c := expiryCheck{
		Expiry: e, losses: diskLossesOf(h), converging: slices.ContainsFunc(h, stillConverging),
		found: finding.Collect(finding.Terms{}, OutlivedTTL, UncoveredValue, ExpiredEarly,
			replica.LostWrite, causality.Stale),
	}
	for _, k := range keys {
		reads := slices.Collect(k.reads())
		for _, w := range k.acked {
			if w.inv.TTL > 0 {
				c.checkEnd(k, w, reads)
			}
		}
		c.checkMissed(k, reads)
	}
	checked := fmt.Sprintf("%s with a TTL, %d of them also after their time",
		story.Count(c.shown, "value", "values"), c.expired)
	if c.due > c.expired {
		checked += fmt.Sprintf(" (and %d more, but clock skew excuses them)", c.due-c.expired)
	}
	if c.returned == 0 && len(c.vanished) >= vanishedMin {
		for _, explain := range c.vanished {
			c.found.Add(ExpiredEarly, 0, explain)
		}
	} else if len(c.vanished) > 0 {
		checked += fmt.Sprintf("; %d were gone early, which only --promises quorum can tell from "+
			"stale reads", len(c.vanished))
	}
	f := c.found.Finding(checked, c.doubts(), map[string]float64{
		"shown": float64(c.shown), "expired": float64(c.expired),
	})
	f.Unchecked = f.Verdict == harness.Valid && c.expired == 0
	return f
}

func (c *expiryCheck) doubts() (doubts []string) {
	if c.shown == 0 {
		doubts = append(doubts, "no read showed a value with a TTL")
	} else if c.due == 0 {
		doubts = append(doubts, "no value was read both before and after its expiry: raise --time")
	}
	if c.unsettled > 0 {
		doubts = append(doubts, story.Count(c.unsettled, "key", "keys")+
			" missed a write at the end, but the store had not finished")
	}
	return doubts
}

// isShownBy reports whether a read shows the value of a put.
func (o *operation) isShownBy(r *operation) bool { return slices.Contains(r.shown, o.value) }

// checkEnd reports the first read that shows a value after its time.
func (c *expiryCheck) checkEnd(k *key, w *operation, reads []*operation) {
	first := slices.IndexFunc(reads, w.isShownBy)
	if first < 0 {
		return
	}
	c.shown++
	last := reads[len(reads)-1]
	if (Expiry{Granularity: c.Granularity}).hasExpired(w, last) {
		c.due++
	}
	if slices.ContainsFunc(reads, func(r *operation) bool { return c.hasExpired(w, r) }) {
		c.expired++
	}
	var gone *operation
	for _, r := range reads[first:] {
		if !w.isShownBy(r) {
			gone = r
		} else if c.hasExpired(w, r) {
			c.found.Add(OutlivedTTL, len(k.acked), func() harness.Anomaly {
				a := c.explain(k, w, r)
				if gone != nil {
					a.Ops = append(a.Ops, lines(gone)...)
					a.Story = slices.Insert(a.Story, 1, fmt.Sprintf("It has returned: %s lacked it at %s.",
						story.Op(*gone.inv), story.Time(gone.end)))
				}
				return a
			})
			return
		}
	}
}

// checkMissed reports the first read of a key that must not have missed a write.
func (c *expiryCheck) checkMissed(k *key, reads []*operation) {
	acked, final := c.acknowledged(k), FinalState{}.last(k).reads
	var vanished func() harness.Anomaly
	for i, r := range reads {
		w := c.missedBy(acked, r)
		if w == nil {
			continue
		}
		returns := slices.ContainsFunc(reads[i:], w.isShownBy)
		kind := causality.Stale
		switch {
		case len(r.shown) > 0 && c.mayHaveExpired(w, r):
			kind = UncoveredValue
		case returns:
		case len(r.shown) == 0 && w.inv.TTL+k.acked[0].inv.TTL > 0:
			kind = ExpiredEarly
		default:
			kind = replica.LostWrite
		}
		explain := func() harness.Anomaly { return c.explain(k, w, r) }
		isFinal, intact := slices.Contains(final, r), !c.losses.between(w.inv.Time, r.end)
		switch {
		case isFresh(c.Model) && intact, isFinal && !c.converging:
			c.found.Add(kind, len(k.acked), explain)
			return
		case isFinal:
			c.unsettled++
			return
		case !intact || !slices.ContainsFunc(reads[:i], w.isShownBy):
		case returns:
			c.returned++
		case kind == ExpiredEarly && vanished == nil:
			vanished = explain
		}
	}
	if vanished != nil {
		c.vanished = append(c.vanished, vanished)
	}
}

// explain describes a read that is wrong about a put.
func (e Expiry) explain(k *key, w, r *operation) harness.Anomaly {
	ttl := func(w *operation) string {
		if w.inv.TTL == 0 {
			return "no TTL"
		}
		return fmt.Sprint("a TTL of ", w.inv.TTL)
	}
	a := harness.Anomaly{Key: k.name, Element: w.value, Ops: lines(w, r), Story: []string{
		fmt.Sprintf("%s of key %s had %s, but %s after its acknowledgement %s showed %s.",
			story.Subject(*w.inv), k.name, ttl(w), seconds(r.inv.Time-w.end), story.Op(*r.inv),
			k.describe(r)),
	}}
	if old := k.acked[0]; old != w {
		a.Ops = append(a.Ops, lines(old)...)
		a.Story = append(a.Story, fmt.Sprintf("It had replaced %s, acknowledged at %s with %s.",
			story.Op(*old.inv), story.Time(old.end), ttl(old)))
		if cause := skewCause(old, w, e.faults); cause != "" && !w.isShownBy(r) {
			a.Story = append(a.Story, cause)
		}
	}
	a.Story = append(a.Story, fmt.Sprintf("The check allowed %s for ttl-granularity and clock skew.",
		seconds(e.margin(w, r))))
	addFaultsBetween(&a, e.faults, w.inv.Time, r.end)
	return a
}
