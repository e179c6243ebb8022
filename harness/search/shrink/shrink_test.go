package shrink

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"cartwheel/harness"
)

// caseGenerator generates a random case.
func caseGenerator(t *rapid.T) Case {
	c := Case{Seed: 1, Time: time.Minute, Nodes: names(rapid.IntRange(3, 6).Draw(t, "nodes"))}
	for i := range rapid.IntRange(1, 8).Draw(t, "threads") {
		c.Threads = append(c.Threads, c.Nodes[i%len(c.Nodes)])
	}

	at := time.Duration(0)
	for i := range rapid.IntRange(1, 60).Draw(t, "steps") {
		at += time.Duration(rapid.IntRange(1, 999_999_999).Draw(t, "gap"))
		thread := rapid.IntRange(0, len(c.Threads)-1).Draw(t, "thread")
		c.Steps = append(c.Steps, harness.Step{
			At: at, Thread: thread, Node: c.Threads[thread], F: harness.Put, Put: i + 1,
			Key: fmt.Sprintf("k%d", rapid.IntRange(1, 6).Draw(t, "key")),
		})
	}

	c.Time = max(c.Time, at)
	for i := range rapid.IntRange(0, 6).Draw(t, "faults") {
		start := time.Duration(rapid.Int64Range(0, int64(c.Time)-2).Draw(t, "start"))
		f := harness.Fault{
			ID: fmt.Sprintf("f%d", i+1), Kind: "pause", Start: start,
			Stop: min(c.Time, start+3*time.Second), Nodes: c.Nodes[:2],
		}
		if i%2 == 0 {
			f.Kind, f.Links = "partition", []harness.Link{
				{From: c.Nodes[0], To: c.Nodes[1]},
				{From: c.Nodes[1], To: c.Nodes[2]},
			}
		}
		c.Schedule = append(c.Schedule, f)
	}
	return c
}

func names(n int) []harness.NodeID {
	var out []harness.NodeID
	for i := range n {
		out = append(out, harness.NodeID(fmt.Sprintf("n%d", i+1)))
	}
	return out
}

// containsAll reports whether a case contains all the given puts and faults.
func containsAll(c Case, puts []int, faults []string) bool {
	for _, p := range puts {
		if !slices.ContainsFunc(c.Steps, func(s harness.Step) bool { return s.Put == p }) {
			return false
		}
	}
	for _, id := range faults {
		if !slices.ContainsFunc(c.Schedule, func(f harness.Fault) bool { return f.ID == id }) {
			return false
		}
	}
	return true
}

// drawRequiredParts picks random puts and faults of the case, on which a fake anomaly depends.
func drawRequiredParts(t *rapid.T, c Case) (puts []int, faults []string) {
	for range rapid.IntRange(0, 4).Draw(t, "needs") {
		puts = append(puts, rapid.IntRange(1, len(c.Steps)).Draw(t, "put"))
	}
	if len(c.Schedule) > 0 && rapid.Bool().Draw(t, "needs a fault") {
		faults = append(faults, rapid.SampledFrom(c.Schedule).Draw(t, "fault").ID)
	}
	slices.Sort(puts)
	return slices.Compact(puts), faults
}

// Only the steps and faults that the anomaly depends on remain.
func TestShrinkRemovesUnneededParts(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		c := caseGenerator(t)
		before := c.fingerprint()
		puts, faults := drawRequiredParts(t, c)
		out, err := Shrink(t.Context(), c, Options{ShowsAnomaly: func(_ context.Context, c Case) (bool, error) {
			if err := c.Validate(); err != nil {
				t.Fatalf("a candidate that cannot be played: %v", err)
			}
			return containsAll(c, puts, faults), nil
		}})
		if err != nil || !out.Minimal {
			t.Fatalf("got %+v, %v; want a minimal case", out, err)
		}
		if c.fingerprint() != before {
			t.Error("the case given was changed")
		}

		got := out.Case.Size()
		if len(out.Case.Steps) != len(puts) || !containsAll(out.Case, puts, faults) || got.Threads != 1 ||
			got.Nodes != 3 || got.Faults != len(faults) {
			t.Errorf("needed puts %v and faults %v, got %+v", puts, faults, out.Case)
		}

		m := out.Case.eventTimes()
		for i := 1; i < len(m); i++ {
			if gap := m[i] - m[i-1]; gap > gapMin {
				t.Errorf("a gap of %v stayed: %v; want at most %v", gap, m, gapMin)
			}
		}

		for _, f := range out.Case.Schedule {
			if f.Stop <= f.Start || f.Stop > out.Case.Time || len(f.Links) == 0 && len(f.Nodes) != 1 {
				t.Errorf("fault %+v in a load of %v", f, out.Case.Time)
			}
		}
	})
}

// For any Judge function, the result shows the anomaly and no single part can be removed.
func TestOutcomeShowsTheAnomalyAndIsMinimal(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		c := caseGenerator(t)
		salt := rapid.IntRange(1, 1000).Draw(t, "salt")
		fickle := func(_ context.Context, c Case) (bool, error) { // not monotonic
			sum := salt
			for _, s := range c.Steps {
				sum = sum*31 + s.Put
			}
			return sum%3 != 0 || len(c.Steps) > 50, nil
		}

		first, err := Shrink(t.Context(), c, Options{ShowsAnomaly: fickle})
		if errors.Is(err, ErrNotShown) {
			return
		}
		if err != nil || !first.Minimal {
			t.Fatalf("got %+v, %v; want a minimal case", first, err)
		}
		if shows, _ := fickle(t.Context(), first.Case); !shows {
			t.Error("the outcome does not show it")
		}

		for _, p := range removableParts {
			for i := range p.units(first.Case) {
				smaller := p.drop(first.Case, i, i+1)
				shows, _ := fickle(t.Context(), smaller)
				if shows && len(smaller.Threads) > 0 && smaller.fingerprint() != first.Case.fingerprint() {
					t.Errorf("one of the %s can still go: %+v", p.name, smaller)
				}
			}
		}

		again, err := Shrink(t.Context(), c, Options{ShowsAnomaly: fickle})
		if err != nil || again.Case.fingerprint() != first.Case.fingerprint() || again.Tries != first.Tries {
			t.Errorf("another search gave another outcome: %+v and %+v", first, again)
		}
	})
}

func TestNoCaseRunsTwice(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		c := caseGenerator(t)
		puts, faults := drawRequiredParts(t, c)
		seen := make(map[string]bool)
		out, err := Shrink(t.Context(), c, Options{ShowsAnomaly: func(_ context.Context, c Case) (bool, error) {
			if seen[c.fingerprint()] {
				t.Errorf("judged twice: %+v", c)
			}
			seen[c.fingerprint()] = true
			return containsAll(c, puts, faults), nil
		}})
		if err != nil || out.Tries != len(seen) {
			t.Errorf("%d tries of %d cases, %v; want one try a case", out.Tries, len(seen), err)
		}
	})
}

// sixtyStepCase is a case of sixty steps by six clients.
func sixtyStepCase() Case {
	c := Case{Nodes: names(5), Time: time.Minute}
	for i := range 6 {
		c.Threads = append(c.Threads, c.Nodes[i%5])
	}
	for i := range 60 {
		c.Steps = append(c.Steps, harness.Step{
			At: time.Duration(i) * time.Second, Thread: i % 6,
			Node: c.Threads[i%6], F: harness.Put, Key: "k", Put: i + 1,
		})
	}
	return c
}

func TestPrefixesDoubleAndKeepWholeFaults(t *testing.T) {
	c := sixtyStepCase()
	c.Schedule = []harness.Fault{
		{Start: 6 * time.Second, Stop: 9 * time.Second},
		{Start: 14 * time.Second, Stop: 16 * time.Second},
	}
	if got := c.endingAt(prefixTimeMin).Prefixes(time.Hour); got != nil {
		t.Errorf("got %d prefixes of a short case, want none", len(got))
	}

	var got []Size
	for _, prefix := range c.mapTimes(func(at time.Duration) time.Duration { return 4 * at }).Prefixes(time.Hour) {
		got = append(got, prefix.Size())
	}
	want := []Size{
		{Nodes: 5, Threads: 6, Keys: 1, Faults: 1, Steps: 8, Time: 36 * time.Second},
		{Nodes: 5, Threads: 6, Keys: 1, Faults: 2, Steps: 15, Time: 64 * time.Second},
		{Nodes: 5, Threads: 6, Keys: 1, Faults: 2, Steps: 30, Time: 120 * time.Second},
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestPrefixesEndSoonAfterTheAnomaly(t *testing.T) {
	const s = time.Second
	for seenAt, want := range map[time.Duration][]time.Duration{
		9 * s:   {10 * s},
		139 * s: {35 * s, 70 * s, 140 * s},
		200 * s: {50 * s, 100 * s},
	} {
		var got []time.Duration
		for _, prefix := range (Case{Time: 200 * s}).Prefixes(seenAt) {
			got = append(got, prefix.Time)
		}
		if !slices.Equal(got, want) {
			t.Errorf("seen at %v: got the loads %v, want %v", seenAt, got, want)
		}
	}
}

func TestReproducedCaseIsNotRunAgain(t *testing.T) {
	given := sixtyStepCase().fingerprint()
	judge := func(_ context.Context, c Case) (bool, error) {
		if c.fingerprint() == given {
			t.Error("the given case was run")
		}
		return false, nil
	}

	out, err := Shrink(t.Context(), sixtyStepCase(), Options{ShowsAnomaly: judge, IsReproduced: true, TriesMax: 5})
	if err != nil || out.Case.fingerprint() != given {
		t.Errorf("got %v, %v; want the given case", out.Case.Size(), err)
	}
}

func TestSearchEndsWithItsBudget(t *testing.T) {
	for _, c := range []struct {
		name   string
		tries  int // after which the budget is used up
		byCtx  bool
		judged int
	}{
		{name: "tries", tries: 7, judged: 7},
		{name: "context", tries: 7, byCtx: true, judged: 7},
	} {
		t.Run(c.name, func(t *testing.T) {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			judged := 0
			o := Options{ShowsAnomaly: func(_ context.Context, c2 Case) (bool, error) {
				if judged++; c.byCtx && judged == c.tries {
					cancel()
				}
				return containsAll(c2, []int{10, 50}, nil), nil
			}}
			if !c.byCtx {
				o.TriesMax = c.tries
			}
			out, err := Shrink(ctx, sixtyStepCase(), o)
			if err != nil || out.Minimal || judged != c.judged ||
				!containsAll(out.Case, []int{10, 50}, nil) || len(out.Case.Steps) == 60 {
				t.Errorf("got %+v after %d judgements, %v; want a smaller case with steps 10 and 50, not minimal, after %d",
					out, judged, err, c.judged)
			}
		})
	}
}

func TestInterruptedTryIsIgnored(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	judged := 0
	out, err := Shrink(ctx, sixtyStepCase(), Options{ShowsAnomaly: func(ctx context.Context, _ Case) (bool, error) {
		if judged++; judged == 3 {
			cancel()
			return true, ctx.Err()
		}
		return judged == 1, nil
	}})
	if err != nil || out.Tries != 2 || len(out.Case.Steps) != 60 {
		t.Errorf("got %+v, %v; want 2 tries and all 60 steps", out, err)
	}
}

func TestErrorOfARunEndsTheSearch(t *testing.T) {
	broken := errors.New("broken")
	judged := 0
	out, err := Shrink(t.Context(), sixtyStepCase(), Options{ShowsAnomaly: func(context.Context, Case) (bool, error) {
		if judged++; judged == 4 {
			return false, broken
		}
		return judged < 3, nil
	}})
	if !errors.Is(err, broken) || judged != 4 || out.Minimal || len(out.Case.Steps) == 60 {
		t.Errorf("got %+v after %d judgements, %v; want a smaller case and the error after 4", out, judged, err)
	}
}

func TestErrNotShownIsDistinctFromInvalidCase(t *testing.T) {
	_, err := Shrink(t.Context(), sixtyStepCase(), Options{ShowsAnomaly: func(context.Context, Case) (bool, error) {
		return false, nil
	}})
	if !errors.Is(err, ErrNotShown) {
		t.Errorf("got %v, want ErrNotShown", err)
	}
	c := sixtyStepCase()
	c.Steps[3].Thread = 9
	judge := func(context.Context, Case) (bool, error) { return true, nil }
	if _, err := Shrink(t.Context(), c, Options{ShowsAnomaly: judge}); err == nil || errors.Is(err, ErrNotShown) {
		t.Errorf("a step of nobody: got %v; want an error other than ErrNotShown", err)
	}
}

// Two clients are not merged if the anomaly needs both.
func TestClientsThatAreNeededStay(t *testing.T) {
	out, err := Shrink(t.Context(), sixtyStepCase(),
		Options{ShowsAnomaly: func(_ context.Context, c Case) (bool, error) {
			asked := make(map[int]bool)
			for _, s := range c.Steps {
				asked[s.Thread] = true
			}
			return len(asked) >= 2 && len(c.Nodes) >= 4, nil
		}})
	if got := out.Case.Size(); err != nil || got.Threads != 2 || got.Steps != 2 || got.Nodes != 4 {
		t.Errorf("got %v, %v; want 2 threads, 2 steps and 4 nodes", got, err)
	}
}

func TestRemovingANodeRenamesFaultTargets(t *testing.T) {
	c := Case{
		Nodes: names(4), Threads: []harness.NodeID{"n1", "n2", "n4"}, Time: time.Second,
		Steps: []harness.Step{{Thread: 1, Node: "n2", Key: "k"}, {Thread: 2, Node: "n4", Key: "k"}},
		Schedule: []harness.Fault{
			{
				ID: "f1", Links: []harness.Link{{From: "n1", To: "n3"}, {From: "n2", To: "n4"}},
				Nodes: []harness.NodeID{"n1", "n2"},
			},
			{ID: "f2", Nodes: []harness.NodeID{"n2"}},
			{ID: "f3", Links: []harness.Link{{From: "n2", To: "n3"}}, Nodes: []harness.NodeID{"n3"}},
		},
	}

	want := func(turn int, threads, step, links string) {
		t.Helper()
		got := c.withoutNode(1, turn)
		if err := got.Validate(); err != nil {
			t.Error(err)
		}
		if fmt.Sprint(got.Nodes) != "[n1 n2 n3]" || fmt.Sprint(got.Threads) != threads ||
			string(got.Steps[0].Node) != step {
			t.Errorf("turn %d: %+v, want the nodes n1 to n3, the threads %s and a first step at %s",
				turn, got, threads, step)
		}
		if len(got.Schedule) != 1 || fmt.Sprint(got.Schedule[0].Links, got.Schedule[0].Nodes) != links {
			t.Errorf("turn %d: faults %+v, want only the first with %s", turn, got.Schedule, links)
		}
	}
	want(0, "[n1 n2 n3]", "n2", "[{n1 n2}] [n1]")
	want(1, "[n2 n3 n1]", "n3", "[{n2 n3}] [n2]")
}
