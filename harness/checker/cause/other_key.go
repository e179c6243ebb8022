package cause

import (
	"fmt"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/finding/anomalykind"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history/batch"
)

// OtherKey is the [harness.Anomaly.Cause] of a phantom value that a client wrote to another key.
const OtherKey = "other-key"

// AttributeToOtherKeys finds the phantom values of a finding that belong to another key. It names
// that key and its write in each explanation, and the first such case in the summary. It reads the
// history once, and only if the finding has a phantom value.
func AttributeToOtherKeys(f *harness.Finding, h *batch.History) {
	writes := make(map[string]*valueWrites)
	for _, a := range f.Anomalies {
		if isPhantom(a) {
			writes[harness.IdentityOf(a.Element)] = new(valueWrites)
		}
	}
	if len(writes) == 0 {
		return
	}

	storedKeys := make(map[string]string)
	for op := range h.Lines() {
		for _, value := range [...]string{op.Value, op.Element} {
			if w := writes[value]; w != nil && op.Kind == harness.Invoke && op.Changes() {
				w.add(*op)
			}
		}
		if op.StoredKey != "" && (writes[op.Value] != nil || writes[op.Element] != nil) {
			storedKeys[op.Key] = op.StoredKey
		}
	}

	inSummary := false
	for i := range f.Anomalies {
		a := &f.Anomalies[i]
		if !isPhantom(*a) || !writes[harness.IdentityOf(a.Element)].explain(*a) {
			continue
		}

		write := writes[harness.IdentityOf(a.Element)].first
		a.Cause, a.Ops = OtherKey, append(slices.Clip(a.Ops), write.Index)
		a.Story = slices.Insert(slices.Clip(a.Story), 1, fmt.Sprintf(
			"That is a value of another key: %s wrote it to key %s at %s.",
			story.Op(write), story.Key(write.Key, storedKeys[write.Key]), story.Time(write.Time)))

		if !inSummary {
			f.Summary += fmt.Sprintf("; key %s showed a value of key %s", a.Key, write.Key)
			inSummary = true
		}
	}
}

func isPhantom(a harness.Anomaly) bool {
	return anomalykind.Of(a.Kind).IsPhantom && a.Element != "" && len(a.Ops) > 0 && len(a.Story) > 0
}

// valueWrites sums up the writes of one value.
type valueWrites struct {
	first       harness.Op // its Key is "" if there is none
	severalKeys bool
}

// add takes the writes of each key in order.
func (w *valueWrites) add(write harness.Op) {
	if w.first.Key == "" {
		w.first = write
	}
	w.severalKeys = w.severalKeys || write.Key != w.first.Key
}

// explain reports whether the value belongs to one other key, and was written before the anomaly's
// read ended. A value that several keys have, such as a small number, points to none of them.
func (w *valueWrites) explain(a harness.Anomaly) bool {
	return w.first.Key != "" && w.first.Key != a.Key && !w.severalKeys && w.first.Index < slices.Max(a.Ops)
}
