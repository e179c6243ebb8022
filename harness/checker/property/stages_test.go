package property_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/property"
	"cartwheel/harness/checker/register"
)

// sequentialHistory is a history of operations that do not overlap.
type sequentialHistory []harness.Op

// do adds a successful operation. Reads return the value.
func (h *sequentialHistory) do(f, key, value string) {
	op := harness.Op{F: f, Key: key, Node: "n1", Phase: harness.Load}
	if f == harness.ReplicaRead {
		op.Process, op.Phase = harness.FinalProcess, harness.Final
	}
	if f == harness.Put {
		op.Value = value
	}

	for _, kind := range []harness.Kind{harness.Invoke, harness.OK} {
		op.Kind, op.Index, op.Time = kind, len(*h), time.Duration(len(*h))*time.Second
		if kind == harness.OK && f != harness.Put && value != "" {
			op.Siblings = []harness.Sibling{{Value: value}}
		}
		*h = append(*h, op)
	}
}

func TestFailedWriteHasItsOwnNameUnderLinearizability(t *testing.T) {
	var h sequentialHistory
	h.do(harness.Put, "k", "refused")
	h[1].Kind = harness.Fail
	h.do(harness.Get, "k", "refused")

	f := property.WithPhantomCheck(register.Register()).Check(t.Context(), h)
	showsPut := func(a harness.Anomaly) bool { return a.Kind == "failed-visible" && slices.Contains(a.Ops, 1) }
	if !slices.ContainsFunc(f.Anomalies, showsPut) {
		t.Errorf("got %+v, want failed-visible with the failed put", f.Anomalies)
	}
}

func TestViolationOnOneKeyHidesNoneOnAnother(t *testing.T) {
	var h sequentialHistory
	var keys []string
	for i := range 5 { // more than a finding has examples
		keys = append(keys, fmt.Sprint("undead", i))
		h.do(harness.Put, keys[i], "v")
		h.do(harness.Delete, keys[i], "")
		h.do(harness.Get, keys[i], "v")
	}

	h.do(harness.Put, "garbled", "v")
	h.do(harness.Get, "garbled", "junk")
	h.do(harness.Put, "stale", "v")
	h.do(harness.Get, "stale", "")
	h.do(harness.Put, "covered", "old") // it is resurrected like the first keys
	h.do(harness.Delete, "covered", "")
	h.do(harness.Get, "covered", "old")
	h.do(harness.Put, "covered", "v")
	for _, key := range append(keys, "garbled", "stale", "covered") {
		h.do(harness.ReplicaRead, key, "v")
	}

	f := property.LinearizableDeletes(0).Check(t.Context(), h)
	if got := fmt.Sprint(f.Counts); got != "map[not-linearizable:1 phantom:1 resurrected:5]" {
		t.Errorf("linearizable: %s: %s, want 1 not-linearizable, 1 phantom and 5 resurrected", got, f.Summary)
	}

	h.do(harness.Put, "lost", "v")
	h.do(harness.ReplicaRead, "lost", "")
	f = property.FinalState{Type: property.Register}.LostWritesChecker().Check(t.Context(), h)
	if !strings.Contains(f.Summary, "1 of 9 keys lost its last") {
		t.Errorf("the summary is %q, want 1 of 9 keys lost", f.Summary)
	}

	f = property.Quorum{Type: property.Register}.RegularityChecker().Check(t.Context(), h)
	if f.Counts["phantom"] != 1 || f.Counts["stale-read"] == 0 {
		t.Errorf("quorum: %v, want 1 phantom and some stale reads", f.Counts)
	}
}

func TestEarliestStaleReadIsAnExample(t *testing.T) {
	var h sequentialHistory
	h.do(harness.Put, "z", "v")
	h.do(harness.Put, "other", "v") // makes it the worst example
	h.do(harness.Get, "z", "")
	for _, key := range []string{"a", "b", "c", "d"} {
		h.do(harness.Put, key, "v")
		h.do(harness.Get, key, "")
	}

	var keys []string
	for _, a := range (property.Quorum{}).StaleReadsChecker().Check(t.Context(), h).Anomalies {
		keys = append(keys, a.Key)
	}
	if !slices.Equal(keys, []string{"a", "b", "z"}) {
		t.Errorf("the examples have the keys %q", keys)
	}
}
