package storage

import (
	"context"
	"fmt"
)

// setHintAside removes a damaged hint from the hints that wait for delivery. It cannot be
// repaired, because no other node has the same hint. If it stayed, it would block all requests for
// its key here and keep the cluster from settling. Anti-entropy brings the write to the owner from
// other copies. The damaged bytes are kept for inspection. If the hint can be read after all, or
// is gone, nothing changes.
func (r *Replica) setHintAside(ctx context.Context, h Hint) error {
	unlock, err := r.lockKey(ctx, h.Partition, h.Key, h.Target)
	if err != nil {
		return fmt.Errorf("set aside a damaged hint: %w", err)
	}
	defer unlock()

	at := hintKey(h.Partition, h.Key, h.Target)
	var stored []byte
	for range recordReadAttempts {
		b, ok, err := r.hints.Get(at)
		if err != nil {
			return fmt.Errorf("set aside a damaged hint: %w", err)
		}
		if _, err := decodeRecord(at, b); err == nil || !ok {
			return nil
		}
		stored = b
	}

	var b Batch
	b.Delete(at)
	b.Delete(hintIndexKey(h.Partition, h.Key, h.Target))
	b.Set(damagedHintKey(at), stored)
	if err := r.write(r.hints, &b); err != nil {
		return fmt.Errorf("set aside a damaged hint: %w", err)
	}

	r.ledger.add(h.Target, -1, -len(at)-len(stored))
	r.log.Error("set aside a damaged hint, its owner gets the write from other copies",
		"key", string(h.Key), "target", h.Target)
	return nil
}
