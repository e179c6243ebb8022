package register

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/checkertest"
	"cartwheel/harness/checker/index"
	"cartwheel/harness/history/timeline"
)

// isKAtomic decides k-atomicity by trying every order. newest holds the k most recent values,
// newest first; the initial value is empty.
func isKAtomic(ops []registerOp, newest []string, k int) bool {
	done := true
	for i, o := range ops {
		if !o.write || o.ret != timeline.Forever {
			done = false
		}
		if slices.ContainsFunc(ops, func(p registerOp) bool { return p.ret < o.call }) {
			continue
		}
		if !o.write && !slices.Contains(newest, o.value) {
			continue
		}
		next := newest
		if o.write {
			next = append([]string{o.value}, newest...)
			next = next[:min(len(next), k)]
		}
		if isKAtomic(slices.Delete(slices.Clone(ops), i, i+1), next, k) {
			return true
		}
	}
	return done
}

// withEarlierReads moves the invocation of every read back in time.
func withEarlierReads(ops []registerOp, by time.Duration) []registerOp {
	out := slices.Clone(ops)
	for i := range out {
		if !out[i].write {
			out[i].call -= by
		}
	}
	return out
}

// lines converts a register's operations to a history.
func (r *register) lines() []harness.Op {
	type line struct {
		op harness.Op
		at time.Duration
	}

	var lines []line
	for i, o := range r.ops {
		inv := harness.Op{Process: i, Kind: harness.Invoke, F: harness.Get, Key: "x"}
		if o.write {
			inv.F, inv.Value = harness.Put, o.value
		}
		lines = append(lines, line{inv, o.call})
		if o.ret == timeline.Forever {
			continue
		}
		done := inv
		done.Kind = harness.OK
		if !o.write && o.value != "" {
			done.Siblings = []harness.Sibling{{Value: o.value}}
		}
		lines = append(lines, line{done, o.ret})
	}

	// At equal times, invocations come first, so that the operations are concurrent.
	slices.SortStableFunc(lines, func(a, b line) int {
		if a.at != b.at {
			return int(a.at - b.at)
		}
		return len(b.op.Kind) - len(a.op.Kind)
	})

	h := make([]harness.Op, len(lines))
	for i, l := range lines {
		h[i] = l.op
		h[i].Index, h[i].Time = i, l.at
	}
	return h
}

// The test compares 2-atomicity and Delta with a brute-force search, on small registers whose
// reads may be several versions behind.
func TestFastAndSlowCheckersOfStalenessAgree(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 9))
	seen := make(map[string]int)
	n := checkertest.FuzzRuns(os.Getenv(checkertest.FuzzVariable))
	for range n {
		reg := randomRegister(r, 3+r.IntN(6))
		makeStale(r, reg)
		x, err := index.Build(t.Context(), reg.lines())
		if err != nil {
			t.Fatal(err)
		}

		k := x.Keys[0]
		v, why := newVersionedRegister(k, nil)
		if why != "" {
			seen["not a register"]++
			continue
		}

		two := isKAtomic(reg.ops, []string{""}, 2)
		if got := v.isTwoAtomic(); got != two {
			t.Fatalf("2-atomic: %t, by every order %t; want the same\n%+v", got, two, reg.ops)
		}

		seen[fmt.Sprintf("2-atomic %t", two)]++
		delta, gamma := v.deltaAndGamma()
		if isLinearizableByBruteForce(withEarlierReads(reg.ops, delta), "") &&
			(delta == 0 || !isLinearizableByBruteForce(withEarlierReads(reg.ops, delta-1), "")) {
			seen[fmt.Sprintf("late %t", delta > 0)]++
		} else {
			t.Fatalf("Delta is %d, want the least shift of reads that makes the history linearizable\n%+v",
				delta, reg.ops)
		}
		if gamma > delta || (gamma == 0) != (delta == 0) {
			t.Fatalf("Gamma %d, Delta %d; want Gamma <= Delta, and both zero or neither\n%+v", gamma, delta, reg.ops)
		}

		most, oldest := 0, time.Duration(0)
		v.forEachReadLag(func(versions int, age time.Duration) {
			most, oldest = max(most, versions), max(oldest, age)
		})
		if oldest > delta || most > 1 && two {
			t.Fatalf("a read is certainly %d versions and %d behind, Delta is %d, 2-atomic %t\n%+v",
				most, oldest, delta, two, reg.ops)
		}

		if !two {
			if part := v.minimalNotTwoAtomic(); part.isTwoAtomic() {
				t.Fatalf("the operations of the proof alone are 2-atomic: %+v\n%+v", part, reg.ops)
			} else if len(part.writes)+len(part.reads) < len(v.writes)+len(v.reads) {
				seen["smaller"]++
			}
		}
	}

	for _, kind := range []string{"2-atomic true", "2-atomic false", "late true", "late false", "smaller"} {
		if seen[kind] < n/20 {
			t.Errorf("only %d of %d histories are %s, want at least %d", seen[kind], n, kind, n/20)
		}
	}
	t.Logf("%d histories: %v", n, seen)
}

// makeStale changes some reads to return a random value that had been written by then.
func makeStale(r *rand.Rand, reg *register) {
	for i := range reg.ops {
		o := &reg.ops[i]
		if o.write || r.IntN(3) > 0 {
			continue
		}
		old := []string{""}
		for _, w := range reg.ops {
			if w.write && w.call <= o.ret {
				old = append(old, w.value)
			}
		}
		o.value = old[r.IntN(len(old))]
	}
}

func TestStalenessWithDeletesAgreesWithBruteForce(t *testing.T) {
	r := rand.New(rand.NewPCG(2, 9))
	seen := make(map[harness.Verdict]int)
	for range 2000 {
		reg := randomRegister(r, 3+r.IntN(6))
		makeStale(r, reg)

		isDelete := make(map[string]bool)
		for _, o := range reg.ops {
			isDelete[o.value] = r.IntN(3) == 0
		}
		for i, o := range reg.ops {
			if isDelete[o.value] {
				reg.ops[i].value = ""
			}
		}

		h := reg.lines()
		for i, op := range h {
			if op.F == harness.Put && op.Value == "" {
				h[i].F = harness.Delete
			}
		}

		f, want := Staleness().Check(t.Context(), h), isKAtomic(reg.ops, []string{""}, 2)
		if seen[f.Verdict]++; f.Verdict != harness.Unknown && (f.Verdict == harness.Valid) != want {
			t.Fatalf("got %s, want 2-atomic: %t, for %+v", f.Summary, want, reg.ops)
		}
	}

	if seen[harness.Valid] < 500 || seen[harness.Invalid] < 10 {
		t.Errorf("got the verdicts %v, want many valid and some invalid ones", seen)
	}
}
