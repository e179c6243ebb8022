package reference

import (
	"context"
	"errors"
	"fmt"

	"cartwheel/harness"
	"cartwheel/harness/history/diskrecord"
	"cartwheel/harness/optional"
	"cartwheel/store"
	"cartwheel/store/client"
)

var _ optional.DiskReporter = (*Target)(nil)

// ReportDisks returns a simulated cluster's record of its disks, and adds the sizes of contexts. It
// leaves out all sizes if the nodes do not prune version vectors.
func (t *Target) ReportDisks(ctx context.Context, c harness.Cluster) ([]byte, error) {
	var encoded []byte
	if recorder, ok := c.(optional.DiskRecorder); ok {
		encoded = recorder.DiskRecord()
	}
	if encoded == nil {
		return nil, nil
	}

	record, err := diskrecord.Decode(encoded)
	switch {
	case err != nil:
		return nil, err
	case t.tombstoneGCInterval == 0:
		record.Sizes = nil
	default:
		record.Sizes, err = t.withContextSizes(ctx, c, record.Sizes)
	}
	return record.Encode(), err
}

// withContextSizes completes the sizes of the keys, up to the first error.
func (t *Target) withContextSizes(
	ctx context.Context, c harness.Cluster, stored []diskrecord.Size,
) (sizes []diskrecord.Size, err error) {
	kv, closer, err := t.openHarnessClient(c, t.memberMachines(c)[0])
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, closer()) }()

	for _, size := range stored {
		if err := measureContexts(ctx, kv, &size); err != nil {
			return sizes, fmt.Errorf("measure the contexts of key %q: %w", size.Key, err)
		}
		sizes = append(sizes, size)
	}
	return sizes, nil
}

// measureContexts reads a key, and reads it again with the first context as its floor.
func measureContexts(ctx context.Context, kv *client.Client, size *diskrecord.Size) error {
	plain, err := kv.Get(ctx, store.Key(size.Key), store.ReadOptions{})
	if err != nil || len(client.Live(plain.Siblings)) == 0 { // a tombstone may be collected at any time
		return err
	}

	session, err := kv.Get(ctx, store.Key(size.Key), store.ReadOptions{Floor: plain.Context})
	size.Siblings = len(plain.Siblings)
	size.Context, size.Session = plain.Meta.VectorEntries, session.Meta.VectorEntries
	return err
}
