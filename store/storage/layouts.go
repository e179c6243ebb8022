package storage

import (
	"context"
	"errors"
	"fmt"

	"cartwheel/store"
)

// History returns the bytes that KeepHistory stored last, or nil. Do not change them.
func (r *Replica) History(ctx context.Context) ([]byte, error) {
	if !r.gate.enter() {
		return nil, fmt.Errorf("storage: %w", store.ErrClosed)
	}
	defer r.gate.leave()
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	b, _, err := r.data.Get(historyKey)
	if err != nil {
		return nil, fmt.Errorf("read the history of layouts: %w", err)
	}
	return b, nil
}

// KeepHistory replaces the stored history of layouts by b. The change is on disk when it returns;
// after an error it may be. Do not change b afterwards, and do not call KeepHistory concurrently.
func (r *Replica) KeepHistory(ctx context.Context, b []byte) error {
	if !r.gate.enter() {
		return fmt.Errorf("storage: %w", store.ErrClosed)
	}
	defer r.gate.leave()

	if err := ctx.Err(); err != nil {
		return err
	}
	var batch Batch
	batch.Set(historyKey, b)

	// The file is for a node that can no longer read the engine's copy.
	if err := errors.Join(r.write(r.data, &batch), replaceFile(r.opts.FS, r.opts.Dir, historyFile, b)); err != nil {
		return fmt.Errorf("keep the history of layouts: %w", err)
	}
	return nil
}
