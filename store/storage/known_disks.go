package storage

import (
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"maps"
	"sync/atomic"

	"golang.org/x/sync/semaphore"

	"cartwheel/store"
	"cartwheel/store/ring"
)

// knownDisksFile stores the [knownDisks].
const knownDisksFile = "disks"

const knownDisksFormat = 1

// knownDisks remembers the first disk with which this node has seen each peer. A disk is known by
// its node number, see [Identity].
//
// A node with an empty disk cannot tell whether it has only missed writes, or has acknowledged them
// on a disk that is gone. Only a peer that knew the earlier disk can tell it.
//
// The node's entry for itself names the disk whose refill has begun.
type knownDisks struct {
	saveLock *semaphore.Weighted
	numbers  atomic.Pointer[map[store.NodeID]uint64] // never changed, only replaced
}

// loadKnownDisks reads the file. If it is damaged, the node gets to know its peers' disks again.
func (r *Replica) loadKnownDisks() error {
	b, err := readSmallFile(r.opts.FS, r.opts.Dir, knownDisksFile)
	if err != nil {
		return err
	}

	numbers, err := decodeKnownDisks(b)
	if b != nil && err != nil {
		r.log.Warn("forgot the disks of other nodes", "err", err)
	}

	r.disks.saveLock = semaphore.NewWeighted(1)
	r.disks.numbers.Store(&numbers)
	return nil
}

// DiskNumbers returns the number of this node's disk, and that of the first disk with which it has
// seen the peer, or 0.
func (r *Replica) DiskNumbers(peer store.NodeID) (own, firstOfPeer uint64) {
	return r.ids.node, (*r.disks.numbers.Load())[peer]
}

// RememberDisk stores the number of a peer's disk, unless one is known.
func (r *Replica) RememberDisk(ctx context.Context, peer store.NodeID, number uint64) error {
	if _, first := r.DiskNumbers(peer); first != 0 || number == 0 {
		return nil
	}
	return r.saveKnownDisk(ctx, peer, number)
}

// BeginRefill marks partitions as lost, because this disk replaces one that may have been part of a
// write quorum. It does so once for each disk, and reports whether this call was that one.
func (r *Replica) BeginRefill(ctx context.Context, owned []ring.Partition) (begun bool, err error) {
	own, refilled := r.DiskNumbers(r.opts.Self)
	if refilled == own {
		return false, nil
	}

	err = r.recordRefill(ctx, own, owned)
	return err == nil, err
}

func (r *Replica) saveKnownDisk(ctx context.Context, n store.NodeID, number uint64) error {
	if err := r.gate.enter(ctx); err != nil {
		return err
	}
	defer r.gate.leave()

	if err := r.disks.saveLock.Acquire(ctx, 1); err != nil {
		return err
	}
	defer r.disks.saveLock.Release(1)

	numbers := make(map[store.NodeID]uint64)
	maps.Copy(numbers, *r.disks.numbers.Load())
	numbers[n] = number
	if err := replaceFile(r.opts.FS, r.opts.Dir, knownDisksFile, encodeKnownDisks(numbers)); err != nil {
		return err
	}

	r.disks.numbers.Store(&numbers)
	return nil
}

// encodeKnownDisks returns the format, the numbers as a JSON object, and a checksum.
func encodeKnownDisks(numbers map[store.NodeID]uint64) []byte {
	object, _ := json.Marshal(numbers) // strings and numbers always marshal
	b := append([]byte{knownDisksFormat}, object...)
	return binary.BigEndian.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

func decodeKnownDisks(b []byte) (numbers map[store.NodeID]uint64, err error) {
	end := len(b) - crc32.Size
	if end < 1 || b[0] != knownDisksFormat || crc32.Checksum(b[:end], castagnoli) != binary.BigEndian.Uint32(b[end:]) {
		return nil, fmt.Errorf("list of disks of %d bytes: %w", len(b), store.ErrCorrupt)
	}
	err = json.Unmarshal(b[1:end], &numbers)
	return numbers, err
}
