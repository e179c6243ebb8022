package checker

import (
	"maps"
	"slices"
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/checker/checkertest"
)

func streamableCheckers() []harness.Checker {
	return []harness.Checker{
		Sanity(), Convergence(), LostWrites(), Elements(), Copies(), Recency(), Sessions(),
		Causal(), MVR(), Siblings(),
	}
}

// A stream must give the same verdicts, counts and figures as a check of the whole history, and
// must explain its anomalies.
func TestStreamMatchesWholeHistoryCheck(t *testing.T) {
	for seed := range uint64(10) {
		for _, b := range []checkertest.Bug{
			checkertest.Correct, checkertest.NoPruning, checkertest.LastWins, checkertest.Forgets,
			checkertest.NoAntiEntropy,
		} {
			h := checkertest.Simulate(seed, b)
			s, err := NewStream(Under(Claims{Mode: Strict}, streamableCheckers()...)...)
			if err != nil {
				t.Fatal(err)
			}

			for _, op := range h {
				s.Add(op)
			}

			got := s.Judge(t.Context(), slices.Values(h))
			for i, c := range Under(Claims{Mode: Strict}, streamableCheckers()...) {
				want := c.Check(t.Context(), h)
				if got[i].Checker != want.Checker || got[i].Verdict != want.Verdict ||
					!maps.Equal(got[i].Counts, want.Counts) || !maps.Equal(got[i].Figures, want.Figures) {
					t.Errorf("seed %d, %s, as a stream:\ngot  %+v\nwant %+v", seed, b, got[i], want)
				}
				if want.Verdict == harness.Invalid && want.Checker != "causal" &&
					(len(got[i].Anomalies) == 0 || len(got[i].Anomalies[0].Story) == 0) {
					t.Errorf("seed %d, %s: %s has no story", seed, b, want.Checker)
				}
			}
		}
	}
}

func TestStreamRejectsCheckersWithoutIndex(t *testing.T) {
	if _, err := NewStream(Sanity(), Zones()); err == nil {
		t.Error("NewStream accepted Zones, which needs the whole history")
	}
}
