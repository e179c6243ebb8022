package register

import (
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/checkertest"
	"cartwheel/harness/history/timeline"
)

// A historyShape holds the parameters for generating random operations on a register.
type historyShape struct {
	clients, ops, values int
	cas, pending         int // percentages of compare-and-sets and indeterminate writes
	missed               bool
}

// randomSteps generates a linearizable history. If wrong is set, the last read then gets a random
// value.
func randomSteps(r *rand.Rand, c historyShape, wrong bool) []SearchStep {
	type effect struct {
		at time.Duration
		op int
	}

	var steps []SearchStep
	var effects []effect
	free := make([]time.Duration, c.clients)
	value := func() string { return fmt.Sprint(r.IntN(c.values)) }
	for i := range c.ops {
		p := i % c.clients
		call := free[p] + time.Duration(r.IntN(4))
		s := SearchStep{Process: p, F: harness.Get, Call: call, Return: call + time.Duration(r.IntN(9))}
		switch n := r.IntN(100); {
		case n < c.cas:
			s.F, s.Old, s.Value = harness.CAS, value(), value()
		case n < c.cas+(100-c.cas)/2:
			s.F, s.Value = harness.Put, value()
		}
		at := call + time.Duration(r.Int64N(int64(s.Return-call)+1))
		free[p] = s.Return + 1
		if s.F != harness.Get && r.IntN(100) < c.pending {
			s.Process, s.Return, s.Unknown = c.clients+i, timeline.Forever, true
			at += time.Duration(r.IntN(50))
		}
		steps = append(steps, s)
		effects = append(effects, effect{at, i})
	}

	slices.SortStableFunc(effects, func(a, b effect) int { return int(a.at - b.at) })
	now := ""
	for _, e := range effects {
		switch s := &steps[e.op]; {
		case s.F == harness.Get:
			s.Value = now
		case s.F == harness.Put:
			now = s.Value
		case s.Old == now:
			now = s.Value
		case !s.Unknown:
			s.Missed = true
		}
	}

	steps = slices.DeleteFunc(steps, func(s SearchStep) bool { return s.Missed && !c.missed })
	slices.SortStableFunc(steps, func(a, b SearchStep) int { return int(a.Call - b.Call) })
	if wrong {
		for i, s := range slices.Backward(steps) {
			if s.F == harness.Get {
				steps[i].Value = value()
				break
			}
		}
	}
	return steps
}

// The test compares the specialized register search with Porcupine's generic one.
func TestCheckersOfRepeatedValuesAgree(t *testing.T) {
	r := rand.New(rand.NewPCG(5, 6))
	verdicts := map[bool]int{}
	n := checkertest.FuzzRuns(os.Getenv(checkertest.FuzzVariable))
	for range n {
		c := historyShape{
			clients: 1 + r.IntN(6), ops: 2 + r.IntN(18), values: 1 + r.IntN(5),
			cas: r.IntN(3) * 25, pending: r.IntN(3) * 15, missed: r.IntN(2) == 0,
		}
		steps := randomSteps(r, c, r.IntN(2) == 0)
		want := Search{Steps: steps, Time: time.Minute, Memory: 1 << 30}.Answer(t.Context())
		if want.Doubt != "" {
			t.Fatalf("got the doubt %q from Porcupine, want a verdict", want.Doubt)
		}
		got := newLinearizationSearch(steps).search(t.Context(), false, generousLimit())
		if got.doubt != "" || got.legal != want.Legal {
			t.Fatalf("got %+v, Porcupine says %t of %+v; want agreement and no doubt\n%s",
				got, want.Legal, c, describe(steps))
		}
		verdicts[got.legal]++
	}

	if verdicts[true] < n/8 || verdicts[false] < n/8 {
		t.Errorf("%d linearizable and %d not: want plenty of both", verdicts[true], verdicts[false])
	}
}

// Each counterexample must be non-linearizable on its own, according to Porcupine.
func TestCheckersOfProofsAgree(t *testing.T) {
	r := rand.New(rand.NewPCG(7, 8))
	wrong, searched, shown := 0, 0, 0
	for range checkertest.FuzzRuns(os.Getenv(checkertest.FuzzVariable)) / 4 {
		steps := randomSteps(r, historyShape{
			clients: 1 + r.IntN(6), ops: 10 + r.IntN(60), values: 2 + r.IntN(4),
			cas: r.IntN(3) * 25, pending: r.IntN(2) * 5, missed: r.IntN(2) == 0,
		}, true)
		k := keyOf(steps)
		if k.check(t.Context(), generousLimit()); k.legal {
			continue
		}

		wrong++
		if k.counterexample == nil {
			searched++
		}

		k.explain(t.Context())
		shown += len(k.counterexample)
		var proof []SearchStep
		for _, i := range k.counterexample {
			proof = append(proof, steps[i])
		}

		alone := Search{Steps: proof, Time: time.Minute, Memory: 1 << 30}.Answer(t.Context())
		if alone.Doubt != "" || alone.Legal {
			t.Fatalf("the proof alone: %+v; want it illegal, with no doubt\n%s\nof\n%s",
				alone, describe(proof), describe(steps))
		}
	}

	if searched < wrong/20 || shown > 10*wrong {
		t.Errorf("%d proofs, %d of them by a search, with %d operations", wrong, searched, shown)
	}
}

// Shrinking must not introduce violations: the subsets that it takes from a linearizable history
// must be linearizable.
func TestCheckersOfPartsAgree(t *testing.T) {
	r := rand.New(rand.NewPCG(9, 10))
	for range checkertest.FuzzRuns(os.Getenv(checkertest.FuzzVariable)) / 4 {
		steps := randomSteps(r, historyShape{
			clients: 1 + r.IntN(6), ops: 10 + r.IntN(20), values: 2 + r.IntN(4),
			cas: r.IntN(3) * 25, pending: r.IntN(2) * 15, missed: r.IntN(2) == 0,
		}, false)

		s := &shrinker{ctx: t.Context(), limit: generousLimit()}
		var few []int
		for i, step := range steps {
			s.ops = append(s.ops, casOp{SearchStep: step})
			few = append(few, i)
		}
		if len(steps) == 0 {
			continue
		}

		s.to = s.ops[r.IntN(len(few))].Return
		few = slices.DeleteFunc(few, func(i int) bool { return s.ops[i].Call > s.to })
		from := beforeAll
		if r.IntN(2) == 0 {
			from = s.ops[few[r.IntN(len(few))]].Call
			few = s.relevantSince(few, from)
		}

		for range 4 {
			if s.isNonLinearizable(few, from) {
				t.Fatalf("%v from %v to %v have no order, the whole has one\n%s", few, from, s.to, describe(steps))
			}
			if len(few) > 1 {
				at := r.IntN(len(few))
				few = s.withoutUnneededInRange(few, at, at+1+r.IntN(len(few)-at))
			}
		}
	}
}

func generousLimit() searchLimit {
	return searchLimit{until: time.Now().Add(time.Minute), memory: 1 << 30}
}

func describe(steps []SearchStep) (out string) {
	for _, s := range steps {
		out += fmt.Sprintf("%+v\n", s)
	}
	return out
}

// BenchmarkAgainstPorcupine reports the speedup over Porcupine, for the verdict alone and for the
// verdict with its counterexample.
func BenchmarkAgainstPorcupine(b *testing.B) {
	logs, err := filepath.Glob(filepath.Join(corpusDir(b), "jepsen", "etcd_*.log"))
	if err != nil || len(logs) == 0 {
		b.Fatal("no logs", err)
	}

	b.Run("logs of etcd", func(b *testing.B) {
		compare(b, func(i int) []SearchStep {
			keys := groupCASOpsByKey(parseEtcdLog(b, logs[i%len(logs)]))
			if len(keys) == 0 {
				return nil // the run failed to start
			}
			return toSearchSteps(keys[0].ops)
		})
	})

	for _, c := range []historyShape{
		{clients: 5, ops: 2000, values: 5},
		{clients: 5, ops: 2000, values: 5, cas: 30, pending: 1, missed: true},
		{clients: 10, ops: 1000, values: 5, cas: 30, missed: true},
		{clients: 10, ops: 1000, values: 5, cas: 30, pending: 1},
		{clients: 20, ops: 200, values: 5, cas: 30, missed: true},
		{clients: 20, ops: 500, values: 5},
	} {
		for _, wrong := range []bool{false, true} {
			b.Run(fmt.Sprintf("%+v/wrong=%t", c, wrong), func(b *testing.B) {
				compare(b, func(i int) []SearchStep {
					return randomSteps(rand.New(rand.NewPCG(uint64(i), 1)), c, wrong)
				})
			})
		}
	}
}

func compare(b *testing.B, steps func(int) []SearchStep) {
	var verdicts, proofs, theirs time.Duration
	for i := range b.N {
		steps := steps(i)
		k := keyOf(steps)
		k.check(b.Context(), generousLimit())
		began := time.Now()
		if verdicts += k.took; k.doubt == "" && !k.legal {
			k.explain(b.Context())
		}
		proofs += time.Since(began)
		began = time.Now()
		a := Search{Steps: steps, Time: 10 * time.Second, Memory: 2 << 30}.Answer(b.Context())
		theirs += time.Since(began)
		if k.doubt != "" || a.Doubt == "" && a.Legal != k.legal {
			b.Fatalf("legal %t %s, Porcupine says %+v; want agreement and no doubt", k.legal, k.doubt, a)
		}
	}

	b.ReportMetric(float64(theirs)/float64(verdicts), "times-as-fast")
	b.ReportMetric(float64(theirs)/float64(verdicts+proofs), "with-proof")
}

// keyOf returns a key with the given operations. Operation i gets history index i.
func keyOf(steps []SearchStep) *casKeyHistory {
	k := &casKeyHistory{name: "x"}
	for i, s := range steps {
		k.ops = append(k.ops, casOp{SearchStep: s, inv: &harness.Op{Index: i}, done: i})
	}
	return k
}
