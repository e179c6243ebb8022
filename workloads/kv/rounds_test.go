package kv

import (
	"math/rand/v2"
	"slices"
	"testing"

	"cartwheel/harness"
)

var testRounds = []harness.Round{{Share: 4}, {Share: 8}, {Share: 3, MostlyReads: true}}

// sendRounds returns the requests of each key to a store with one copy, which answers at once. It has
// one client for each of five nodes, of which the first is down in the second round.
func sendRounds(t *testing.T, terms harness.Terms, deletesEndAs harness.Kind) map[string][]harness.Op {
	t.Helper()
	g := RoundsGenerator(terms)(harness.Setup{Nodes: make([]harness.NodeID, 5), Rounds: testRounds, Seed: 1})
	requests, values := map[string][]harness.Op{}, map[string][]harness.Sibling{}

	all := []int{0, 1, 2, 3, 4}
	for round, threads := range [][]int{all, all[1:], all} {
		c := harness.GenContext{All: all, Free: threads, Only: threads, Round: round, Rand: rand.New(rand.NewPCG(1, 1))}
		for d, next := g.Next(c); d.State != harness.Done; d, next = g.Next(c) {
			op := d.Op
			if d.State != harness.Ready || !slices.Contains(threads, op.Process) {
				t.Fatalf("round %d: got %+v, want a request through a node that runs", round, d)
			}

			op.Kind = harness.Invoke
			g, op.Kind = next.Update(c, op), harness.OK
			switch op.F {
			case harness.Get:
				op.Siblings, op.Token = values[op.Key], []byte("context")
			case harness.Put:
				values[op.Key] = []harness.Sibling{{Value: op.Value}}
			case harness.Delete:
				values[op.Key], op.Kind = nil, deletesEndAs
			}
			g, requests[op.Key] = g.Update(c, op), append(requests[op.Key], op)
		}
	}
	return requests
}

func termsWithDeletes(model harness.ConsistencyModel, areBlind bool) harness.Terms {
	abilities := harness.Abilities{Can: []string{harness.Delete}, BlindDeletes: areBlind}
	return harness.Terms{Model: model, Abilities: abilities}
}

func TestRoundsGiveEveryKeyAFewRequestsOfAllKinds(t *testing.T) {
	requests, seen := sendRounds(t, termsWithDeletes(harness.SiblingsKept, false), harness.OK), map[string]int{}
	for key, ops := range requests {
		deletes := 0
		for i, op := range ops {
			switch {
			case op.F == harness.Delete:
				deletes++
				seen["delete"]++
			case op.F == harness.Put && deletes > 0:
				seen["put after a delete"]++
			case op.F == harness.Put && op.Context != nil:
				seen["put with a context"]++
			case op.F == harness.Put && i > 0 && op.Process != ops[i-1].Process:
				seen["blind put through another node"]++
			}
		}

		if len(ops) < visitsPerKeyMin || len(ops) > 2*visitsPerKeyMax || deletes > 1 {
			t.Errorf("%s has %d requests with %d deletes, want a few with at most one", key, len(ops), deletes)
		}
	}

	if len(requests) != episodeKeys || len(seen) != 4 {
		t.Errorf("got %d keys with %v, want %d keys with four kinds of write", len(requests), seen, episodeKeys)
	}
}

func TestRoundsHaveNoDeletesUnlessTheTermsListThem(t *testing.T) {
	for key, ops := range sendRounds(t, harness.Terms{Model: harness.Quorum}, harness.OK) {
		if slices.ContainsFunc(ops, func(op harness.Op) bool { return op.F == harness.Delete }) {
			t.Fatalf("%s was deleted", key)
		}
	}
}

func TestUnknownBlindDeleteIsTheSecondAndLastWriteOfItsKey(t *testing.T) {
	deleted := 0
	for key, ops := range sendRounds(t, termsWithDeletes(harness.SiblingsKept, true), harness.Info) {
		writes := slices.DeleteFunc(ops, func(op harness.Op) bool { return op.F == harness.Get })
		if i := slices.IndexFunc(writes, func(op harness.Op) bool { return op.F == harness.Delete }); i >= 0 {
			if deleted++; i != 1 || len(writes) != 2 {
				t.Errorf("the delete is write %d of the %d of %s, want the second of two", i+1, len(writes), key)
			}
		}
	}

	if deleted == 0 {
		t.Error("no key was deleted")
	}
}
