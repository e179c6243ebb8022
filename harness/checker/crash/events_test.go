package crash

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"cartwheel/harness"
)

var someEvents = Rules{Events: map[string]string{"election": `became leader$`, "handoff": "hint"}}

func TestEventsAreCountedByTheFaultsAroundThem(t *testing.T) {
	h := historyOf(harness.Fault{Kind: "partition"})
	for n, times := range map[harness.NodeID][]time.Duration{"n1": {5, 12, 12, 40}, "n2": {-1, 27}} {
		s := someEvents.Scanner(string(n)+".log", nil, false)
		for i, at := range times {
			s.Add(2*i+1, at*time.Second, 0, "became leader of nothing")
			s.Add(2*i+2, at*time.Second, 0, "\x1b[32mbecame leader\x1b[0m\r")
		}
		var w NodeObservation
		w.AddEvents(s)
		h = append(h, HistoryLines(n, w, s.Finish())...)
	}

	want := []harness.LoggedEvent{
		{Name: "election", Count: 6, Log: "n2.log", Line: 2, Under: map[string]int{
			harness.AtStartup: 1, harness.UnderNoFault: 2, "partition": 3,
		}},
		{Name: "handoff", Under: map[string]int{}},
	}
	if got := LoggedEvents(h); !cmp.Equal(got, want) {
		t.Errorf("events (-want +got):\n%s", cmp.Diff(want, got))
	}
}

func TestFloodOfEventsKeepsTheHistorySmall(t *testing.T) {
	const lines = 36_000
	s := someEvents.Scanner("n1.log", nil, false)
	for i := range lines {
		s.countEvents(Incident{At: time.Duration(i) * time.Hour / lines}, "hint")
	}
	var w NodeObservation
	w.AddEvents(s)
	if got := LoggedEvents(HistoryLines("n1", w, nil))[1]; got.Count != lines || len(w.Events["handoff"]) > 1000 {
		t.Errorf("got %+v in %d bursts, want %d lines in at most 1000", got, len(w.Events["handoff"]), lines)
	}
}
