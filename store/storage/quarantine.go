package storage

import (
	"context"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"slices"
	"sync"

	"cartwheel/store"
	"cartwheel/store/merkle"
	"cartwheel/store/ring"
	"cartwheel/store/version"
)

// A quarantine is the set of damaged records that were not restored yet.
//
// The node does not know what such a record contained, so reads fail with store.ErrCorrupt. Writes
// start a new record in its place. The record is restored when the states of all other owners were
// merged into it: it then has every write that reached a quorum with this node. Until then its
// leaf in the hash tree differs from that of every other node, so that anti-entropy finds the key.
//
// If nothing was written since, and the old bytes can be read after all, the record was never
// damaged on disk. It leaves the quarantine at once.
type quarantine struct {
	mu   sync.Mutex            // guards keys; never held during a wait
	keys map[partitionKey]bool // value: whether a new record was started
}

func (q *quarantine) has(p ring.Partition, key store.Key) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	_, in := q.keys[partitionKey{p, key}]
	return in
}

// hasUnmodified reports whether a record is in quarantine and was not written to since.
func (q *quarantine) hasUnmodified(p ring.Partition, key store.Key) bool {
	q.mu.Lock()
	defer q.mu.Unlock()
	overwritten, in := q.keys[partitionKey{p, key}]
	return in && !overwritten
}

func (q *quarantine) add(p ring.Partition, key store.Key, overwritten bool) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.keys == nil {
		q.keys = map[partitionKey]bool{}
	}
	q.keys[partitionKey{p, key}] = overwritten
}

func (q *quarantine) remove(p ring.Partition, key store.Key) {
	q.mu.Lock()
	defer q.mu.Unlock()
	delete(q.keys, partitionKey{p, key})
}

func (q *quarantine) size() int {
	q.mu.Lock()
	defer q.mu.Unlock()
	return len(q.keys)
}

// An Unreadable is a record in quarantine or, without a key, a lost partition.
type Unreadable struct {
	Partition ring.Partition
	Key       store.Key
}

// Unreadable returns the records and partitions whose reads fail until other owners have restored
// them, in no particular order.
func (r *Replica) Unreadable() (all []Unreadable) {
	for _, p := range r.Lost() {
		all = append(all, Unreadable{Partition: p})
	}
	r.quarantine.mu.Lock()
	defer r.quarantine.mu.Unlock()
	for at := range r.quarantine.keys {
		all = append(all, Unreadable{at.p, at.key})
	}
	return all
}

// loadQuarantine reads the quarantine at the start.
func (r *Replica) loadQuarantine() error {
	if err := scanPrefix(r.data, quarantinePrefix, func(at, b []byte) error {
		p, key, err := parseCursor(at[len(quarantinePrefix):])
		if err == nil {
			r.quarantine.add(p, key, decodeQuarantineNote(b).overwritten)
		}
		return err
	}); err != nil {
		return fmt.Errorf("load quarantine: %w", err)
	}
	return nil
}

// quarantineRecord puts a damaged record in quarantine and keeps its bytes for inspection. The
// caller must have locked the key.
func (r *Replica) quarantineRecord(p ring.Partition, key store.Key, cause error) error {
	if r.quarantine.has(p, key) {
		return nil
	}

	evidence, _, err := r.data.Get(dataKey(p, key))
	if err != nil {
		evidence = nil // the engine cannot read the damaged bytes
	}

	var b Batch
	b.Set(quarantineKey(p, key), quarantineNote{damagedBytes: evidence}.encode())
	leaf := leafUpdate{key: key, sum: r.quarantinedLeaf(p, key), quarantineChanges: true}
	if err := r.writeWithLeaves(&b, p, []leafUpdate{leaf}); err != nil {
		return fmt.Errorf("quarantine a damaged record: %w", err)
	}

	r.quarantine.add(p, key, false)
	r.log.Error("quarantined a damaged record until other owners restore it",
		"key", string(key), "partition", p, "err", cause)
	return nil
}

// endQuarantine ends the quarantine of a record that could be read after all and was not written
// to. The caller must have locked the key.
func (r *Replica) endQuarantine(p ring.Partition, key store.Key, rec record) error {
	if err := r.leaveQuarantine(new(Batch), p, key, rec); err != nil {
		return fmt.Errorf("end the quarantine of a readable record: %w", err)
	}
	r.restored.Add(1)
	r.log.Info("ended the quarantine of a record that is readable again", "key", string(key), "partition", p)
	return nil
}

// leaveQuarantine applies a batch, with which a key continues as rec.
func (r *Replica) leaveQuarantine(b *Batch, p ring.Partition, key store.Key, rec record) error {
	b.Delete(quarantineKey(p, key))
	err := r.writeWithLeaves(b, p, []leafUpdate{{key: key, sum: leafSum(key, rec), quarantineChanges: true}})
	if err == nil {
		r.quarantine.remove(p, key)
	}
	return err
}

// markOverwritten must be called when a batch overwrites a record. If the record is in quarantine,
// it adds a note to the batch that a new record has replaced the damaged one. Call begun once the
// batch is on disk. The caller must have locked the key.
func (r *Replica) markOverwritten(b *Batch, p ring.Partition, key store.Key) (begun func(), err error) {
	if !r.quarantine.hasUnmodified(p, key) {
		return func() {}, nil
	}
	stored, _, err := r.data.Get(quarantineKey(p, key))
	if err != nil {
		return nil, err
	}
	n := decodeQuarantineNote(stored)
	n.overwritten = true
	b.Set(quarantineKey(p, key), n.encode())
	return func() { r.quarantine.add(p, key, true) }, nil
}

// quarantinedError is the error of reads of a record in quarantine.
func quarantinedError() error {
	return fmt.Errorf("record was damaged and is not restored yet: %w", store.ErrCorrupt)
}

// Restore records that another owner's copy of a key was merged into the record here, and returns
// the record. A record leaves quarantine once this was done for all owners. If no owner had a
// copy, the damaged one was the only one, and it stays in quarantine. The exception is a record of
// which no bytes were ever read: a damaged file also fails the reads of keys that it never had.
func (r *Replica) Restore(
	ctx context.Context, p ring.Partition, key store.Key, from store.NodeID, owners []store.NodeID,
) (_ version.Set, err error) {
	defer wrapError(&err, "restore %q", key)
	unlock, err := r.lockKey(ctx, p, key, from)
	if err != nil {
		return version.Set{}, err
	}
	defer unlock()

	c, err := r.loadOwnRecord(p, key)
	if err != nil || !c.damaged {
		return c.own.set, err
	}

	at := quarantineKey(p, key)
	stored, _, err := r.data.Get(at)
	if err != nil {
		return version.Set{}, err
	}

	n := decodeQuarantineNote(stored)
	if !slices.Contains(n.mergedOwners, from) {
		n.mergedOwners = append(n.mergedOwners, from)
	}

	whole := !c.own.set.IsZero() || len(n.damagedBytes) == 0 && r.quarantine.hasUnmodified(p, key)
	for _, o := range owners {
		whole = whole && slices.Contains(n.mergedOwners, o)
	}

	var b Batch
	if !whole {
		b.Set(at, n.encode())
		return c.own.set, r.writeWithLeaf(&b, p, key, r.quarantinedLeaf(p, key))
	}

	if len(n.damagedBytes) > 0 { // the other owners may have missed a write that these bytes have
		b.Set(releasedQuarantineKey(p, key), n.damagedBytes)
	}
	if err := r.leaveQuarantine(&b, p, key, c.own); err != nil {
		return version.Set{}, err
	}

	r.restored.Add(1)
	r.log.Info("restored a damaged record", "key", string(key), "partition", p, "owners", len(n.mergedOwners))
	return c.own.set, nil
}

// quarantinedLeaf returns the leaf of a record in quarantine. It differs from the leaf of every
// other node.
func (r *Replica) quarantinedLeaf(p ring.Partition, key store.Key) merkle.Sum {
	actor := version.Actor{Node: r.ids.node, Epoch: uint64(p)}
	placeholder := record{set: version.Set{Vector: version.Vector{{Actor: actor}}}}
	return leafSum("damaged "+key, placeholder)
}

// A quarantineNote is the stored information about a record in quarantine.
type quarantineNote struct {
	// a new record has replaced the damaged one
	overwritten  bool
	mergedOwners []store.NodeID // owners whose states were merged since
	damagedBytes []byte
}

// encode adds a checksum, because one wrong bit could turn an owner's name into another's.
func (n quarantineNote) encode() []byte {
	b := []byte{0}
	if n.overwritten {
		b[0] = 1
	}
	b = binary.AppendUvarint(b, uint64(len(n.mergedOwners)))
	for _, id := range n.mergedOwners {
		b = append(binary.AppendUvarint(b, uint64(len(id))), id...)
	}
	b = append(b, n.damagedBytes...)
	return binary.BigEndian.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

// decodeQuarantineNote parses a note. A damaged note counts as empty, so that all owners are asked
// again.
func decodeQuarantineNote(b []byte) (n quarantineNote) {
	nobody := quarantineNote{overwritten: true}
	if len(b) < 5 || b[0] > 1 || crc32.Checksum(b[:len(b)-4], castagnoli) != binary.BigEndian.Uint32(b[len(b)-4:]) {
		return nobody
	}

	n.overwritten, b = b[0] == 1, b[1:len(b)-4]
	readUvarint := func() uint64 {
		v, size := binary.Uvarint(b)
		if size <= 0 {
			b = nil
			return 0
		}
		b = b[size:]
		return v
	}

	for range min(readUvarint(), ring.MembersMax) {
		size := readUvarint()
		if size == 0 || size > uint64(len(b)) {
			return nobody
		}
		n.mergedOwners = append(n.mergedOwners, store.NodeID(b[:size]))
		b = b[size:]
	}

	n.damagedBytes = slices.Clone(b)
	return n
}
