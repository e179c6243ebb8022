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
)

// bruteForce tries every order of commits. It knows nothing of graphs: a transaction fits after the
// ones before it if their writes explain its reads.
type bruteForce struct {
	txns      []*testTxn
	registers bool
	model     level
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
	return complete
}

func (b bruteForce) fits(order []*testTxn, t *testTxn) bool {
	// explains reports whether the first n commits explain step i.
	explains := func(n, i int) bool {
		var committed []int
		for _, earlier := range order[:n] {
			committed = shown(earlier.steps, t.steps[i].key, committed, false)
		}
		return t.outcome != harness.OK || t.steps[i].write > 0 ||
			slices.Equal(t.steps[i].read,
				shown(t.steps[:i], t.steps[i].key, committed, b.registers))
	}
	// oldest is the first n after which nobody wrote a key that is.
	oldest := func(is func(key int) bool) int {
		n := len(order)
		for n > 0 && !slices.ContainsFunc(order[n-1].steps, func(s testStep) bool {
			return s.write > 0 && is(s.key)
		}) {
			n--
		}
		return n
	}
	writes := func(steps []testStep, key int) bool { return len(shown(steps, key, nil, false)) > 0 }
	from := len(order)
	switch b.model {
	case readCommitted: // each read has a snapshot of its own
		for i, s := range t.steps {
			n := oldest(func(key int) bool { return key == s.key && writes(t.steps[:i], key) })
			for ; !explains(n, i); n++ {
				if n == len(order) {
					return false
				}
			}
		}
		return true
	case snapshotIsolation:
		from = oldest(func(key int) bool { return writes(t.steps, key) })
	case strictSerializable:
		for _, other := range b.txns {
			if other.outcome == harness.OK && other.end < t.begin &&
				!slices.Contains(order, other) {
				return false
			}
		}
	}
	for n := from; n <= len(order); n++ {
		all := true
		for i := range t.steps {
			all = all && explains(n, i)
		}
		if all {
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

// "make fuzz-check" runs this with more seeds.
func TestJudgesOfTransactionsAgree(t *testing.T) {
	seeds, err := strconv.Atoi(cmp.Or(os.Getenv("CARTWHEEL_FUZZ_CHECK"), "4000"))
	if err != nil {
		t.Fatal(err)
	}
	seen := make(map[string]int)
	for seed := range uint64(seeds) {
		r := rand.New(rand.NewPCG(seed, 0))
		s := simulation{
			registers: seed%2 == 0, model: level(r.IntN(4)), txns: 2 + r.IntN(6),
			clients: 1 + r.IntN(5), keys: 1 + r.IntN(4), writesPerKey: 100, unsure: 0.2,
		}
		txns := s.run(r)
		for range r.IntN(3) {
			corrupt(r, txns, s.registers)
		}
		for i, t := range txns { // any outcome may now be unknown
			t.process = i
		}
		h := historyOf(txns, s.registers)
		strongest := strictSerializable
		for strongest >= 0 && !(bruteForce{txns, s.registers, strongest}).satisfiable(nil) {
			strongest--
		}
		seen[fmt.Sprint(s.registers, int(strongest))]++
		for model, name := range Models() {
			f := Checker(Options{Model: name, Registers: s.registers}).Check(t.Context(), h)
			if err := compare(f, level(model), strongest); err != nil {
				t.Fatalf("seed %d, %s: %v: %s\n%s", seed, name, err, f.Summary, dump(h))
			}
			for kind := range f.Counts {
				seen[kind]++
			}
			if strings.Contains(fmt.Sprint(f.Anomalies), "(assumed)") {
				seen["search"]++
			}
		}
	}
	if t.Log(seen); seen["search"] == 0 {
		t.Error("no verdict needed the search for an order of writes")
	}
	for l := -1; l < len(Models()); l++ {
		if seen[fmt.Sprint(true, l)] == 0 || seen[fmt.Sprint(false, l)] == 0 {
			t.Errorf("no history of lists, or none of registers, satisfied exactly model %d", l)
		}
	}
}

func compare(f harness.Finding, model, strongest level) error {
	if f.Verdict == harness.Unknown && strings.Contains(f.Summary,
		"no committed transaction read") {
		f.Verdict, f.Summary = harness.Valid, ""
	}
	switch {
	case f.Verdict == harness.Unknown, (f.Verdict == harness.Valid) != (model <= strongest):
		return fmt.Errorf("got %s, but the strongest model is %d", f.Verdict, int(strongest))
	case f.Summary != "" && strongest >= 0 &&
		!strings.HasSuffix(f.Summary, "is "+strongest.String()+")"):
		return fmt.Errorf("the strongest model is %s", strongest)
	}
	for _, a := range f.Anomalies {
		names := make(map[string]bool)
		for i, d := range a.Cycle {
			next := a.Cycle[(i+1)%len(a.Cycle)]
			if names[d.Name] {
				return fmt.Errorf("a cycle has %s twice", d.Name)
			}
			if names[d.Name] = true; d.Kind == "realtime" {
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
		fmt.Fprintf(&b, "%d p%d %s %s\n", op.Index, op.Process, op.Kind, cmp.Or(string(op.Result),
			string(op.Args)))
	}
	return b.String()
}
