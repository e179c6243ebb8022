package kv

import (
	"math/rand/v2"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/generator/gentest"
)

// A conditionalStore evaluates conditions correctly, apart from its defect.
type conditionalStore struct {
	siblingStore
	defect string
}

func (s *conditionalStore) do(op harness.Op, r *rand.Rand) (harness.Op, time.Duration) {
	if op.F != harness.CAS {
		return s.siblingStore.do(op, r)
	}

	current := ""
	if siblings := s.keys[op.Key]; len(siblings) > 0 {
		current = siblings[0].Value
	}

	creates := op.Action == harness.PutIfAbsent
	applies := true
	switch {
	case current == op.Element,
		s.defect == "accepts a missing key" && current == "",
		s.defect == "accepts any value" && current != "" && !creates,
		s.defect == "creates twice" && creates:
		op.Kind = harness.OK
	case s.defect == "applies after a timeout":
		op.Kind, op.Error = harness.Info, "timeout"
	case s.defect == "unsupported":
		op.Kind, op.Error, applies = harness.Fail, "not implemented", false
	default:
		op.Kind, applies = harness.Fail, s.defect == "applies after a refusal"
	}

	if applies {
		s.siblingStore.do(op, r)
	}
	if s.defect == "loses answers" && r.IntN(10) == 0 {
		op.Kind, op.Error = harness.Info, "timeout"
	}
	return op, time.Millisecond
}

func runConditions(t *testing.T, terms harness.Terms, defect string) (harness.Workload, []harness.Op) {
	siblings := terms.Model.Base() == harness.SiblingsKept
	terms.Abilities = harness.Abilities{
		Can: []string{harness.Get, harness.Put, harness.CAS, harness.PutIfAbsent}, Contexts: siblings,
	}
	w, err := New("cas-register", terms)
	if err != nil {
		t.Fatal(err)
	}

	s := &conditionalStore{siblingStore{drops: !siblings, keys: map[string][]harness.Sibling{}}, defect}
	h, err := gentest.Simulate(w.Generator(harness.Setup{Concurrency: 10, Seed: 3}),
		gentest.Options{Seed: 3, Threads: 10, OpsMax: 500, Execute: s.do})
	if err != nil {
		t.Fatal(err)
	}
	return w, finalReads(h, s.visibleSiblings)
}

func TestConditionsAreCheckedUnderEveryModel(t *testing.T) {
	for _, model := range []harness.ConsistencyModel{
		harness.Linearizable, harness.Quorum, harness.SessionOrder, harness.EventuallyOne,
		harness.LastWriteWins, harness.QuorumLWW, harness.SiblingsKept, harness.QuorumSiblings,
	} {
		for defect, violates := range map[string]bool{
			"none": false, "loses answers": false,
			"accepts a missing key": true, "accepts any value": true,
			"applies after a timeout": true, "applies after a refusal": true,
			"creates twice": model == harness.Linearizable,
		} {
			want := harness.Valid
			if violates {
				want = harness.Invalid
			}
			w, h := runConditions(t, harness.Terms{Model: model}, defect)
			if got, summaries := checkAll(t, w, h); got != want {
				t.Errorf("%s, defect %q: got %s, want %s:\n%s", model, defect, got, want, summaries)
			}
		}
	}
}

func TestRunRequiresThatConditionsAreEvaluated(t *testing.T) {
	for defect, want := range map[string]bool{"none": true, "unsupported": false} {
		w, h := runConditions(t, harness.Terms{Model: harness.Quorum}, defect)
		if n := w.Events[len(w.Events)-1].Count(h); n > 0 != want {
			t.Errorf("defect %q: the required event occurred %d times", defect, n)
		}
	}
}

func TestAtomicStoreSatisfiesEveryChecker(t *testing.T) {
	for _, model := range []harness.ConsistencyModel{harness.Linearizable, harness.Quorum, harness.EventuallyOne} {
		w, h := runConditions(t, harness.Terms{Model: model, AtomicConditions: true}, "none")
		for _, c := range w.Checkers {
			if f := c.Check(t.Context(), h); f.Verdict != harness.Valid || f.Unsatisfied || f.Unchecked {
				t.Errorf("%s, %s: got %s: %s, want it checked and satisfied", model, c.Name(), f.Verdict, f.Summary)
			}
		}
	}
}
