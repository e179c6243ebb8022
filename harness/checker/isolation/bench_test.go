package isolation

import (
	"fmt"
	"math/rand/v2"
	"runtime"
	"strings"
	"testing"

	"cartwheel/harness"
)

func longHistory(registers bool, m model, txns int) []harness.Op {
	s := simulation{
		registers: registers, model: m, txns: txns, clients: 10, keys: 20, writesPerKey: 32,
		unsure: 0.02,
	}
	return historyOf(s.run(rand.New(rand.NewPCG(1, 2))), registers)
}

// Long histories have large components and many unordered writes, which the short ones of the
// comparison with brute force lack.
func TestLongHistoriesSatisfyExactlyTheModelOfTheirDatabase(t *testing.T) {
	for _, registers := range []bool{false, true} {
		for _, model := range models {
			if !model.ownWrites {
				continue
			}
			h := longHistory(registers, model, 1000)
			f := Checker(Options{Model: model.name, Registers: registers}).Check(t.Context(), h)
			if f.Verdict != harness.Valid || !strings.HasSuffix(f.Summary, " "+model.String()+")") {
				t.Errorf("registers %t, %s: %s: %s; want valid under that model",
					registers, model, f.Verdict, f.Summary)
			}
		}
	}
}

// With thousands of writes to each key, the search for an order must stay within its limit of work,
// and must not overlook a single stale read.
func TestRegistersWithManyWritesAreDecided(t *testing.T) {
	strict, _ := modelNamed(harness.StrictSerializable)
	s := simulation{registers: true, model: strict, txns: 6000, clients: 15, keys: 4, writesPerKey: 1 << 30}
	txns := s.run(rand.New(rand.NewPCG(1, 2)))
	check := func(want string) {
		t.Helper()
		f := Checker(Options{Model: harness.Serializable, Registers: true}).Check(t.Context(), historyOf(txns, true))
		if f.Verdict != harness.Valid || !strings.HasSuffix(f.Summary, "satisfies is "+want+")") {
			t.Errorf("got %s: %s, want valid under %s", f.Verdict, f.Summary, want)
		}
	}

	check("strict serializability")
	var reads []*testStep // committed transactions of one read, of key 0
	for _, t := range txns {
		if first := &t.steps[0]; len(t.steps) == 1 && first.key == 0 && len(first.read) > 0 {
			reads = append(reads, first)
		}
	}

	reads[len(reads)/2].read = reads[len(reads)/2-10].read
	check("serializability")
}

// BenchmarkCheck checks the histories of databases with each model for strict serializability.
// MiB is all memory that the process has taken so far, so run one case at a time to measure it.
func BenchmarkCheck(b *testing.B) {
	for _, txns := range []int{25_000, 100_000, 400_000} {
		for _, data := range []string{"lists", "registers"} {
			for _, name := range referenceModels {
				model, _ := modelNamed(name)
				b.Run(fmt.Sprintf("%d/%s/%s", txns, data, name), func(b *testing.B) {
					o := Options{Model: harness.StrictSerializable, Registers: data == "registers"}
					h := longHistory(o.Registers, model, txns)
					for b.Loop() {
						f := Checker(o).Check(b.Context(), h)
						if f.Verdict == harness.Unknown || (f.Verdict == harness.Valid) != (name == o.Model) {
							b.Fatalf("got %s (%s), want valid for the database's own model and invalid for the other",
								f.Verdict, f.Summary)
						}
					}
					var memory runtime.MemStats
					runtime.ReadMemStats(&memory)
					b.ReportMetric(float64(memory.Sys>>20), "MiB")
				})
			}
		}
	}
}
