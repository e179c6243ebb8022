package client

import (
	"context"

	"cartwheel/store"
	"cartwheel/store/storepb"
)

// Salvage makes the node merge all readable records of one of its Status.DamagedDirs into its
// data. It returns how many stored copies the node read, and how many of them changed a record.
func (a *Admin) Salvage(ctx context.Context, dir string) (read, changed int, err error) {
	return a.restore(ctx, "salvage", &storepb.RestoreRequest{DamagedDir: dir})
}

// AcceptLoss makes the node end the quarantine of a key without waiting for the other owners.
// Writes that only the damaged record had are lost. It reports whether the key was quarantined.
func (a *Admin) AcceptLoss(ctx context.Context, key store.Key) (bool, error) {
	_, changed, err := a.restore(ctx, "accept loss", &storepb.RestoreRequest{LostKey: []byte(key)})
	return changed > 0, err
}

// KeepFencedData makes a node with Status.Fenced or Status.Unconfirmed serve its data. Values that
// were deleted may return. It fails with store.ErrInvalid if no data is fenced.
func (a *Admin) KeepFencedData(ctx context.Context) error {
	_, _, err := a.restore(ctx, "keep fenced data", &storepb.RestoreRequest{KeepFenced: new(true)})
	return err
}

// DiscardFencedData makes such a node restart without its data. Writes that only it had are lost.
// It fails with store.ErrInvalid if no data is fenced.
func (a *Admin) DiscardFencedData(ctx context.Context) error {
	_, _, err := a.restore(ctx, "discard fenced data", &storepb.RestoreRequest{KeepFenced: new(false)})
	return err
}
