package causality

import (
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/checker/checkertest"
	"cartwheel/harness/checker/index"
	"cartwheel/harness/history"
)

// The test compares every sibling checker with a naive implementation on explicit sets, and the
// MVR checker with Porcupine. It uses random histories, some of them corrupted.
func TestFastAndSlowCheckersOfSiblingsAgree(t *testing.T) {
	kinds := make(map[string]int)
	n := checkertest.FuzzRuns(os.Getenv(checkertest.FuzzVariable))
	for seed := range uint64(n) {
		r := rand.New(rand.NewPCG(seed, 5))
		h := randomSiblings(r, 4+r.IntN(9))
		if err := history.Validate(h); err != nil {
			t.Fatal(err)
		}

		x, err := index.Build(t.Context(), h)
		if err != nil {
			t.Fatal(err)
		}
		if slices.ContainsFunc(x.Keys, func(k *index.Key) bool { return k.UnknownContexts > 0 }) {
			kinds["a context from the future"]++
			continue // swapping reads made a write use a context before it was issued
		}

		ref := newReference(h)
		_, sane := ref.gets()
		kinds["sane "+strconv.FormatBool(sane)]++
		if f := checkSiblingSanity(t.Context(), x); (f.Verdict != harness.Invalid) != sane {
			t.Fatalf("seed %d: %s, want sane %t\n%s", seed, f.Summary, sane, checkertest.Print(h))
		}
		if !sane {
			continue // the covered set of a malformed response is undefined
		}

		got, want := make(map[string]int), ref.countSessionViolations()
		for _, k := range x.Keys {
			con, ok := findMVRConflict(k)
			if legal := ref.isLinearizable(k.Name); legal != (con == nil) || !ok {
				t.Fatalf("seed %d, key %s: by Porcupine linearizable: %t, by pairs: %t; "+
					"want the same, and a decided result\n%s",
					seed, k.Name, legal, con == nil, checkertest.Print(h))
			}
			kinds["linearizable "+strconv.FormatBool(con == nil)]++
			checkSessionsOfKey(k, func(v sessionViolation) { got[v.kind]++ })
			findStale(k, x.Terms, func(staleRead) { got[Stale]++ })
		}

		sweep := newSweep(x)
		err = sweep.run(t.Context(), func(missedDependency) { got[CausalityBroken]++ })
		if err != nil {
			t.Fatal(err)
		}

		want[Stale], want[CausalityBroken] = ref.countStale(), ref.countCausalViolations()
		for _, kind := range []string{
			Stale, OwnWriteUnread, ReadWentBack, WriteOvertaken,
			ReadOvertaken, CausalityBroken,
		} {
			if got[kind] != want[kind] {
				t.Fatalf(
					"seed %d: %d %s, want %d\n%s",
					seed,
					got[kind],
					kind,
					want[kind],
					checkertest.Print(h),
				)
			}
			if want[kind] > 0 {
				kinds[kind]++
			}
		}
	}

	for _, kind := range []string{
		"sane true", "sane false", "linearizable true", "linearizable false",
		Stale, OwnWriteUnread, ReadWentBack, WriteOvertaken, ReadOvertaken, CausalityBroken,
	} {
		if kinds[kind] < n/1000 {
			t.Errorf("only %d of %d histories with %s, want at least %d", kinds[kind], n, kind, n/1000)
		}
	}
	t.Logf("%d histories: %v", n, kinds)
}
