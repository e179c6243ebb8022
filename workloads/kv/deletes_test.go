package kv

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/generator/gentest"
)

var deleting = harness.Abilities{Can: []string{harness.Get, harness.Put, harness.Delete}}

func TestClientThatCannotDeleteIsRefused(t *testing.T) {
	_, err := New("delete", harness.Terms{Model: harness.EventuallyOne, Abilities: everything})
	if err == nil || !strings.Contains(err.Error(), "delete needs clients that do delete") {
		t.Errorf("got %v, want an error that the clients cannot delete", err)
	}
}

func TestDeletedKeysStayIdlePastTombstoneLifetime(t *testing.T) {
	const lifetime = 40 * time.Second
	w, err := New("delete", harness.Terms{
		Model: harness.EventuallyOne, Abilities: deleting, TimeLimits: harness.TimeLimits{Tombstones: lifetime},
	})
	if err != nil {
		t.Fatal(err)
	}

	h, err := gentest.Simulate(w.Generator(harness.Setup{Time: 2 * w.KeyIdleTime}),
		gentest.Options{Time: 2 * w.KeyIdleTime, Execute: gentest.Siblings(false)})
	if err != nil {
		t.Fatal(err)
	}

	last, written, rested := make(map[string]time.Duration), make(map[string]string), 0
	for _, op := range h {
		if written[op.Key] == harness.Delete && op.Time-last[op.Key] > lifetime {
			rested++
		}
		if last[op.Key] = op.Time; op.IsWrite() {
			written[op.Key] = op.F
		}
	}

	deleted := 0
	for _, f := range written {
		if f == harness.Delete {
			deleted++
		}
	}
	if keys := len(written); rested < keys/20 || deleted < keys/3 || deleted > 2*keys/3 {
		t.Errorf("of %d keys %d rested untouched, and %d ended deleted", keys, rested, deleted)
	}
}

// An unreliableStore is correct, but some requests fail, and a write that times out takes effect
// at once, later or never.
type unreliableStore struct {
	siblingStore // with drops set it is a register
	delayed      []harness.Op
	marks        bool // reads show tombstones, without write IDs
}

func (s *unreliableStore) do(op harness.Op, r *rand.Rand) (harness.Op, time.Duration) {
	if len(s.delayed) > 0 && r.IntN(30) == 0 {
		s.siblingStore.do(s.delayed[0], r)
		s.delayed = s.delayed[1:]
	}

	switch fate := r.IntN(20); {
	case fate > 3:
		op, took := s.siblingStore.do(op, r)
		op.Siblings, op.Token = s.visibleSiblings(op.Key)
		if op.IsWrite() {
			op.Siblings, op.Token, op.Write = nil, nil, ""
		}
		return op, took
	case fate == 0 || op.F == harness.Get:
		op.Kind, op.Error = harness.Fail, "refused"
		return op, time.Millisecond
	case fate == 1:
		s.siblingStore.do(op, r)
	case fate == 2:
		s.delayed = append(s.delayed, op)
	}

	op.Kind, op.Error = harness.Info, "timeout"
	return op, 100 * time.Millisecond
}

func (s *unreliableStore) visibleSiblings(key string) ([]harness.Sibling, []byte) {
	siblings, token := s.siblingStore.visibleSiblings(key)
	if s.drops {
		token = nil
	}
	for i := range siblings {
		siblings[i].Write = ""
	}
	hidden := func(v harness.Sibling) bool { return v.Tombstone && !s.marks }
	return slices.DeleteFunc(siblings, hidden), token
}

func TestCorrectStoreWithLateDeletesSatisfiesEveryModel(t *testing.T) {
	for _, model := range []harness.ConsistencyModel{
		harness.Linearizable, harness.SessionOrder, harness.SiblingsKept, harness.EventuallyOne,
		harness.LastWriteWins,
	} {
		able := deleting
		able.Contexts = model == harness.SiblingsKept
		w, err := New("delete", harness.Terms{Model: model, Abilities: able})
		if err != nil {
			t.Fatal(err)
		}

		for seed := range uint64(6) {
			s := &unreliableStore{
				drops: !able.Contexts, keys: map[string][]harness.Sibling{},
			}
			s.marks = seed%2 == 1
			h, err := gentest.Simulate(w.Generator(harness.Setup{Seed: seed}),
				gentest.Options{Seed: seed, Threads: 4, OpsMax: 1500, Execute: s.do})
			if err != nil {
				t.Fatal(err)
			}
			for i := range h {
				h[i].Node = harness.NodeID(fmt.Sprint("n", 1+h[i].Process%4))
			}
			if got, told := checkAll(t, w, finalReads(h, s.visibleSiblings)); got != harness.Valid {
				t.Errorf("%s, seed %d: got %s; want valid:\n%s", model, seed, got, told)
			}
		}
	}
}
