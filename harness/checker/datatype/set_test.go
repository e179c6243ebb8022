package datatype

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/checkertest"
	"cartwheel/harness/history/batch"
)

// plainHistory builds a sequential history. "add 1" is an acknowledged add, "add? 1" an
// indeterminate one, "add! 1" a failed one, and "read 1 2" a read that returned 1 and 2.
func plainHistory(t *testing.T, f string, words ...string) (h []harness.Op) {
	t.Helper()
	for i, w := range words {
		what := strings.Fields(w)
		inv := harness.Op{Process: i, Kind: harness.Invoke, Time: time.Duration(len(h)), Index: len(h), Key: "s"}
		done := inv
		if what[0] == "read" {
			inv.F = harness.Get
			b, err := json.Marshal(map[string]any{"items": what[1:]})
			if err != nil {
				t.Fatal(err)
			}
			done.Siblings = []harness.Sibling{{Value: string(b)}}
		} else {
			inv.F, inv.Element = f, what[1]
		}

		done.F, done.Element = inv.F, inv.Element
		done.Kind = map[string]harness.Kind{
			"add": harness.OK, "read": harness.OK,
			"add?": harness.Info, "add!": harness.Fail,
		}[what[0]]
		done.Time, done.Index = inv.Time+1, inv.Index+1
		h = append(h, inv, done)
	}
	return h
}

var basicSet = batch.NewChecker("set", setOptions{}.check)

func TestSetsByOutcome(t *testing.T) {
	for _, c := range []struct {
		name    string
		words   []string
		verdict harness.Verdict
		kind    string
		figure  string
		want    float64
	}{
		{name: "stable", words: []string{"add 1", "read 1"}, verdict: harness.Valid, figure: "stable", want: 1},
		{
			name: "lost", words: []string{"add 1", "read"}, verdict: harness.Invalid,
			kind: LostElement, figure: "lost", want: 1,
		},
		{
			name: "seen and then lost", words: []string{"add? 1", "read 1", "read"},
			verdict: harness.Invalid, kind: LostElement, figure: "lost", want: 1,
		},
		{
			name: "stale and back again", words: []string{"add 1", "read", "read 1"},
			verdict: harness.Valid, figure: "stale", want: 1,
		},
		{
			name: "never acknowledged, never seen", words: []string{"add? 1", "add 2", "read 2"},
			verdict: harness.Valid, figure: "lost", want: 0,
		},
		{
			name: "acknowledged and never read", words: []string{"add 2", "read 2", "add 1"},
			verdict: harness.Valid, figure: "never_read", want: 1,
		},
		{
			name: "failed and shown", words: []string{"add! 1", "read 1"}, verdict: harness.Invalid,
			kind: PhantomElement,
		},
		{name: "never added", words: []string{"add 2", "read 1 2"}, verdict: harness.Invalid, kind: PhantomElement},
		{
			name: "shown before it was added", words: []string{"read 1", "add 1", "read 1"},
			verdict: harness.Invalid, kind: FutureElement,
		},
		{name: "nothing read", words: []string{"add 1"}, verdict: harness.Unknown},
		{name: "added twice", words: []string{"add 1", "add 1", "read 1"}, verdict: harness.Unknown},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := basicSet.Check(t.Context(), plainHistory(t, harness.Add, c.words...))
			if f.Verdict != c.verdict || c.kind != "" && f.Counts[c.kind] == 0 ||
				c.figure != "" && f.Figures[c.figure] != c.want {
				t.Errorf("got %s, %v, %v: %s; want %s with %q and %q = %v",
					f.Verdict, f.Counts, f.Figures, f.Summary, c.verdict, c.kind, c.figure, c.want)
			}
			if c.verdict == harness.Invalid && (len(f.Anomalies) == 0 || len(f.Anomalies[0].Story) == 0) {
				t.Error("the anomaly has no explanation")
			}
		})
	}
}

// randomSets generates a history of a few clients on one set. Some reads omit elements, and some
// adds are indeterminate.
func randomSets(r *rand.Rand) (h []harness.Op) {
	busy := map[int]harness.Op{}
	processes := []int{0, 1, 2}
	var added []string
	for range 4 + r.IntN(20) {
		i := r.IntN(len(processes))
		p := processes[i]
		now := time.Duration(len(h))
		done, ok := busy[p]
		if !ok {
			op := harness.Op{Process: p, Kind: harness.Invoke, F: harness.Get, Time: now, Index: len(h), Key: "s"}
			if r.IntN(3) == 0 {
				op.F, op.Element = harness.Add, fmt.Sprint(len(added))
				added = append(added, op.Element)
			}
			busy[p] = op
			h = append(h, op)
			continue
		}

		done.Kind, done.Index, done.Time = harness.OK, len(h), now
		if done.F == harness.Add && r.IntN(4) == 0 {
			done.Kind, processes[i] = harness.Info, p+3
		} else if done.F == harness.Get {
			shown := slices.DeleteFunc(slices.Clone(added), func(string) bool { return r.IntN(4) == 0 })
			done.Siblings = []harness.Sibling{{Value: checkertest.CartValue("", strings.Join(shown, ","))}}
		}

		delete(busy, p)
		h = append(h, done)
	}
	return h
}

// lostElements applies the definition of a lost element literally: after the element became known,
// some read lacks it, and so does every read invoked later.
func lostElements(h []harness.Op) (lost []string) {
	type read struct {
		call  time.Duration
		shown []string
	}

	var reads []read
	call, known := map[int]time.Duration{}, map[string]time.Duration{}
	learn := func(e string, at time.Duration) {
		if before, ok := known[e]; !ok || at < before {
			known[e] = at
		}
	}

	for _, op := range h {
		switch {
		case op.Kind == harness.Invoke:
			call[op.Process] = op.Time
		case op.Kind == harness.OK && op.F == harness.Add:
			learn(op.Element, op.Time)
		case op.Kind == harness.OK:
			reads = append(reads, read{call[op.Process], concatLiveItems(op.Siblings)})
			for _, e := range concatLiveItems(op.Siblings) {
				learn(e, op.Time)
			}
		}
	}

	for e, at := range known {
		if slices.ContainsFunc(reads, func(r read) bool {
			return r.call > at && !slices.Contains(r.shown, e) && !slices.ContainsFunc(reads, func(o read) bool {
				return o.call > r.call && slices.Contains(o.shown, e)
			})
		}) {
			lost = append(lost, e)
		}
	}
	return lost
}

func TestFastAndSlowCheckersOfSetsAgree(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 14))
	seen := map[bool]int{}
	n := checkertest.FuzzRuns(os.Getenv(checkertest.FuzzVariable))
	for range n {
		h := randomSets(r)
		want := len(lostElements(h))
		if f := basicSet.Check(t.Context(), h); f.Counts[LostElement] != want ||
			f.Counts[PhantomElement]+f.Counts[FutureElement] > 0 {
			t.Fatalf("want %d lost: %s\n%+v", want, f.Summary, h)
		}
		seen[want == 0]++
	}

	if seen[true] < n/20 || seen[false] < n/20 {
		t.Errorf("the histories are one-sided: %v; want at least %d of each outcome", seen, n/20)
	}
}
