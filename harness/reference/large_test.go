package reference

import (
	"context"
	"errors"

	"cartwheel/harness"
	"cartwheel/store"
)

// largeSiblings is how many values of the maximum size exceed gRPC's default message limit of 4
// MiB.
const largeSiblings = 4

// checkLarge writes and reads a key that needs messages above that limit, between nodes and to the
// client. The result does not depend on a seed, so this package's tests run it and randomized
// searches do not.
func (t *Target) checkLarge(ctx context.Context, c harness.Cluster, n harness.NodeID) (err error) {
	const key = "large"
	owners, err := t.Replicas(ctx, c, key)
	if err != nil {
		return err
	}

	kv, closer, err := t.openHarnessClient(c, owners[0])
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, closer()) }()

	value := make([]byte, store.ValueSizeBytesMax)
	for i := range largeSiblings {
		_, err := kv.Put(ctx, key, value, nil, store.WriteOptions{N: 2, W: 2, Mode: store.Strict})
		t.expectContract(n, err == nil, "it does not take sibling %d of the largest size: %v", i+1, err)
	}

	got, err := kv.Get(ctx, key, store.ReadOptions{N: 2, R: 2, Mode: store.Strict})
	t.expectContract(n, len(got.Siblings) == largeSiblings, "it shows %d of %d large siblings: %v",
		len(got.Siblings), largeSiblings, err)
	return nil
}
