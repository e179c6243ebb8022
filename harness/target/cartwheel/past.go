package cartwheel

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"cartwheel/harness"
	"cartwheel/store"
	"cartwheel/store/client"
)

var _ harness.Preparer = (*Target)(nil)

// Prepare gives a simulated cluster its past, if it has one: an earlier release, or fewer nodes.
func (t *Target) Prepare(ctx context.Context, c harness.Cluster, n harness.NodeID) error {
	switch {
	case !harness.Simulated(c.World()):
		return nil
	case t.settings.Release != "":
		return t.restoreReleased(ctx, c, n)
	case t.settings.Grown && n == c.Nodes()[0]:
		return t.writeAlone(ctx, c, n)
	case t.settings.Grown:
		return t.grow(ctx, c, n)
	}
	return nil
}

// earlyValues are what the first node of a cluster that grows stores alone, by key.
func earlyValues() map[string][]string {
	values := map[string][]string{}
	for i := range 20 {
		values[fmt.Sprint("early-", i)] = []string{fmt.Sprint("v", i)}
	}
	return values
}

func (t *Target) writeAlone(ctx context.Context, c harness.Cluster, n harness.NodeID) (err error) {
	kv, closer, err := t.ownClient(c, n)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, closer()) }()
	values := earlyValues()
	for _, key := range slices.Sorted(maps.Keys(values)) {
		_, err := kv.Put(ctx, store.Key(key), []byte(values[key][0]), nil, store.WriteOptions{})
		if err != nil {
			return err
		}
	}
	return nil
}

// grow makes a node a member. It returns nil when the change is over on it and on those before it.
func (t *Target) grow(ctx context.Context, c harness.Cluster, n harness.NodeID) error {
	if err := t.Join(ctx, c, n); err != nil {
		return err
	}
	members := c.Nodes()[:slices.Index(c.Nodes(), n)+1]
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

// checkPast wants on a node at rest what was written of its keys before the run.
func (t *Target) checkPast(ctx context.Context, c harness.Cluster, n harness.NodeID) (err error) {
	var values map[string][]string
	switch {
	case t.settings.Release != "":
		if values, err = releasedValues(t.settings.Release); err != nil {
			return err
		}
	case t.settings.Grown:
		values = earlyValues()
	}
	for _, key := range slices.Sorted(maps.Keys(values)) {
		held, err := readReplica(ctx, c, n, key)
		if err != nil {
			return err
		}
		var got []string
		for _, s := range client.Live(held.Siblings) {
			got = append(got, string(s.Value))
		}
		slices.Sort(got)
		t.expect(n, len(held.Owners) == Replicas, "key %q has the owners %v", key, held.Owners)
		t.expect(n, !held.Owner || slices.Equal(got, values[key]),
			"it has %q of key %q, and before the run it was %q", got, key, values[key])
	}
	return nil
}
