package node

import (
	"context"
	"fmt"
	"slices"

	"cartwheel/store"
	"cartwheel/store/ring"
)

// statusQuarantinedKeysMax limits the number of quarantined keys in a status.
const statusQuarantinedKeysMax = 100

// quarantinedKeys returns the first keys whose records are in quarantine.
func (n *Node) quarantinedKeys() (keys []store.Key) {
	for _, u := range n.disk.Unreadable() {
		if u.Key != "" {
			keys = append(keys, u.Key)
		}
	}
	slices.Sort(keys)
	return keys[:min(len(keys), statusQuarantinedKeysMax)]
}

// Salvage merges the readable records of a damaged directory into the node's records. Transfers
// then hand over those of partitions that the node does not own.
func (i nodeInspector) Salvage(ctx context.Context, dir string) (read, changed int, err error) {
	return i.n.disk.Salvage(ctx, dir)
}

// AcceptLoss ends the quarantine of a key. It returns 1 if the key was quarantined, or else 0.
func (i nodeInspector) AcceptLoss(ctx context.Context, key store.Key) (released int, err error) {
	h := i.n.placement.Now()
	if !h.Joined() {
		return 0, fmt.Errorf("%s has not joined a cluster: %w", i.n.config.ID, store.ErrNotMember)
	}
	was, err := i.n.disk.ReleaseKey(ctx, h.Newest().Layout.Partition(key), key)
	if !was {
		return 0, err
	}
	return 1, nil
}

// describeDamage describes the node's damage, and counts its lost partitions.
func (n *Node) describeDamage() (text string, lost int) {
	partitions := ring.PartitionsMax
	if h := n.placement.Now(); h.Joined() {
		partitions = h.Newest().Layout.Partitions()
	}
	return n.disk.DamageAmong(partitions)
}
