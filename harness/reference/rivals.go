package reference

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"

	"cartwheel/harness"
	"cartwheel/store"
	"cartwheel/store/client"
)

var _ harness.ConflictingChanger = (*Target)(nil)

// CommitConflictingCapacities commits two different capacities for one member concurrently, on two
// nodes. The same one of the two layout versions must win everywhere.
func (t *Target) CommitConflictingCapacities(ctx context.Context, c harness.Cluster, n harness.NodeID) error {
	at, known, err := t.nodeWithNewestLayout(ctx, c)
	if err != nil {
		return err
	}

	id, _ := memberOnMachine(known, n)
	nodes := c.Nodes()
	nodes = []harness.NodeID{at, nodes[(slices.Index(nodes, at)+1)%len(nodes)]}
	var numbers [2]uint64
	for i, at := range nodes {
		wish := client.Wish{Kind: client.WishSet, Node: id, Capacity: 2 + i}
		if numbers[i], err = t.stagePlan(ctx, c, at, []client.Wish{wish}); err != nil {
			return err
		}
	}

	var errs [2]error
	var wg sync.WaitGroup
	for i, at := range nodes {
		wg.Go(func() { errs[i] = t.commitPlan(ctx, c, at, numbers[i]) })
	}

	wg.Wait()
	if slices.Contains(errs[:], nil) {
		return nil
	}
	return fmt.Errorf("neither operator could commit: %w", errors.Join(errs[:]...))
}

// Abort aborts the pending membership change, unless it has progressed too far.
func (t *Target) Abort(ctx context.Context, c harness.Cluster) error {
	at, known, err := t.nodeWithNewestLayout(ctx, c)
	if err != nil {
		return err
	}
	_, err = callAdmin(ctx, c, at, func(ctx context.Context, a *client.Admin) (uint64, error) {
		return a.Abort(ctx, newestLayoutNumber(known)+1)
	})
	if errors.Is(err, store.ErrInvalid) {
		return nil
	}
	return err
}
