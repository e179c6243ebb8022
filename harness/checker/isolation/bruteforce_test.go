package isolation

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"cartwheel/harness"
	"cartwheel/internal/testmark"
)

// bruteForce tries every order of commits. It uses no graph: a transaction may commit next if
// the writes of the earlier ones explain its reads.
type bruteForce struct {
	txns      []*testTxn
	registers bool
	model     model
	dirty     []dirtyRead // under read uncommitted
}

func (b bruteForce) satisfiable(order []*testTxn) bool {
	complete := true
	for _, t := range b.txns {
		if t.outcome == harness.Fail || slices.Contains(order, t) {
			continue
		}
		complete = complete && t.outcome != harness.OK
		if b.fits(order, t) && b.satisfiable(append(slices.Clip(order), t)) {
			return true
		}
	}
	return complete && b.explainsDirtyReads(order)
}

func satisfies(txns []*testTxn, registers bool, m model) bool {
	b := bruteForce{txns: txns, registers: registers, model: m}
	if m.level == readUncommitted {
		b.dirty = b.dirtyReads()
	}
	return b.satisfiable(nil)
}

func (b bruteForce) fits(order []*testTxn, t *testTxn) bool {
	required := 0 // the commits that t's snapshot must include
	for _, other := range b.txns {
		if other.outcome == harness.OK && other.end < t.begin &&
			(b.model.ordering == realtimeOrder || b.model.ordering == processOrder && other.process == t.process) {
			i := slices.Index(order, other)
			if i < 0 {
				return false
			}
			required = max(required, i+1)
		}
	}

	// explains reports whether the first n commits and t's first own steps explain step i.
	explains := func(n, own, i int) bool {
		s := t.steps[i]
		return t.outcome != harness.OK || s.write > 0 ||
			slices.Equal(s.read, expectedRead(t.steps[:own], s.key, writesOf(order[:n], s.key), b.registers))
	}

	// oldest returns the fewest commits that include all writes of the selected keys.
	oldest := func(matches func(key int) bool) int {
		n := len(order)
		for n > 0 && !slices.ContainsFunc(order[n-1].steps, func(s testStep) bool {
			return s.write > 0 && matches(s.key)
		}) {
			n--
		}
		return n
	}
	writes := func(steps []testStep, key int) bool { return len(expectedRead(steps, key, nil, false)) > 0 }

	// explainsAll reports whether each step is explained by a snapshot in the given range.
	explainsAll := func(snapshots func(own, i int) (first, last int)) bool {
		for i := range t.steps {
			explained := false
			for own := i; own >= 0 && !explained && (own == i || !b.model.ownWrites); own-- {
				for n, last := snapshots(own, i); n <= last && !explained; n++ {
					explained = explains(n, own, i)
				}
			}
			if !explained {
				return false
			}
		}
		return true
	}

	from := len(order)
	switch b.model.level {
	case readUncommitted:
		return b.fitsDirty(order, t)
	case readCommitted:
		return explainsAll(func(own, i int) (int, int) {
			return oldest(func(key int) bool {
				return key == t.steps[i].key && writes(t.steps[:own], key)
			}), len(order)
		})
	case snapshotIsolation:
		from = max(required, oldest(func(key int) bool { return writes(t.steps, key) }))
	}

	for n := from; n <= len(order); n++ {
		if explainsAll(func(int, int) (int, int) { return n, n }) {
			return true
		}
	}
	return false
}

// corrupt changes the result of a read, or the outcome of a transaction.
func corrupt(r *rand.Rand, txns []*testTxn, registers bool) {
	t := txns[r.IntN(len(txns))]
	s := &t.steps[r.IntN(len(t.steps))]
	switch n := len(s.read); {
	case s.write > 0:
		t.outcome = []harness.Kind{harness.OK, harness.Fail, harness.Info}[r.IntN(3)]
	case n > 0 && r.IntN(2) == 0:
		s.read = s.read[:r.IntN(n)]
	case registers:
		s.read = []int{1 + r.IntN(4)}
	case n > 1 && r.IntN(2) == 0:
		s.read[n-1], s.read[n-2] = s.read[n-2], s.read[n-1]
	default:
		s.read = append(s.read, 1+r.IntN(4))
	}
}

// "make test NAME=checkers" runs this with more seeds.
func TestCheckersOfTransactionsAgree(t *testing.T) {
	testmark.Slow(t)
	seeds, err := strconv.Atoi(cmp.Or(os.Getenv("CARTWHEEL_FUZZ_CHECK"), "4000"))
	if err != nil {
		t.Fatal(err)
	}

	seen := make(map[string]int)
	for seed := range uint64(seeds) {
		r := rand.New(rand.NewPCG(seed, 0))
		s := simulation{
			registers: seed%2 == 0, model: models[r.IntN(len(models))], txns: 2 + r.IntN(6),
			clients: 1 + r.IntN(5), keys: 1 + r.IntN(4), writesPerKey: 100, unsure: 0.2,
		}
		txns := s.run(r)
		for range r.IntN(3) {
			corrupt(r, txns, s.registers)
		}

		crashes := make([]int, s.clients)
		for _, t := range txns { // any outcome may now be unknown, which ends a process
			client := t.process % s.clients
			if t.process = client + crashes[client]*s.clients; t.outcome == harness.Info {
				crashes[client]++
			}
		}

		h := historyOf(txns, s.registers)
		satisfied := modelsWhere(func(m model) bool { return satisfies(txns, s.registers, m) })
		for _, m := range models {
			f := Checker(Options{Model: m.name, Registers: s.registers}).Check(t.Context(), h)
			if err := compare(f, m, satisfied, s.registers); err != nil {
				t.Fatalf("seed %d, %s: %v: %s\n%s", seed, m, err, f.Summary, dump(h))
			}
			for _, stronger := range models {
				if satisfied.has(m) && !satisfied.has(stronger) {
					seen[fmt.Sprint(m, stronger)]++
				}
			}
			if strings.Contains(fmt.Sprint(f.Anomalies), "(assumed)") {
				seen["search"]++
			}
		}
	}

	if seen["search"] == 0 {
		t.Error("no verdict needed the search for an order of writes")
	}

	for _, m := range models {
		for _, other := range models {
			if separated := seen[fmt.Sprint(m, other)] > 0; separated == m.implies(other) {
				t.Errorf("some history satisfies %s and not %s: %t", m, other, separated)
			}
		}
	}
}

// compare checks a finding for a model against the models that brute force has found satisfied.
func compare(f harness.Finding, m model, satisfied modelSet, registers bool) error {
	if f.Verdict == harness.Unknown && strings.Contains(f.Summary, "no committed transaction read") {
		f.Verdict, f.Summary = harness.Valid, ""
	}

	// Read uncommitted allows reads of a list that contradict each other. Like Elle, the checker
	// then takes the order from one read, while brute force wants to explain all of them.
	oneRead := !registers && f.Verdict == harness.Valid &&
		f.Figures["measured/"+IncompatibleOrder]+f.Figures["measured/"+G1a] > 0
	if f.Verdict == harness.Unknown || (f.Verdict == harness.Valid) != satisfied.has(m) && !oneRead {
		return fmt.Errorf("got %s, but brute force says %t", f.Verdict, satisfied.has(m))
	}

	want := modelVerdicts{satisfied, ^satisfied}.describeStrongest(m)
	if f.Summary != "" && !oneRead && !strings.HasSuffix(f.Summary, "("+want+")") {
		return fmt.Errorf("want %q", want)
	}

	for _, a := range f.Anomalies {
		names := make(map[string]bool)
		for i, d := range a.Cycle {
			next := a.Cycle[(i+1)%len(a.Cycle)]
			if names[d.Name] {
				return fmt.Errorf("a cycle has %s twice", d.Name)
			}
			if names[d.Name] = true; d.Kind == "realtime" || d.Kind == "process" {
				continue
			}
			from, to := strings.Fields(d.Steps[d.From]), strings.Fields(next.Steps[d.To])
			if from[1] != d.Key || to[1] != d.Key || (from[0] == "r") != (d.Kind == "rw") ||
				(to[0] == "r") != (d.Kind == "wr") {
				return fmt.Errorf("an edge %s leads from %s to %s", d.Kind, from, to)
			}
		}
	}
	return nil
}

func dump(h []harness.Op) string {
	var b strings.Builder
	for _, op := range h {
		fmt.Fprintf(&b, "%d p%d %s %s\n", op.Index, op.Process, op.Kind, cmp.Or(string(op.Result), string(op.Args)))
	}
	return b.String()
}
