package register

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
)

// sequentialHistory makes a history of one key from steps that do not overlap.
func sequentialHistory(key string, steps ...SearchStep) (h []harness.Op) {
	for _, s := range steps {
		op := harness.Op{Process: s.Process, Kind: harness.Invoke, F: s.F, Key: key, Element: s.Old}
		if s.F != harness.Get {
			op.Value = s.Value
		}
		h = append(h, op)
		op.Kind = harness.OK
		if s.F == harness.Get && s.Value != "" {
			op.Siblings = []harness.Sibling{{Value: s.Value}}
		}
		h = append(h, op)
	}
	return h
}

func numberLines(h []harness.Op) []harness.Op {
	for i := range h {
		h[i].Index, h[i].Time = i, time.Duration(i+1)*time.Millisecond
	}
	return h
}

// repeatedValueSteps returns n operations that alternately write and read five recurring values.
func repeatedValueSteps(n int) (steps []SearchStep) {
	for i := range n / 2 {
		v := fmt.Sprint(i % 5)
		steps = append(steps, SearchStep{F: harness.Put, Value: v}, SearchStep{F: harness.Get, Value: v})
	}
	return steps
}

func TestLongRegisterHistoriesGetVerdict(t *testing.T) {
	var unique []SearchStep
	for i := range 5000 {
		unique = append(unique, SearchStep{F: harness.Put, Value: fmt.Sprint(i)})
	}

	read := func(v string) SearchStep { return SearchStep{F: harness.Get, Value: v} }
	put := func(v string) SearchStep { return SearchStep{F: harness.Put, Value: v} }
	for _, c := range []struct {
		name  string
		h     []harness.Op
		want  harness.Verdict
		says  string
		proof int // number of history lines in the counterexample
	}{
		{name: "unique values", h: sequentialHistory("x", unique...), want: harness.Valid},
		{name: "repeated values", h: sequentialHistory("x", repeatedValueSteps(5000)...), want: harness.Valid},
		{
			name: "a value that was never written", want: harness.Invalid, proof: 2,
			h: sequentialHistory("x", append(repeatedValueSteps(5000), read("7"))...), says: "was not written",
		},
		{
			name: "a value that was written later", want: harness.Invalid, proof: 4,
			h: sequentialHistory("x", append(repeatedValueSteps(5000), read("7"), put("7"))...), says: "before put 7",
		},
		{
			name: "a value that was replaced", want: harness.Invalid, proof: 6,
			h: sequentialHistory("x", append(repeatedValueSteps(5000), read("3"))...), says: "explains 3 and 4",
		},
		{
			name: "nothing, after a write", want: harness.Invalid, proof: 4,
			h: sequentialHistory("x", append(repeatedValueSteps(5000), read(""))...), says: "the initial value",
		},
		{
			name:  "one key of two",
			want:  harness.Invalid,
			proof: 2,
			h: append(sequentialHistory("x", repeatedValueSteps(5000)...),
				sequentialHistory("y", put("1"), read("2"))...),
		},
		{
			name: "a deleted value", want: harness.Invalid, proof: 6,
			h: sequentialHistory("x", put("1"), SearchStep{F: harness.Delete}, read("1")),
		},
		{
			name: "nothing, after a delete", want: harness.Valid,
			h: sequentialHistory("x", append(repeatedValueSteps(10), SearchStep{F: harness.Delete}, read(""))...),
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			f := Register().Check(t.Context(), numberLines(c.h))
			if f.Verdict != c.want || !strings.Contains(f.Summary, c.says) {
				t.Fatalf("got %s: %s; want %s with %q", f.Verdict, f.Summary, c.want, c.says)
			}
			if c.proof > 0 && len(f.Anomalies[0].Ops) != c.proof {
				t.Errorf("a proof of %v, want %d lines", f.Anomalies[0].Ops, c.proof)
			}
		})
	}
}

// hardSteps returns operations that are slow to search: many writes are indeterminate, and the
// last reads depend on some of them.
func hardSteps() []SearchStep {
	steps := randomSteps(rand.New(rand.NewPCG(0, 1)), historyShape{
		clients: 20, ops: 2000, values: 5, cas: 30, pending: 3, missed: true,
	}, false)
	left := 16
	for i := len(steps) - 1; left > 0; i-- {
		if steps[i].F == harness.Get {
			steps[i].Value = fmt.Sprint(i % 5)
			left--
		}
	}
	return steps
}

func TestSearchReportsExceededLimit(t *testing.T) {
	for says, l := range map[string]searchLimit{
		"ran out of its time of":          {until: time.Now(), memory: 1 << 30},
		"ran out of its memory of 1 MiB":  {until: time.Now().Add(time.Minute), memory: 1 << 20},
		"was cut short: context canceled": {until: time.Now().Add(time.Minute), memory: 1 << 30},
	} {
		ctx, cancel := context.WithCancel(t.Context())
		if strings.Contains(says, "canceled") {
			cancel()
		}
		k := keyOf(hardSteps())
		if k.check(ctx, l); !strings.Contains(k.doubt, says) {
			t.Errorf("got %q, want %q", k.doubt, says)
		}
		cancel()
	}
}

// A key whose search uses up the time budget must not keep other keys from being checked.
func TestHardKeyDoesNotStarveOthers(t *testing.T) {
	steps := hardSteps()
	keys := []*casKeyHistory{keyOf(steps), keyOf(steps), keyOf(steps)}
	easy := groupCASOpsByKey(numberLines(sequentialHistory("x", repeatedValueSteps(10)...)))
	keys = append(keys, easy...)
	c := casChecker{linearizabilityChecker{Budget{Time: 200 * time.Millisecond}.withDefaults()}}
	c.searchKeysInRounds(context.WithoutCancel(t.Context()), slices.Values([][]*casKeyHistory{keys}),
		func(*casKeyHistory) {})
	if last := keys[3]; !last.legal || last.doubt != "" || !keys[0].timedOut {
		t.Errorf("the easy key: legal %t %s; the hard one late %t", last.legal, last.doubt, keys[0].timedOut)
	}
}

func TestZoneCheckLeavesOtherWritesUndecided(t *testing.T) {
	for _, f := range []string{harness.CAS, harness.Append} {
		h := numberLines(sequentialHistory("x", SearchStep{F: f, Value: "a"}, SearchStep{F: harness.Get, Value: "a"}))
		for _, c := range []harness.Checker{Zones(), Linearizable(Budget{})} {
			if got := c.Check(t.Context(), h); got.Verdict != harness.Unknown {
				t.Errorf("%s, %s: got %s: %s, want unknown", f, c.Name(), got.Verdict, got.Summary)
			}
		}
	}
}
