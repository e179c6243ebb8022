package storage

import (
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"cartwheel/store/ring"
)

// Recovered notes that everything that the other owners of a partition have was merged here. alone
// says that no other node had the partition's records. After the last partition, Recovered deletes
// what this recovery has set aside, unless alone was set for any partition. That decision is on
// disk: neither a restart nor a later recovery deletes what may be the only copy.
func (r *Replica) Recovered(ctx context.Context, p ring.Partition, alone bool) error {
	if !r.gate.enter() {
		return closedError()
	}
	defer r.gate.leave()
	if !r.damage.has(p) {
		return nil
	}
	end, last := r.damage.recover(p, alone)
	// Delete first. After a crash the last partition is still lost, and this is done again.
	var discarded error
	for _, name := range end.discard {
		discarded = errors.Join(discarded, r.opts.FS.RemoveAll(path.Join(r.opts.Dir, name)))
	}
	if err := r.damage.save(ctx); err != nil {
		r.damage.lose(p)
		return fmt.Errorf("partition %d is recovered: %w", p, err)
	}
	if !last {
		return nil
	}
	names, err := r.opts.FS.List(r.opts.Dir)
	names = slices.DeleteFunc(names, func(n string) bool { return !strings.Contains(n, asideMark) })
	slices.Sort(names)
	switch {
	case end.alone:
		r.log.Error("no other node has the records that were damaged: whatever was set aside stays",
			"kept", names)
	case len(names) > 0:
		r.log.Warn("restored what other owners have, and kept databases that may be the only copy",
			"kept", names)
	default:
		r.log.Info("all partitions that other owners had to restore are whole again")
	}
	return errors.Join(discarded, err)
}

// A recoveryEnd is the outcome of a recovery.
type recoveryEnd struct {
	alone   bool
	discard []string // directories that are no longer needed
}

// recover notes that a partition is no longer lost. If it was the last one, the recovery ends.
func (d *damageNotes) recover(p ring.Partition, alone bool) (end recoveryEnd, last bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.alone = d.alone || alone; d.alone {
		d.aside = nil
	}
	if d.lost[p] {
		d.lost[p] = false
		d.count.Add(-1)
	}
	if d.count.Load() > 0 {
		return recoveryEnd{}, false
	}
	end = recoveryEnd{alone: d.alone, discard: d.aside}
	d.alone, d.aside = false, nil
	return end, true
}

// putAside notes a directory that the next complete recovery may delete.
func (d *damageNotes) putAside(name string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.aside = append(d.aside, name)
}
