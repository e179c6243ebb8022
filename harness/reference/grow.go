package reference

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"cartwheel/harness"
	"cartwheel/store"
	"cartwheel/store/client"
)

// A cluster may start as one node with one copy of each key, and grow to five. The workloads'
// quorums cannot be met before then, so this phase has its own load. During each join, one client
// reads and overwrites a few keys through each member in turn.

const (
	earlyKeyCount = 20
	// The keys from this index on are written only while the cluster has one node, so only
	// transfers can copy them.
	firstTransferOnlyKey = 10
	updatesPerJoinCheck  = 5 // updates between two checks of whether a join is complete
)

// keysWrittenDuringGrowth tracks the writes made while the cluster grows.
type keysWrittenDuringGrowth struct {
	last    [earlyKeyCount]string // acknowledged value; empty: none, or unknown after an error
	updates int
}

func growthKey(i int) string { return fmt.Sprint("early-", i) }

// values returns the known values by key.
func (e *keysWrittenDuringGrowth) values() map[string][]string {
	values := map[string][]string{}
	for i, v := range e.last {
		if v != "" {
			values[growthKey(i)] = []string{v}
		}
	}
	return values
}

// checkAndOverwriteKey reads a key through a node, checks that it has the last acknowledged value,
// and overwrites it.
func (t *Target) checkAndOverwriteKey(ctx context.Context, c harness.Cluster, n harness.NodeID, i int) (err error) {
	conn, closer, err := dial(c, harnessClientNumber, n)
	if err != nil {
		return err
	}
	e, key := &t.growthKeys, store.Key(growthKey(i))
	e.updates++

	// Each client needs its own random source. Otherwise their write ids would be equal, and the
	// store would treat the writes as retries.
	kv := client.New(conn, client.Options{Rand: t.writeIDSource(harnessClientNumber - e.updates)})
	defer func() { err = errors.Join(err, kv.Close(), closer()) }()

	read, err := kv.Get(ctx, key, store.ReadOptions{})
	if err != nil {
		return err
	}

	var got []string
	for _, s := range client.Live(read.Siblings) {
		got = append(got, string(s.Value))
	}

	t.expectContract(n, e.last[i] == "" || slices.Equal(got, []string{e.last[i]}),
		"while the cluster grew it showed %q of key %q, and %q was acknowledged", got, key, e.last[i])
	value := fmt.Sprint("v", e.updates)
	known := e.last[i] != "" || e.updates <= earlyKeyCount // a failed put may still appear
	e.last[i] = ""
	_, err = kv.Put(ctx, key, []byte(value), read.Context, store.WriteOptions{})
	if err == nil && known {
		e.last[i] = value
	}
	return err
}

func (t *Target) writeGrowthKeys(ctx context.Context, c harness.Cluster, n harness.NodeID) error {
	for t.growthKeys.updates < earlyKeyCount {
		if err := t.checkAndOverwriteKey(ctx, c, n, t.growthKeys.updates); err != nil {
			return err
		}
	}
	return nil
}

// joinUnderLoad joins a node to the cluster under load. It returns nil once the change is complete
// on that node and on all earlier members.
func (t *Target) joinUnderLoad(ctx context.Context, c harness.Cluster, n harness.NodeID) error {
	if err := t.Join(ctx, c, n); err != nil {
		return err
	}

	members := c.Nodes()[:slices.Index(c.Nodes(), n)+1]
	for range updatesPerJoinCheck {
		at := t.growthKeys.updates
		// Keys and nodes rotate with different periods, so that each key is updated through each
		// node.
		via, key := members[at%(len(members)-1)], (at+at/firstTransferOnlyKey)%firstTransferOnlyKey
		if err := t.checkAndOverwriteKey(ctx, c, via, key); err != nil {
			return err
		}
	}

	for _, m := range members {
		v, err := t.View(ctx, c, m)
		if err != nil {
			return err
		}
		if !v.Settled || !slices.Equal(v.Members, members) {
			return fmt.Errorf("%s has not finished the join of %s", m, n)
		}
	}
	return nil
}
