package storage

import (
	"bytes"
	"context"
	"fmt"

	"cartwheel/store/ring/transition"
)

// History returns the bytes that KeepHistory stored last, or nil. Do not change them.
func (r *Replica) History(ctx context.Context) ([]byte, error) {
	if err := r.gate.enter(ctx); err != nil {
		return nil, err
	}
	defer r.gate.leave()

	b, _, err := r.data.Get(historyKey)
	if err != nil {
		return nil, fmt.Errorf("read the history of layouts: %w", err)
	}
	return b, nil
}

// KeepHistory replaces the stored history of layouts by b. The change is on disk when it returns;
// after an error it may be. Do not change b afterwards, and do not call KeepHistory concurrently.
func (r *Replica) KeepHistory(ctx context.Context, b []byte) error {
	if err := r.gate.enter(ctx); err != nil {
		return err
	}
	defer r.gate.leave()

	var batch Batch
	batch.Set(historyKey, b)
	err := r.write(r.data, &batch)
	if err == nil {
		err = replaceFile(r.opts.FS, r.opts.Dir, historyFile, b)
	}
	if err != nil {
		return fmt.Errorf("keep the history of layouts: %w", err)
	}
	return nil
}

// reconcileHistory makes the two copies of the history equal at the start. The engine's copy wins,
// because it shows which sweeps its records have taken part in. If the engine has none, it takes
// the file's, unless that is damaged.
func (r *Replica) reconcileHistory() error {
	stored, found, err := r.data.Get(historyKey)
	if err != nil {
		return fmt.Errorf("read the history of layouts: %w", err)
	}

	kept, err := readSmallFile(r.opts.FS, r.opts.Dir, historyFile)
	switch {
	case err != nil || bytes.Equal(stored, kept):
		return err
	case found:
		return replaceFile(r.opts.FS, r.opts.Dir, historyFile, stored)
	}

	if _, err := transition.Decode(kept); err != nil {
		r.log.Warn("could not read the copy of the history of layouts", "err", err)
		return nil
	}
	return r.KeepHistory(context.Background(), kept)
}
