package timeline

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"cartwheel/harness"
)

// An interval is stable if it begins long enough after the last change and ends before the next.
func TestStableExcludesTimeAroundChanges(t *testing.T) {
	const s = time.Second
	w := &Timeline{Windows: []Window{{Fault: harness.Fault{
		Kind:  "pause",
		Nodes: []harness.NodeID{"n1"},
	}, Begun: 10 * s, From: 11 * s, LastConfirmedActive: 20 * s, To: 21 * s}}}

	for _, c := range []struct {
		from, to time.Duration
		want     bool
	}{
		{from: 0, to: 9 * s, want: true},
		{from: 9 * s, to: 10 * s},
		{from: 12 * s, to: 13 * s},
		{from: 11*s + silenceDetectionTime, to: 19 * s, want: true},
		{from: 18 * s, to: 20 * s},
		{from: 22 * s, to: 22 * s},
		{from: 21*s + recoveryDetectionTime, to: 30 * s, want: true},
		{from: 0, to: Forever},
	} {
		t.Run(fmt.Sprintf("%v to %v", c.from, c.to), func(t *testing.T) {
			if got := w.Stable(c.from, c.to); got != c.want {
				t.Errorf("got %t, want %t", got, c.want)
			}
		})
	}
}

// A node that is killed while paused restarts as a new, unpaused process. It may then respond,
// from an unknown time on.
func TestKillEndsPause(t *testing.T) {
	const s = time.Second
	nodes := []harness.NodeID{"n1", "n2", "n3"}
	w := &Timeline{
		Nodes: nodes, Reaches: map[string]*Reach{}, Healthy: ReachUnder(nodes, nil),
		Windows: []Window{
			{
				Fault: harness.Fault{ID: "f1", Kind: "pause", Nodes: nodes[:2]}, Begun: 10 * s,
				From: 10 * s, LastConfirmedActive: 30 * s, To: 31 * s,
			},
			{
				Fault: harness.Fault{ID: "f2", Kind: "kill", Nodes: nodes[1:]}, Begun: 15 * s,
				From: 16 * s, LastConfirmedActive: 20 * s, To: 21 * s,
			},
		},
	}

	for _, c := range []struct {
		at        time.Duration
		down      string
		uncertain bool
	}{
		{at: 12 * s, down: "[n1 n2]"},
		{at: 15 * s, down: "[n1]", uncertain: true},
		{at: 18 * s, down: "[n1 n2 n3]", uncertain: true},
		{at: 25 * s, down: "[n1]", uncertain: true},
		{at: 40 * s, down: "[]"},
	} {
		r := w.During(c.at, c.at)
		if got := fmt.Sprint(slices.Sorted(maps.Keys(r.down))); got != c.down || r.Uncertain != c.uncertain {
			t.Errorf("at %v: down %s, uncertain %t; want %s, %t", c.at, got, r.Uncertain, c.down, c.uncertain)
		}
	}
}
