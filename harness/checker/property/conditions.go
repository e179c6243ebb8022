package property

import (
	"fmt"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/finding"
	"cartwheel/harness/finding/story"
)

// IgnoredCondition is the anomaly of a compare-and-set that succeeded or took effect, although no
// client wrote the expected value to its key.
const IgnoredCondition = "ignored-condition"

// findIgnoredConditions is the part of [PhantomsChecker] for conditional writes. A compare-and-set
// that takes effect has read the value that it expected. A weak model allows that value to be
// stale, but no model allows a value that was never written.
func (k *keyHistory) findIgnoredConditions(found *finding.Collector) {
	for _, w := range k.ops {
		if w.inv.F != harness.CAS || w.inv.Element == "" || k.byValue[w.inv.Element] != nil {
			continue
		}
		proof := k.evidenceOfEffect(w)
		if proof == nil {
			continue
		}
		found.AddAt(IgnoredCondition, len(k.ops), proof.done.Index, func() harness.Anomaly {
			return k.explainIgnoredCondition(w, proof)
		})
	}
}

func (k *keyHistory) explainIgnoredCondition(w, proof *operation) harness.Anomaly {
	effect := "The store acknowledged the write all the same."
	if proof != w {
		effect = fmt.Sprintf("The write took effect all the same: %s showed its value at %s.",
			story.Op(*proof.inv), story.Time(proof.end))
	}

	return harness.Anomaly{
		Key:     k.name,
		Element: w.value,
		Ops:     lineIndices(w, proof),
		Story: []string{
			fmt.Sprintf("%s was to write %s only if key %s had the value %s, which no client wrote.",
				story.Subject(*w.inv), story.Value(w.value), k.name, story.Value(w.inv.Element)),
			effect,
		},
	}
}

// evidenceOfEffect returns the write itself if it was acknowledged. For an indeterminate write it
// returns a read that showed a value which only that write has. Otherwise it returns nil.
func (k *keyHistory) evidenceOfEffect(w *operation) *operation {
	if w.outcome == harness.OK {
		return w
	}
	sameValue := func(o *operation) bool { return o != w && o.isWrite() && o.value == w.value }
	if w.outcome == harness.Fail || slices.ContainsFunc(k.ops, sameValue) {
		return nil
	}
	for read := range k.successfulReads() {
		if slices.Contains(read.shown, w.value) {
			return read
		}
	}
	return nil
}
