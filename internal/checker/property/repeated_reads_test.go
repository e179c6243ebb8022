package property_test

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/cluster/fake"
	"cartwheel/harness/runner"
	"cartwheel/harness/target"
	"cartwheel/workloads/kv"
)

const manyKeysLoadTime = 3 * time.Second

// A cachingStore has the same copies on all nodes, and counts the gets after the load.
type cachingStore struct {
	hasBadCache bool // a key in a hundred is missing once it has been read through every node
	started     time.Time

	mu        sync.Mutex
	values    map[string]string
	isBad     map[string]bool
	finalGets map[string]int
}

func (c *cachingStore) open(_ context.Context, h target.Hello) (harness.Client, error) {
	return directClient{store: c, node: h.Node}, nil
}

func (c *cachingStore) do(_ harness.NodeID, op harness.Op) (reading harness.Reading, err error) {
	time.Sleep(time.Millisecond) // virtual time
	c.mu.Lock()
	defer c.mu.Unlock()

	value, exists := c.values[op.Key]
	switch {
	case op.F == harness.Put:
		c.values[op.Key], c.isBad[op.Key] = op.Value, c.hasBadCache && len(c.values)%100 == 99
		return reading, nil
	case op.F == harness.Get && exists && time.Since(c.started) > manyKeysLoadTime+s/10:
		c.finalGets[op.Key]++
		exists = !c.isBad[op.Key] || c.finalGets[op.Key] <= replicaCount
	}

	if exists {
		reading.Siblings = []harness.Sibling{{Value: value}}
	}
	return reading, nil
}

// runManyKeys returns the result of a run, and how many keys were read only once through each node.
func runManyKeys(t *testing.T, claims harness.Replication, hasBadCache bool) (res harness.Result, readOnce int) {
	terms := harness.Terms{Promise: harness.EventuallyOne, Replication: claims}
	terms.Can = []string{harness.Get, harness.Put, harness.GetLocal}
	w, err := kv.New(kv.Unique, terms)
	if err != nil {
		t.Fatal(err)
	}

	synctest.Test(t, func(t *testing.T) {
		store := &cachingStore{
			hasBadCache: hasBadCache, started: time.Now(),
			values: map[string]string{}, isBad: map[string]bool{}, finalGets: map[string]int{},
		}
		described := target.Store{Name: "fake", Protocol: target.Clients(terms.Abilities, store.open)}

		res, err = runner.Run(t.Context(), runner.Options{
			Seed: 1, Workload: w, Rate: 1000, Concurrency: 6, Time: manyKeysLoadTime, ConvergeLimit: 10 * s,
			Cluster: fake.New(replicaCount), Target: described.Target(target.Run{Workload: w.Name, Terms: w.Terms}),
		})
		if err != nil {
			t.Fatal(err)
		}

		for _, gets := range store.finalGets {
			if gets < 2*replicaCount {
				readOnce++
			}
		}
	})
	return res, readOnce
}

func TestFinalReadsAreSampledOnlyWhileCopiesAndReadsAgree(t *testing.T) {
	converging := harness.Replication{N: replicaCount, Converges: true}
	for _, c := range []struct {
		name        string
		claims      harness.Replication
		hasBadCache bool
		want        harness.Verdict
		wantSample  bool
	}{
		{"copies agree", converging, false, harness.Valid, true},
		{"copies need not agree", harness.Replication{N: replicaCount}, false, harness.Valid, false},
		{"a read of the sample disagrees", converging, true, harness.Invalid, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			res, readOnce := runManyKeys(t, c.claims, c.hasBadCache)
			if res.Verdict != c.want || (readOnce > 0) != c.wantSample {
				t.Errorf("got %s with %d keys whose reads were not repeated, want %s, and such keys: %t; %q",
					res.Verdict, readOnce, c.want, c.wantSample, res.Reasons)
			}
		})
	}
}
