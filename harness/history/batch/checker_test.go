package batch_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/checker"
	"cartwheel/harness/checker/checkertest"
	"cartwheel/harness/checker/property"
	"cartwheel/harness/checker/register"
	"cartwheel/harness/dev/batchtest"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/reference"
	"cartwheel/internal/testmark"
	"cartwheel/workloads/kv"
)

func TestCheckFindsTheSameInBatchesOfRandomHistories(t *testing.T) {
	testmark.Slow(t)
	bugs := []checkertest.Bug{
		checkertest.Correct, checkertest.NoPruning, checkertest.NoContext, checkertest.LastWins,
		checkertest.DropsWrites, checkertest.BlindReplace, checkertest.NoAntiEntropy,
		checkertest.CollectsTombstonesEarly,
	}
	var events []harness.Event
	for _, w := range reference.Workloads() {
		events = append(events, w.Events...)
	}
	slices.SortFunc(events, func(a, b harness.Event) int { return strings.Compare(a.Name, b.Name) })
	events = slices.CompactFunc(events, func(a, b harness.Event) bool { return a.Name == b.Name })

	verdicts := make(map[harness.Verdict]int)
	for seed := range 64 {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			random := rand.New(rand.NewPCG(uint64(seed), 0))
			lines := checkertest.Simulate(uint64(seed), bugs[seed%len(bugs)])
			if random.IntN(4) == 0 { // the run was killed
				lines = lines[:1+random.IntN(len(lines))]
			}
			claims := checker.Claims{
				Mode: checker.Modes[random.IntN(len(checker.Modes))], Sessions: random.IntN(2) == 0,
				CollectsTombstones: random.IntN(2) == 0, ThroughNodes: random.IntN(2) == 0,
			}

			spilled := batchtest.Spill(t, lines, 1)
			for _, c := range checker.All() {
				verdicts[batchtest.ExpectSameWhenSpilled(t, checker.Under(claims, c)[0], lines, spilled)]++
			}
			plan := harness.Plan{Backend: "sim", Read: harness.ReadOptions{R: 2}, Write: harness.WriteOptions{W: 2}}
			batchtest.ExpectSameWhenSpilled(t, checker.Availability().(harness.PlanAware).WithPlan(plan), lines,
				spilled)

			batchtest.ExpectSameEventCounts(t, events, lines, spilled)
		})
	}

	if len(verdicts) != 3 {
		t.Errorf("got the verdicts %v, want all three", verdicts)
	}
}

// lineCounter is a checker that knows nothing of batches.
type lineCounter struct{ harness.Checker }

func (lineCounter) Check(_ context.Context, h []harness.Op) harness.Finding {
	return harness.Finding{Verdict: harness.Valid, Checked: len(h)}
}

func TestCheckGivesOtherCheckersTheWholeHistoryOrNothing(t *testing.T) {
	lines := randomLines(1, 500)
	c := checker.ForKeys("own", func(string) bool { return true }, lineCounter{register.Register()})
	if !batch.NeedsWholeHistory(t.Context(), c) {
		t.Error("NeedsWholeHistory: got false, want true")
	}
	if got := batch.Check(t.Context(), c, batchtest.Spill(t, lines, 1)); got.Checked != len(lines) {
		t.Errorf("got %d lines, want %d", got.Checked, len(lines))
	}

	got := batch.Check(t.Context(), c, buildHistory(t, lines, batch.Options{SpillBytes: 1, MemoryBytes: 100_000}))
	if got.Verdict != harness.Unknown || !strings.Contains(got.Summary, "not enough memory") {
		t.Errorf("got %s with %q, want unknown for lack of memory", got.Verdict, got.Summary)
	}
}

// partsNeedingAll names the parts of a workload that need the whole history.
func partsNeedingAll(t *testing.T, w harness.Workload) (names []string) {
	for _, c := range slices.Concat(w.Checkers, w.IfCollected, []harness.Checker{property.ReplicasChecker(w.Terms)}) {
		if needsPlan, ok := c.(harness.PlanAware); ok {
			c = needsPlan.WithPlan(harness.Plan{Terms: w.Terms})
		}
		if batch.NeedsWholeHistory(t.Context(), c) {
			names = append(names, c.Name())
		}
	}

	for _, e := range w.Events {
		if !e.PerKey {
			names = append(names, e.Name)
		}
	}
	if w.UnconvergedKeys != nil && !w.UnconvergedPerKey {
		names = append(names, "Unsettled")
	}
	return names
}

// This test and the next one check the table under "Long runs" in docs/reference/CHECKS.md.
func TestNeedsAllIsFalseForWorkloadsWithoutTransactions(t *testing.T) {
	plain := []harness.ConsistencyModel{
		harness.Linearizable, harness.SessionOrder, harness.Quorum, harness.LastWriteWins,
	}
	siblings := []harness.ConsistencyModel{harness.SiblingsKept, harness.QuorumSiblings}
	all := slices.Concat(plain, siblings)
	for name, models := range map[string][]harness.ConsistencyModel{
		"register": all, "cas-register": all, "unique": all, "delete": all, "cart": siblings,
		"set": all, "counter": all, "list-append": plain, "ttl": all, "scan": all, "fields": plain,
	} {
		for _, model := range models {
			terms := harness.Terms{
				Model: model, Listings: harness.Listings{Rows: true},
				Contexts: slices.Contains(siblings, model),
				Can: []string{
					harness.Get, harness.Put, harness.Delete, harness.CAS, harness.Add, harness.Append,
					harness.GetLocal, harness.PutTTL, harness.Scan, harness.GetFields, harness.PutFields,
				},
			}
			w, err := kv.New(name, terms)
			if err != nil {
				t.Fatal(err)
			}

			if got := partsNeedingAll(t, w); got != nil {
				t.Errorf("%s under %s: got %q, want nothing that needs the whole history", name, model, got)
			}
		}
	}
}

func TestNeedsAllIsFalseForMostWorkloadsOfTheReferenceStore(t *testing.T) {
	for _, w := range reference.Workloads() {
		if got, want := partsNeedingAll(t, w), w.Name == "session-mixed"; (got != nil) != want {
			t.Errorf("%s: got %q that need the whole history, want some: %t", w.Name, got, want)
		}
	}
}
