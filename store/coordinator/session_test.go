package coordinator_test

import (
	"errors"
	"testing"
	"time"

	"cartwheel/store"
	"cartwheel/store/version"
)

// The session has seen the value on owner 1, which the first R answers may not include.
func TestSessionReadCoversItsFloor(t *testing.T) {
	for _, c := range []struct {
		name      string
		options   store.ReadOptions
		prepare   func(tc *testCluster)
		values    []string
		after     time.Duration
		unmet     bool
		askedWide bool
	}{
		{
			name: "the quorum shows it", options: store.ReadOptions{R: 2},
			values: []string{"bread", "milk"}, after: 2 * time.Millisecond,
		},
		{
			name: "one more answer shows it", options: store.ReadOptions{R: 1},
			values: []string{"bread", "milk"}, after: 2 * time.Millisecond,
		},
		{
			name: "an owner that was spared has it", options: store.ReadOptions{
				R:      1,
				Repair: store.RepairSampled,
			},
			values: []string{"bread", "milk"}, after: 2 * time.Millisecond,
		},
		{
			name:    "a fallback of an owner that refuses has it, and owners were spared",
			options: store.ReadOptions{R: 2, Repair: store.RepairSampled},
			prepare: func(tc *testCluster) {
				tc.replicaAt(3).records[tc.list[1]] = tc.replicaAt(1).mergedRecords()
				tc.replicaAt(1).err = errBroken
			},
			values: []string{"bread", "milk"}, after: 9 * time.Millisecond,
		},
		{
			name: "the one that has it answers late", options: store.ReadOptions{R: 1},
			prepare: func(tc *testCluster) { tc.replicaAt(1).delay = 150 * time.Millisecond },
			values:  []string{"bread", "milk"}, after: 150 * time.Millisecond, askedWide: true,
		},
		{
			name: "a fallback has it", options: store.ReadOptions{R: 1},
			prepare: func(tc *testCluster) {
				tc.replicaAt(3).records[tc.list[1]] = tc.replicaAt(1).mergedRecords()
				tc.replicaAt(1).records = map[store.NodeID]version.Set{}
			},
			values: []string{"bread", "milk"}, after: 62500*time.Microsecond + 4*time.Millisecond,
			askedWide: true,
		},
		{
			name: "it comes while the read waits", options: store.ReadOptions{R: 1},
			prepare: func(tc *testCluster) {
				bread := tc.replicaAt(1).mergedRecords()
				tc.replicaAt(1).records = map[store.NodeID]version.Set{}
				time.AfterFunc(150*time.Millisecond, func() {
					tc.mu.Lock()
					defer tc.mu.Unlock()
					tc.replicaAt(2).records[tc.list[2]] = bread
				})
			},
			values: []string{"bread", "milk"}, after: 3*62500*time.Microsecond + 3*time.Millisecond,
			askedWide: true,
		},
		{
			name: "its actor was pruned", options: store.ReadOptions{R: 1},
			prepare: func(tc *testCluster) {
				bread := tc.replicaAt(1).mergedRecords()
				tc.replicaAt(0).pruned = bread.Vector
				tc.replicaAt(1).records = map[store.NodeID]version.Set{}
			},
			values: []string{"milk"},
		},
		{
			name: "its actor was pruned, and an older entry has returned", options: store.ReadOptions{R: 1},
			prepare: func(tc *testCluster) {
				entry := tc.replicaAt(1).mergedRecords().Vector[0]
				tc.replicaAt(0).pruned = version.Vector{entry}
				tc.replicaAt(1).records = map[store.NodeID]version.Set{}

				entry.Counter--
				milk := tc.replicaAt(0).mergedRecords()
				milk.Vector = milk.Vector.With(entry)
				tc.replicaAt(0).records[tc.list[0]] = milk
			},
			values: []string{"milk"},
		},
		{
			name: "nobody has it any more", options: store.ReadOptions{
				R:       1,
				Timeout: 400 * time.Millisecond,
			},
			prepare: func(tc *testCluster) { tc.replicaAt(1).records = map[store.NodeID]version.Set{} },
			unmet:   true, after: 400 * time.Millisecond, askedWide: true,
		},
		{
			name: "the one that has it is down", options: store.ReadOptions{R: 1},
			prepare: func(tc *testCluster) { tc.markDown(1) },
			// The default deadline is twice the replica timeout.
			unmet: true, after: 2 * time.Second, askedWide: true,
		},
		{
			name: "strict: a fallback is not asked", options: store.ReadOptions{
				R:    1,
				Mode: store.Strict, Timeout: 400 * time.Millisecond,
			},
			prepare: func(tc *testCluster) {
				tc.replicaAt(3).records[tc.list[1]] = tc.replicaAt(1).mergedRecords()
				tc.replicaAt(1).records = map[store.NodeID]version.Set{}
			},
			unmet: true, after: 400 * time.Millisecond, askedWide: true,
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			withCluster(t, 0, func(t *testing.T, tc *testCluster) {
				tc.writeToReplica(0, "milk")
				tc.replicaAt(1).events = 5 // so that an entry can be older than the floor's
				c.options.Floor = version.Token{Vector: tc.writeToReplica(1, "bread").Vector}.Encode(key)
				if c.prepare != nil {
					c.prepare(tc)
				}

				res, err := tc.read(c.options)
				if took := time.Since(tc.began); took != c.after {
					t.Errorf("answered after %v, want %v", took, c.after)
				}

				unmet, ok := errors.AsType[*store.SessionError](err)
				if ok != c.unmet ||
					errors.Is(err, store.ErrSession) != c.unmet || (err == nil) == c.unmet {
					t.Fatalf("got %v, want session error = %t", err, c.unmet)
				}

				meta := res.Meta
				if c.unmet {
					meta = unmet.Meta
				}
				if (meta.Rounds > 0) != c.askedWide {
					t.Errorf("asked again %d times: %+v; want further rounds: %t", meta.Rounds, meta, c.askedWide)
				}
				if got := values(res.Siblings); len(got) != len(c.values) || len(got) > 0 && got[0] != c.values[0] {
					t.Errorf("got %q, want %q", got, c.values)
				}

				time.Sleep(5 * time.Second)
				if n := tc.c.Stats().InFlight; n != 0 {
					t.Errorf("%d requests in flight after the end", n)
				}
			})
		})
	}
}

func TestFloorOfAnotherKeyIsRefused(t *testing.T) {
	withCluster(t, 0, func(t *testing.T, c *testCluster) {
		floor := version.Token{Vector: c.writeToReplica(1, "bread").Vector}.Encode("another")
		if _, err := c.read(store.ReadOptions{Floor: floor}); !errors.Is(err, store.ErrBadContext) {
			t.Errorf("got %v, want ErrBadContext", err)
		}
	})
}
