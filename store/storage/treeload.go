package storage

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"

	"cartwheel/store"
	"cartwheel/store/merkle"
	"cartwheel/store/ring"
)

// loadTrees loads the hash trees into memory: those that a clean shutdown has stored, otherwise
// from the leaves. If the disk has no leaves of the current format, it creates them from the
// records.
func (r *Replica) loadTrees(clean bool) error {
	format, ok, err := r.data.Get(leafFormatKey)
	if err != nil {
		return fmt.Errorf("load hash trees: %w", err)
	}
	if !ok || !bytes.Equal(format, leafFormatMarker) {
		r.log.Info("building hash trees and the list index from records")
		if err := r.rebuildLeavesAndListIndex(); err != nil {
			return fmt.Errorf("build hash trees: %w", err)
		}
	}

	kept, err := r.readAndDeleteStoredTrees()
	if err != nil {
		return fmt.Errorf("load hash trees: %w", err)
	}
	if clean && kept != nil {
		r.forest.trees, r.forest.leafWriteCounts = kept, map[ring.Partition]uint64{}
		return nil
	}

	err = r.buildTreesFromLeaves()
	if errors.Is(err, store.ErrCorrupt) {
		r.drift.Add(1)
		r.log.Error("could not read the leaves, building hash trees from records", "err", err)
		r.forest.trees, r.forest.leafWriteCounts = nil, nil
		err = errors.Join(r.rebuildLeavesAndListIndex(), r.buildTreesFromLeaves())
	}
	if err != nil {
		return fmt.Errorf("load hash trees: %w", err)
	}
	return nil
}

// readAndDeleteStoredTrees reads the trees that the last shutdown has stored, and deletes them,
// because the next write outdates them. It returns nil if any of them is damaged.
func (r *Replica) readAndDeleteStoredTrees() (map[ring.Partition]*merkle.Tree, error) {
	trees := map[ring.Partition]*merkle.Tree{}
	var b Batch
	err := r.data.Scan(treePrefix, prefixEnd(treePrefix), func(at, value []byte) bool {
		b.Delete(append([]byte(nil), at...))
		t, err := merkle.Decode(value)
		if err != nil || len(at) != len(treePrefix)+partSizeBytes {
			r.log.Warn("could not read a stored hash tree, building it from leaves",
				"at", fmt.Sprintf("%q", at), "err", err)
			trees = nil
		} else if trees != nil {
			trees[ring.Partition(binary.BigEndian.Uint16(at[len(treePrefix):]))] = t
		}
		return true
	})
	if err != nil || b.Len() == 0 {
		return nil, err
	}
	return trees, r.write(r.data, &b)
}

// addTreesToBatch adds the trees to the last batch of a clean shutdown.
func (r *Replica) addTreesToBatch(b *Batch) {
	for _, p := range r.forest.partitions() {
		r.forest.withTree(p, func(t *merkle.Tree, _ uint64) {
			b.Set(binary.BigEndian.AppendUint16(append([]byte(nil), treePrefix...), uint16(p)), t.Encode())
		})
	}
}

// buildTreesFromLeaves builds the trees from the leaves.
func (r *Replica) buildTreesFromLeaves() error {
	return r.eachLeaf(leafPrefix, func(p ring.Partition, key store.Key, sum merkle.Sum) {
		r.forest.replaceLeaf(p, key, merkle.Sum{}, sum)
	})
}

// rebuildLeavesAndListIndex replaces the leaves of all records, and the list index. It writes the
// mark that they exist last, so after a crash it starts again.
func (r *Replica) rebuildLeavesAndListIndex() error {
	for _, prefix := range [][]byte{leafPrefix, listIndexPrefix} {
		if err := r.eachKeyPage(prefix, func(page [][]byte) error {
			var b Batch
			b.Delete(leafFormatKey)
			for _, at := range page {
				b.Delete(at)
			}
			return r.write(r.data, &b)
		}); err != nil {
			return err
		}
	}

	if err := r.eachKeyPage(dataPrefix, func(page [][]byte) error {
		var b Batch
		for _, at := range page {
			p, key, err := parseDataKey(at)
			if err != nil {
				return err
			}
			rec, sum, _, err := r.readRecordWithLeaf(p, key)
			if err != nil {
				return err
			}
			b.Set(leafKey(p, key), encodeLeaf(leafKey(p, key), sum))
			b.setListEntry(p, key, rec)
		}
		return r.write(r.data, &b)
	}); err != nil {
		return err
	}

	var b Batch
	b.Set(leafFormatKey, leafFormatMarker)
	return r.write(r.data, &b)
}

// eachKeyPage calls fn for all database keys with the prefix, one page at a time. fn may use the
// database and keep the slices.
func (r *Replica) eachKeyPage(prefix []byte, fn func(page [][]byte) error) error {
	for lo := prefix; lo != nil; {
		var page [][]byte
		if err := r.data.Scan(lo, prefixEnd(prefix), func(at, _ []byte) bool {
			page = append(page, append([]byte(nil), at...))
			return len(page) < r.pageKeys
		}); err != nil {
			return err
		}
		if len(page) == 0 {
			return nil
		}
		if lo = nil; len(page) == r.pageKeys {
			lo = keySuccessor(page[r.pageKeys-1])
		}
		if err := fn(page); err != nil {
			return err
		}
	}
	return nil
}
