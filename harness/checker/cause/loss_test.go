package cause

import (
	"slices"
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/history/timeline"
)

const s = time.Second

// faultWindow returns a fault of n1 and n2 that lasts two seconds.
func faultWindow(id, kind string, from time.Duration) timeline.Window {
	return timeline.Window{
		Fault: harness.Fault{ID: id, Kind: kind, Nodes: []harness.NodeID{"n1", "n2"}},
		From:  from, LastConfirmedActive: from + 2*s, To: from + 2*s, Evidence: harness.Evidence{Injected: from},
	}
}

// crashWindow returns a crash that waits from the start, and in which only n1 comes to the point.
func crashWindow(held, killed time.Duration) timeline.Window {
	w := faultWindow("f1", "crash", killed)
	w.Fault.Point = &harness.Point{Call: harness.CallWrite, File: "wal"}
	w.Evidence.Reached, w.Evidence.Probes = w.Fault.Point, []harness.Probe{
		{When: "before", Time: 1},
		{When: "during", Time: held, Held: "n1"},
		{When: "during", Time: held},
	}
	return w
}

func TestOnlyFaultsBeforeTheLossAreNamed(t *testing.T) {
	type all = []timeline.Window
	for _, c := range []struct {
		faults all
		seen   time.Duration
		ids    string
	}{
		{all{crashWindow(9*s, 11*s)}, 0, "f1"},
		{all{crashWindow(11*s, 12*s)}, 0, "f1"},
		{all{crashWindow(21*s, 22*s)}, 0, ""},
		{all{faultWindow("f1", "pause", 9*s)}, 0, "f1"},
		{all{faultWindow("f1", "pause", s), faultWindow("f2", "power", 21*s)}, 0, ""},
		{all{faultWindow("f1", "power", 11*s), faultWindow("f2", "power", 16*s)}, 0, "f1"},
		{all{faultWindow("f1", "power", 11*s), faultWindow("f2", "power", 16*s)}, 15 * s, "f2"},
		{all{faultWindow("f1", "power", 11*s)}, 15 * s, ""},
	} {
		var a harness.Anomaly
		LostWriteTimes{Sent: 9 * s, Acked: 10 * s, LastSeenAt: c.seen, MissedAt: 20 * s}.AttributeToFaults(&a, c.faults)
		if a.Faults == nil || strings.Join(a.Faults, ",") != c.ids {
			t.Errorf("got %v, want %s", a.Faults, c.ids)
		}
	}
}

func TestOnlyFaultsThatCanLoseAWriteAreNamed(t *testing.T) {
	partition := func(id string, from time.Duration, a, b harness.NodeID) timeline.Window {
		w := faultWindow(id, "partition", from)
		w.Fault.Links = []harness.Link{{From: a, To: b}, {From: b, To: a}}
		return w
	}

	type all = []timeline.Window
	for name, c := range map[string]struct {
		faults all
		seen   time.Duration
		ids    string
	}{
		"soon after the write": {all{partition("f1", 11*s, "n1", "n2")}, 0, "f1"},
		"long after it": {
			all{partition("f1", 13*s, "n1", "n2"), faultWindow("f2", "pause", 16*s)}, 0, "",
		},
		"a kill long after it": {
			all{partition("f1", 13*s, "n1", "n2"), faultWindow("f2", "kill", 16*s)}, 0, "f2",
		},
		"soon after a read showed it": {all{partition("f1", 16*s, "n1", "n2")}, 15 * s, "f1"},
		"while a read missed it":      {all{partition("f1", 19*s, "n1", "n2")}, 0, "f1"},
		"soon after its coordinator was reachable again": {
			all{partition("f1", 10*s, "n1", "n2"), partition("f2", 13*s, "n1", "n3")}, 0, "f1,f2",
		},
		"between other nodes": {
			all{partition("f1", 10*s, "n2", "n3"), partition("f2", 13*s, "n1", "n3")},
			0, "f1",
		},
	} {
		var a harness.Anomaly
		loss := LostWriteTimes{Sent: 9 * s, Acked: 10 * s, LastSeenAt: c.seen, MissedAt: 20 * s, Coordinator: "n1"}
		loss.AttributeToFaults(&a, c.faults)
		if strings.Join(a.Faults, ",") != c.ids {
			t.Errorf("%s: got %v, want %s", name, a.Faults, c.ids)
		}

		for _, w := range c.faults {
			if !slices.Contains(slices.Concat(a.Faults, a.Near), w.Fault.ID) {
				t.Errorf("%s: %s is no longer a possible cause for hunts", name, w.Fault.ID)
			}
		}
	}
}

func TestDescribeFault(t *testing.T) {
	skew := faultWindow("f1", "clock", s)
	skew.Fault.Skew = &harness.Skew{Offset: -time.Minute}
	for want, w := range map[string]timeline.Window{
		"n1 was held before writing wal; then n1, n2 were killed": crashWindow(9*s, 11*s),
		"n1, n2 were paused":                       faultWindow("f1", "pause", s),
		"n1, n2 lost power":                        faultWindow("f1", "power", s),
		"the clock of n1, n2 was set back by 1m0s": skew,
	} {
		if got := DescribeFault(w); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
