package report

import (
	"math"
	"slices"
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/verdict/evidence"
	"cartwheel/internal/plaintext"
)

func TestCallsAreCountedInsideAndOutsideFaults(t *testing.T) {
	ms := func(n int) time.Duration { return time.Duration(n) * time.Millisecond }
	var h []harness.Op
	call := func(node harness.NodeID, from, to int, kind harness.Kind) {
		p := len(h)
		h = append(h, harness.Op{
			Index: p, Process: p, Kind: harness.Invoke, F: harness.Get,
			Node: node, Time: ms(from),
		}, harness.Op{Index: p + 1, Process: p, Kind: kind, F: harness.Get, Node: node, Time: ms(to)})
	}

	call("n1", 10, 20, harness.OK)    // before
	call("n1", 90, 110, harness.Fail) // into the fault
	call("n2", 120, 130, harness.OK)  // during, elsewhere
	call("n2", 210, 215, harness.OK)  // after, elsewhere
	call("n1", 220, 250, harness.OK)  // after, at the node
	a := newAnalysis(harness.Result{Faults: []harness.FaultRecord{{
		Fault:    harness.Fault{ID: "f1", Kind: "pause", Name: "one", Nodes: []harness.NodeID{"n1"}},
		Evidence: harness.Evidence{Injected: ms(100), Healed: ms(200)},
	}}}, batch.Of(h))

	rows := a.availabilityRows()
	if len(rows) != 3 {
		t.Fatalf("got %d rows, want outside, during and f1", len(rows))
	}

	for i, want := range []outcomeCounts{{OK: 3}, {OK: 1, Fail: 1}, {OK: 1, Fail: 1}} {
		if rows[i].All != want {
			t.Errorf("%s: got %+v, want %+v", rows[i].Name, rows[i].All, want)
		}
	}

	f1 := rows[2]
	if f1.Named != (outcomeCounts{Fail: 1}) || f1.Elsewhere != (outcomeCounts{OK: 1}) {
		t.Errorf("f1: got %+v at its nodes and %+v elsewhere", f1.Named, f1.Elsewhere)
	}
	if f1.Recovery != "50.0 ms" {
		t.Errorf("f1: got first ok after %s, want 50.0 ms, of n1's own", f1.Recovery)
	}

	lat := a.latencyRows()
	if len(lat) != 2 || lat[0].Count != 3 || lat[0].Where != "outside faults" ||
		lat[1].Max < ms(10) || lat[1].Max > ms(11) {
		t.Errorf("got latencies %+v, want 2 rows: 3 operations outside faults, and a maximum of 10ms", lat)
	}
}

func TestOverlappingFaultsGetRowsOfTheirOwn(t *testing.T) {
	w := func(start, stop time.Duration) faultWindow {
		return faultWindow{Start: start * time.Second, Stop: stop * time.Second}
	}
	rows, depth := assignRows([]faultWindow{w(0, 5), w(1, 3), w(2, 9), w(3, 4), w(6, 7)})
	if want := []int{0, 1, 2, 1, 0}; !slices.Equal(rows, want) || depth != 3 {
		t.Errorf("got rows %v of %d, want %v of 3", rows, depth, want)
	}
}

func TestFaultThatNeverInjectedHasNoWindow(t *testing.T) {
	a := newAnalysis(harness.Result{Faults: []harness.FaultRecord{{Fault: harness.Fault{
		ID:    "f1",
		Start: 0, Stop: time.Hour,
	}}}}, batch.Of([]harness.Op{{Kind: harness.Invoke, F: harness.Get}, {
		Index: 1, Kind: harness.OK,
		F: harness.Get, Time: time.Second,
	}}))
	if got := a.availabilityRows(); len(got) != 2 || got[0].All.OK != 1 {
		t.Errorf("got %+v, want the call outside faults and no row for f1", got)
	}
	if got := a.faultRows(); got[0].Actual != "never injected" || got[0].Proven {
		t.Errorf("got %+v, want a fault that never injected", got[0])
	}
}

func TestFormatting(t *testing.T) {
	for _, c := range []struct{ got, want string }{
		{FormatPercent(1), "100%"},
		{FormatPercent(0.99999), ">99.9%"},
		{FormatPercent(0.00001), "<0.1%"},
		{FormatPercent(0), "0%"},
		{FormatPercent(0.5), "50.0%"},
		{GroupDigits(1234567), "1\u2009234\u2009567"},
		{GroupDigits(-1234), "−1\u2009234"},
		{GroupDigits(12), "12"},
		{story.Duration(42 * time.Microsecond), "42 µs"},
		{story.Duration(1234 * time.Microsecond), "1.23 ms"},
		{story.Duration(3 * time.Second), "3.00 s"},
		{
			evidence.FormatSiblings([]harness.Sibling{{Value: "a, b"}, {Value: "c"}, {Value: "nothing"}}),
			`"a, b", c, "nothing"`,
		},
		{plaintext.Truncate("añb", 2), "a…"},
		{plaintext.Truncate("ab", 2), "ab"},
		{evidence.ValueLabel(`{"id":"v1","items":["a","b"]}`), "v1"},
		{valueText(`{"id":"v1","items":["a","b"]}`), "v1 {a b}"},
		{valueText(`[1]`), "[1]"},
		{evidence.ValueLabel(`{"id":"v1"`), `{"id":"v1"`},
		{evidence.FormatSiblings(nil), "nothing"},
		{evidence.FormatSiblings([]harness.Sibling{{Value: "a"}, {Tombstone: true}}), "a, deleted"},
		{formatLinks([]harness.Link{
			{From: "n1", To: "n2"},
			{From: "n2", To: "n1"},
			{From: "n1", To: "n3"},
		}), "n1 ⇹ n2; n1 ⇸ n3"},
		{formatPartitionSides([]harness.Link{
			{From: "n1", To: "n2"},
			{From: "n2", To: "n1"},
			{From: "n1", To: "n3"},
		}), ""},
		{formatPartitionSides([]harness.Link{
			{From: "n1", To: "n2"},
			{From: "n3", To: "n2"},
			{From: "n2", To: "n1"},
			{From: "n2", To: "n3"},
		}), "n1 n3 ⇹ n2"},
		{formatPartitionSides([]harness.Link{
			{From: "n1", To: "n3"},
			{From: "n1", To: "n4"},
			{From: "n2", To: "n3"},
			{From: "n2", To: "n4"},
		}), "n1 n2 ⇸ n3 n4"},
		{formatPartitionSides([]harness.Link{{From: "n1", To: "n2"}, {From: "n3", To: "n4"}}), ""},
	} {
		if c.got != c.want {
			t.Errorf("got %q, want %q", c.got, c.want)
		}
	}
}

// Faults that were planned but never injected must still be listed.
func TestFaultsThatNeverInjectedAreShown(t *testing.T) {
	res := harness.Result{Verdict: harness.Unknown, Plan: harness.Plan{Schedule: []harness.Fault{{
		ID: "f1", Kind: "pause", Name: "one", Start: time.Second, Stop: 2 * time.Second,
		Nodes: []harness.NodeID{"n1"},
	}}}}

	p, err := newPage(newAnalysis(res, batch.Of(nil)), nil)
	if err != nil {
		t.Fatal(err)
	}
	if len(p.Faults) != 1 || p.Faults[0].Actual != "never injected" ||
		p.Tiles[2].Value != "0 of 1" || p.Tiles[2].Class != "bad" {
		t.Errorf("got %+v and %+v, want one fault that was never injected, and a bad tile with 0 of 1",
			p.Faults, p.Tiles)
	}

	var told strings.Builder
	if err := WriteText(&told, res); err != nil || !strings.Contains(told.String(), "never injected") {
		t.Errorf("got error %v, want a text that says never injected:\n%s", err, &told)
	}
}

func TestAxesEndAtRoundNumbers(t *testing.T) {
	for _, c := range []struct{ v, want float64 }{
		{1, 1},
		{3, 3},
		{9, 10},
		{333, 400},
		{1999, 2000},
		{12345, 15000},
	} {
		if got := roundUpAxisEnd(c.v); got != c.want {
			t.Errorf("roundUpAxisEnd(%v): got %v, want %v", c.v, got, c.want)
		}
	}
}

// If the graph omits the middle of a long chain, its ends must not look concurrent.
func TestGraphConnectsWritesAcrossOmittedOnes(t *testing.T) {
	var h []harness.Op
	last := ""
	for i := range 30 {
		value := string(rune('A' + i))
		inv := harness.Op{
			Index: len(h), Time: time.Duration(i) * time.Second, Kind: harness.Invoke,
			F: harness.Put, Key: "k", Value: value, Context: []byte(last),
		}
		done := inv
		done.Index, done.Kind, done.Time, done.Token, done.Siblings = inv.Index+1, harness.OK,
			inv.Time+time.Millisecond, []byte("t"+value), []harness.Sibling{{Value: value}}
		h, last = append(h, inv, done), "t"+value
	}

	a := newAnalysis(harness.Result{}, batch.Of(h))
	g := &causalGraph{a: a, an: harness.Anomaly{Kind: "divergent", Key: "k", Ops: []int{0, 58}}}
	g.selectWrites(g.buildNodes())
	g.layout()
	if len(g.nodes) >= 30 {
		t.Fatalf("got all %d writes, want a few", len(g.nodes))
	}

	first, end := g.nodes[0], g.nodes[len(g.nodes)-1]
	if end.depth <= first.depth || len(g.nodes[1].indirect) != 1 || g.nodes[1].indirect[0] != first {
		t.Errorf("got %d writes, the last at depth %d after %v: want a chain from the first",
			len(g.nodes), end.depth, g.nodes[1].indirect)
	}
}

func TestLanesCountOmittedOperations(t *testing.T) {
	var h []harness.Op
	var proof []int
	for i := range laneCallsMax + 3 {
		inv := harness.Op{
			Index: len(h), Time: time.Duration(i) * time.Second, Kind: harness.Invoke,
			F: harness.Get, Key: "k", Node: "n1",
		}
		done := inv
		done.Index, done.Kind, done.Time = inv.Index+1, harness.OK, inv.Time+time.Millisecond
		h, proof = append(h, inv, done), append(proof, inv.Index)
	}

	a := newAnalysis(harness.Result{}, batch.Of(h))
	for left, want := range map[int]bool{0: false, 3: true} {
		got := string(a.drawLaneDiagram(harness.Anomaly{
			Kind: "stale-read", Key: "k",
			Ops: proof[:laneCallsMax+left],
		}))
		if strings.Contains(got, "3 more calls") != want || !strings.HasPrefix(got, "<svg") {
			t.Errorf("%d calls too many: told %v, want %v", left, !want, want)
		}
	}
}

// An edge that passes behind a write would seem to start there, and could make a lost write look
// like the final value.
func TestGraphEdgesAvoidOtherWrites(t *testing.T) {
	from, other, lost := &causalGraphNode{}, &causalGraphNode{depth: 1}, &causalGraphNode{depth: 1, row: 1}
	for _, c := range []struct {
		name  string
		nodes []*causalGraphNode
		want  string // the edge's y position where it passes the second column
	}{
		{"a free row", []*causalGraphNode{from, lost}, "L332.0,45.0 "},
		{"a row with another write", []*causalGraphNode{from, other, lost}, "L332.0,72.0 "},
	} {
		g := &causalGraph{nodes: c.nodes}
		g.drawEdge(from, 8+2*columnWidth, 99, "")
		if got := g.d.b.String(); !strings.Contains(got, c.want) {
			t.Errorf("%s: got %s, want it to have %s", c.name, got, c.want)
		}
	}
}

// A load of 10.5 s has ten buckets. An eleventh for the last half second would look like a drop in
// throughput.
func TestPartialLastSecondJoinsLastBucket(t *testing.T) {
	a := &analysis{loadBounds: [2]time.Duration{0, seconds(10.5)}}
	var h []harness.Op
	for i := range 105 {
		h = append(h, harness.Op{Kind: harness.Invoke},
			harness.Op{Kind: harness.OK, Time: seconds(float64(i)/10 + 0.05)})
	}
	a.requests = batch.Of(h).Requests()
	rates, most := a.completionRates(a.newTimeBuckets())
	if got := rates[harness.OK]; len(got) != 10 || got[0] != 10 || got[9] != 10 || most != 10 {
		t.Errorf("got rates %v, %v at most; want ten times ten a second", got, most)
	}
}

// An imported history may have arbitrary timestamps, which must not affect the size of a plot.
func TestPlotsAreBoundedWhateverTheTimes(t *testing.T) {
	const since1970 = 1_797_749_440 * time.Second
	for _, c := range []struct {
		name        string
		first, last time.Duration
		label       string
	}{
		{"times since 1970", since1970, since1970 + 3*time.Second, "since the first operation"},
		{"one operation since 1970", since1970, since1970, "since the first operation"},
		{"a long pause", 0, math.MaxInt64, "since the run began"},
		{"the last instant", math.MaxInt64 - 1, math.MaxInt64, "since the first operation"},
		{"before 0", -since1970, 0, "since the first operation"},
		{"all there is", math.MinInt64, math.MaxInt64, "since the first operation"},
	} {
		t.Run(c.name, func(t *testing.T) {
			var h []harness.Op
			for i, at := range []time.Duration{c.first, c.last} {
				h = append(h, harness.Op{
					Index: 2 * i, Time: at, Kind: harness.Invoke, F: harness.Get,
				}, harness.Op{Index: 2*i + 1, Time: at, Kind: harness.OK, F: harness.Get})
			}
			a := newAnalysis(harness.Result{}, batch.Of(h))
			if b := a.newTimeBuckets(); b.count > bucketsMax {
				t.Fatalf("%d buckets, want at most %d", b.count, bucketsMax)
			}
			figures, err := a.drawPlots()
			if err != nil || !strings.Contains(string(figures[0].SVG), c.label) {
				t.Errorf("%v: the axis of time lacks %q", err, c.label)
			}
			if got := len(figures[1].SVG); got > 1<<20 {
				t.Errorf("a plot of %d bytes", got)
			}
		})
	}
}
