package datatype

import (
	"encoding/json"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/anishathalye/porcupine"

	"cartwheel/harness"
	"cartwheel/harness/finding"
	"cartwheel/harness/history"
)

// The list checker needs no search. The test compares it with Porcupine on small histories.
func TestListCheckerAgreesWithPorcupine(t *testing.T) {
	seen := map[bool]int{}
	for seed := range uint64(4000) {
		h := randomLists(rand.New(rand.NewPCG(seed, 1)))
		keys, _, err := groupCollections(h, harness.Append)
		if err != nil {
			t.Fatal(err)
		}

		found := finding.Collect(
			finding.Terms{},
			TwoOrders,
			StaleList,
			PhantomElement,
			FutureElement,
			TwiceElement,
		)

		for _, c := range keys {
			c.checkPhantomAndFuture(found)
			c.checkOrder(found)
		}

		want := searchLists(h)
		seen[want]++
		if got := found.Total() == 0; got != want {
			for _, op := range h {
				t.Logf("%+v", op)
			}
			t.Fatalf("seed %d: linearizable is %t, Porcupine says %t: %s", seed, got, want, found.Summary(true))
		}
	}

	if seen[true] < 200 || seen[false] < 200 {
		t.Errorf("the histories are one-sided: %v; want at least 200 of each outcome", seen)
	}
}

// randomLists generates a history of a few clients on one list. Some reads are stale, and some
// appends are indeterminate.
func randomLists(r *rand.Rand) (h []harness.Op) {
	var list []string
	states := [][]string{nil}
	busy := map[int]harness.Op{}
	next, processes := 0, []int{0, 1, 2}
	for range 3 + r.IntN(14) {
		p := processes[r.IntN(len(processes))]
		now := time.Duration(len(h))
		if done, ok := busy[p]; ok {
			done.Kind, done.Index, done.Time = harness.OK, len(h), now
			if done.F == harness.Append {
				if r.IntN(4) > 0 {
					list = append(slices.Clone(list), done.Element)
					states = append(states, list)
				}
				if r.IntN(6) == 0 {
					done.Kind = harness.Info
					processes[slices.Index(processes, p)] = p + 3
				}
			} else {
				shown := list
				if r.IntN(5) == 0 {
					shown = states[r.IntN(len(states))]
				}
				shown = slices.Clone(shown)
				if len(shown) > 1 && r.IntN(12) == 0 {
					shown[0], shown[1] = shown[1], shown[0]
				}
				b, _ := json.Marshal(map[string]any{"items": shown})
				done.Siblings = []harness.Sibling{{Value: string(b)}}
			}

			delete(busy, p)
			h = append(h, done)
			continue
		}

		op := harness.Op{Process: p, Kind: harness.Invoke, F: harness.Get, Time: now, Index: len(h)}
		if r.IntN(2) == 0 {
			next++
			op.F, op.Element = harness.Append, fmt.Sprint(next)
		}
		busy[p] = op
		h = append(h, op)
	}
	return h
}

func searchLists(h []harness.Op) bool {
	type step struct {
		add  string
		read string
	}

	var ops []porcupine.Operation
	for _, p := range history.Pairs(h) {
		inv := h[p.Invoke]
		done := harness.Op{Kind: harness.Info}
		if p.Completion >= 0 {
			done = h[p.Completion]
		}

		o := porcupine.Operation{
			ClientId: inv.Process, Call: int64(inv.Time),
			Return: math.MaxInt64, Input: step{add: inv.Element},
		}
		if done.Kind == harness.OK {
			o.Return = int64(done.Time)
		}

		if inv.F == harness.Get {
			if done.Kind != harness.OK {
				continue
			}
			o.Input = step{read: strings.Join(concatLiveItems(done.Siblings), " ")}
		}
		ops = append(ops, o)
	}

	return porcupine.CheckOperations(porcupine.Model{
		Init: func() any { return "" },
		Step: func(state, input, _ any) (bool, any) {
			s, o := state.(string), input.(step)
			if o.add == "" {
				return o.read == s, s
			}
			return true, strings.TrimSpace(s + " " + o.add)
		},
	}, ops)
}

func TestListsByOutcome(t *testing.T) {
	for _, c := range []struct {
		name    string
		words   []string
		verdict harness.Verdict
		kind    string
	}{
		{name: "in order", words: []string{"add 1", "read 1", "add 2", "read 1 2"}, verdict: harness.Valid},
		{name: "without an answer, anywhere", words: []string{
			"add? 1", "add 2", "read 2",
			"read 2 1",
		}, verdict: harness.Valid},
		{
			name: "two orders", words: []string{"add? 1", "add? 2", "read 1 2", "read 2"},
			verdict: harness.Invalid, kind: TwoOrders,
		},
		{
			name: "against real time", words: []string{"add 1", "add 2", "read 2 1"},
			verdict: harness.Invalid, kind: TwoOrders,
		},
		{
			name: "stale", words: []string{"add 1", "read 1", "add 2", "read 1", "read 1 2"},
			verdict: harness.Invalid, kind: StaleList,
		},
		{name: "shrunk", words: []string{"add? 1", "read 1", "read"}, verdict: harness.Invalid, kind: StaleList},
		{
			name: "acknowledged and skipped", words: []string{"add 1", "add 2", "read 2"},
			verdict: harness.Invalid, kind: StaleList,
		},
		{name: "twice", words: []string{"add 1", "read 1 1"}, verdict: harness.Invalid, kind: TwiceElement},
		{
			name: "never appended", words: []string{"add 1", "read 1 9"}, verdict: harness.Invalid,
			kind: PhantomElement,
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := List().Check(t.Context(), plainHistory(t, harness.Append, c.words...))
			if f.Verdict != c.verdict || c.kind != "" && f.Counts[c.kind] == 0 {
				t.Errorf("got %s, %v: %s; want %s with %q", f.Verdict, f.Counts, f.Summary, c.verdict, c.kind)
			}
		})
	}
}
