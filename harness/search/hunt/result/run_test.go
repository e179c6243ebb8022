package result

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"math/rand/v2"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/search/seeds"
)

func outcomeWithReport(seed uint64, end seeds.End, v any) seeds.Outcome {
	data, _ := json.Marshal(v)
	return seeds.Outcome{Seed: seed, End: end, Report: seeds.Report{Data: data}}
}

func passingOutcome(seed uint64) seeds.Outcome {
	return outcomeWithReport(seed, seeds.Passed, RunSummary{Verdict: harness.Valid, Seen: []string{"hinted"}})
}

// buggyOutcome is a store with two bugs, of which one is a panic.
func buggyOutcome(seed uint64) seeds.Outcome {
	switch {
	case seed%5 == 3:
		return outcomeWithReport(seed, seeds.Failed,
			RunSummary{Verdict: harness.Invalid, Checker: "lost-writes", Anomaly: "lost-write"})
	case seed%10 == 7:
		return seeds.Outcome{Seed: seed, End: seeds.Crashed, Stderr: fmt.Sprintf(
			"panic: index %d \xff\n\ngoroutine 1:\ncartwheel/store/ring.(*Ring).Owner(0x1)", seed)}
	}
	return passingOutcome(seed)
}

// outOfOrderWorkers returns workers that run up to four seeds at once and finish them in random
// order.
func outOfOrderWorkers(r *rand.Rand, do func(uint64) seeds.Outcome) Workers {
	return func(_ context.Context, of iter.Seq[uint64], done func(seeds.Outcome) bool) error {
		for some := range slices.Chunk(slices.Collect(of), 4) {
			for _, i := range r.Perm(len(some)) {
				if !done(do(some[i])) {
					return nil
				}
			}
		}
		return nil
	}
}

func testOptions(seed uint64, do func(uint64) seeds.Outcome) Options {
	r := rand.New(rand.NewPCG(seed, 0))
	return Options{
		Run: outOfOrderWorkers(r, do),
		Shrink: outOfOrderWorkers(r, func(seed uint64) seeds.Outcome {
			return outcomeWithReport(seed, seeds.Passed, Smallest{Shape: fmt.Sprint("shape ", seed%2)})
		}),
		Repeat:    func(seed uint64) string { return fmt.Sprint("test --seed ", seed) },
		Save:      func(Part) error { return nil },
		Progressf: func(string, ...any) {},
	}
}

func runPart(t testing.TB, p Part, o Options) Part {
	t.Helper()
	if err := RunPart(t.Context(), &p, o); err != nil || !p.Done() {
		t.Fatalf("got %v, and %d seeds are left; want the part done", err, p.RemainingSeeds())
	}
	return p
}

// slowBuggyOutcome is buggy with a delay of one second. Call it inside a synctest bubble.
func slowBuggyOutcome(seed uint64) seeds.Outcome {
	time.Sleep(time.Second)
	return buggyOutcome(seed)
}

func TestPartResumesFromEveryCheckpoint(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var saved [][]byte
		o := testOptions(0, slowBuggyOutcome)
		o.Save = func(p Part) error { saved = append(saved, p.Encode()); return nil }
		want := runPart(t, Part{Plan: Plan{First: 9, Seeds: 80, Parts: 2, Shrink: 3}, Number: 1}, o)
		if len(saved) < 20 {
			t.Errorf("saved %d times in 40 seconds", len(saved))
		}

		for i, data := range saved {
			p, err := Decode(data)
			if err != nil {
				t.Fatal(err)
			}
			begin := time.Now()
			got := runPart(t, p, testOptions(uint64(i), slowBuggyOutcome))
			if n := int(time.Since(begin).Seconds()); n != p.RemainingSeeds() {
				t.Errorf("played %d seeds, but %d were left", n, p.RemainingSeeds())
			}
			if !bytes.Equal(got.Encode(), want.Encode()) {
				t.Errorf("from %s: got %s, want %s", data, got.Encode(), want.Encode())
			}
		}
	})
}

func TestPartStopsWhenSavingFails(t *testing.T) {
	full := errors.New("the disk is full")
	p, o, saves := Part{Plan: Plan{Seeds: 99, Parts: 1}}, testOptions(0, passingOutcome), 0
	o.Save = func(Part) error {
		if saves++; saves == 2 {
			return full
		}
		return nil
	}
	if err := RunPart(t.Context(), &p, o); !errors.Is(err, full) || p.Done() {
		t.Errorf("got %v after %d seeds, want the save's error and an unfinished part", err, p.Tally.Seeds)
	}
}

func TestManySeedsLeaveASmallFileAndAShortLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		o, lines := testOptions(0, slowBuggyOutcome), 0
		o.Progressf = func(string, ...any) { lines++ }
		p := runPart(t, Part{Plan: Plan{Seeds: 20_000, Parts: 1, Shrink: 3}}, o)
		if size := len(p.Encode()); size > 1500 || lines > 70 {
			t.Errorf("got %d bytes and %d lines, want at most 1500 and 70", size, lines)
		}
	})
}

func TestNumberOfGroupsIsLimited(t *testing.T) {
	p := runPart(t, Part{Plan: Plan{Seeds: 204, Parts: 1}}, testOptions(0, func(n uint64) seeds.Outcome {
		if n >= 200 {
			return buggyOutcome(n)
		}
		return seeds.Outcome{Seed: n, End: seeds.Crashed, Stderr: string('一' + rune(n))}
	}))
	if len(p.Groups) != groupsMax+2 || p.Groups[groupsMax].Count != 200-groupsMax ||
		p.Groups[groupsMax+1].Checker != "lost-writes" {
		t.Errorf("got %+v, want %d groups, with lost-writes last", p.Groups, groupsMax+2)
	}
}

func TestFailureCountsThoughItCannotBeShrunk(t *testing.T) {
	o := testOptions(0, buggyOutcome)
	o.Shrink = testOptions(0, func(seed uint64) seeds.Outcome {
		return seeds.Outcome{Seed: seed, End: seeds.Hung}
	}).Run
	g := runPart(t, Part{Plan: Plan{Seeds: 5, Parts: 1, Shrink: 1}}, o).Groups[0]
	if g.Count != 1 || g.Shapes()[0].Size != "the search hung" {
		t.Errorf("got %+v, want one run whose search hung", g)
	}
}

func TestFailureOnRealNodesCountsBeforeALowerSeedHasEnded(t *testing.T) {
	p, o := Part{Plan: Plan{Seeds: 6, Parts: 1, Target: "store"}}, testOptions(0, passingOutcome)
	var saved []byte
	var ran []uint64
	o.Save = func(p Part) error { saved = p.Encode(); return nil }
	o.Run = func(_ context.Context, _ iter.Seq[uint64], done func(seeds.Outcome) bool) error {
		done(passingOutcome(0))
		done(buggyOutcome(3))
		return context.Canceled
	}

	err := RunPart(t.Context(), &p, o)
	p, unread := Decode(saved)
	if !errors.Is(err, context.Canceled) || unread != nil || p.Tally.Failures != 1 {
		t.Fatalf("got %+v, %v, %v; want a canceled part with one failure", p, err, unread)
	}

	o.Run = func(_ context.Context, all iter.Seq[uint64], done func(seeds.Outcome) bool) error {
		for seed := range all {
			ran = append(ran, seed)
			done(passingOutcome(seed))
		}
		return nil
	}

	err = RunPart(t.Context(), &p, o)
	if err != nil || !slices.Equal(ran, []uint64{1, 2, 4, 5}) || !p.Done() || p.Ahead != nil || p.Tally.Failures != 1 {
		t.Errorf("resumed with the seeds %v: %+v, %v; want 1, 2, 4, 5, and the part done with 1 failure", ran, p, err)
	}
}

func TestShrinkingRenamesAFailure(t *testing.T) {
	names := []string{"lost under pause", "lost under kill"}
	o := testOptions(0, func(seed uint64) seeds.Outcome {
		g := Group{Name: names[seed], First: Example{Seed: seed}}
		return outcomeWithReport(seed, seeds.Failed, RunSummary{Verdict: harness.Invalid, Failures: []Group{g}})
	})
	o.Shrink = testOptions(0, func(seed uint64) seeds.Outcome {
		data, _ := json.Marshal(Smallest{Shape: "kill", Rename: []string{names[1], ""}[seed]})
		return seeds.Outcome{Seed: seed, Report: seeds.Report{Data: data}}
	}).Run
	p := runPart(t, Part{Plan: Plan{Seeds: 2, Parts: 1, Shrink: 1, Target: "store"}}, o)
	if len(p.Groups) != 1 || p.Groups[0].Name != names[1] || p.Groups[0].Count != 2 || !p.Done() {
		t.Errorf("got %+v, want a finished part with 2 runs of %q", p, names[1])
	}
}

func TestOfOneRunTheNewFailureIsShrunk(t *testing.T) {
	p := Part{Plan: Plan{
		Shrink: 1, Known: map[string]string{"old": "a reason"},
		Earlier: map[string]Seen{"old": {Shrinks: 2}},
	}}
	p.countRunInGroups([]Group{{Name: "old"}, {Name: "new"}}, 0)
	if len(p.Groups[0].Samples) != 0 || len(p.Groups[1].Samples) != 1 {
		t.Errorf("got %+v, want a sample only in the second group", p.Groups)
	}
}
