package storage

import (
	"context"
	"errors"
	"fmt"
	"time"

	"cartwheel/store"
	"cartwheel/store/ring"
	"cartwheel/store/version"
)

// A Write is a put or delete of a key.
type Write struct {
	// what the client has seen; the write supersedes exactly these versions
	Past      version.Vector
	Value     []byte        // ignored for a tombstone
	Tombstone bool          // a delete
	WriteID   store.WriteID // the same in all retries of the write; zero: no retries
	TTL       time.Duration // time until the version becomes a tombstone; 0: never
	// LastWriteWins makes the write supersede everything that this node has for the key. Its
	// timestamp is later than theirs, so readers would not see the others in any case.
	LastWriteWins bool
	// Buffered lets Put return before the write is on disk. A power failure within
	// Options.FlushAfter can undo it.
	Buffered bool
	// OnResult, if set, is called once with the result of Put while Put writes it to disk, so that
	// the caller can already send it to other nodes. If Put fails afterwards, its error is a
	// *WriteError. OnResult must not block.
	OnResult func(version.Set)
}

// Put creates a version and stores it in the node's own record or, if hintFor is not empty, in the
// hint for that owner. It returns everything that the node now has for the key. The write is on
// disk by then, unless w.Buffered is set.
//
// A retry whose WriteID the node already has is not written again. A put that supersedes nothing
// fails with store.ErrSiblings if the key has store.SiblingsMax versions that have not expired. A
// put that makes the values grow beyond store.ObjectSizeBytesMax fails with store.ErrTooLarge. A
// put to a crowded key removes the expired versions. A hint fails with store.ErrOverloaded if there
// is no room. The error is a *WriteError if the put may have been stored nevertheless.
func (r *Replica) Put(
	ctx context.Context, p ring.Partition, key store.Key, hintFor store.NodeID, w Write,
) (version.Set, error) {
	unlock, err := r.lockKey(ctx, p, key, hintFor)
	if err != nil {
		return version.Set{}, fmt.Errorf("put %q: %w", key, err)
	}
	defer unlock()
	s, err := r.put(ctx, p, key, hintFor, w)
	if err != nil {
		return version.Set{}, fmt.Errorf("put %q: %w", key, err)
	}
	return s, nil
}

func (r *Replica) put(
	ctx context.Context, p ring.Partition, key store.Key, hintFor store.NodeID, w Write,
) (version.Set, error) {
	if err := r.Healthy(); err != nil {
		return version.Set{}, err
	}

	held, err := r.loadRecordAndHints(p, key)
	if err != nil {
		return version.Set{}, err
	}

	before := held.merged()
	notifyMade := func(s version.Set) {
		if w.OnResult != nil {
			w.OnResult(s)
		}
	}
	if before.HasWrite(w.WriteID) {
		notifyMade(before)
		if err := r.syncUnlessBuffered(w.Buffered); err != nil {
			// a WriteError in any case, because the first attempt was written
			return version.Set{}, &WriteError{Err: err}
		}
		return before, nil
	}

	if w.LastWriteWins {
		w.Past = w.Past.Join(before.Vector)
	}

	rec, size := held.recordFor(hintFor)
	if mayReachSizeWarning(before, w) {
		// The dots stay in the vector, so other copies drop these versions when they merge.
		rec.set = withoutExpired(rec.set, r.opts.Expiry.Passed())
		before = version.Merge(before, rec.set)
	}
	if err := checkKeyGrowthLimits(r.versionsTowardLimit(before, w), w); err != nil {
		return version.Set{}, err
	}
	if err := r.detectAmnesia(ctx, key, rec, w.Past); err != nil {
		return version.Set{}, err
	}

	identity, counter, err := r.ids.issue(ctx)
	if err != nil {
		return version.Set{}, err
	}

	tenure, dot := rec.nextDot(identity, counter)
	v := version.Version{
		Dot: dot, Tombstone: w.Tombstone, WriteID: w.WriteID,
		Stamp: nextTimestamp(before, r.opts.Clock.Now().UnixNano()),
	}
	if w.TTL > 0 {
		v.Expires = r.opts.Expiry.Latest().Add(w.TTL).UnixNano()
	}
	if !w.Tombstone {
		v.Value = append([]byte{}, w.Value...) // never nil, because nil is for tombstones
	}
	after := rec.set.Put(w.Past, v)

	// The client may have seen entries that the owners have pruned since. Remove them again, or
	// they would return to all copies.
	after, _ = after.Prune(rec.prunedEntriesIn(w.Past))
	rec = record{tenure: tenure, set: after, pruned: rec.pruned}
	shown := version.Merge(before, rec.set)
	if err := r.saveRecord(p, key, hintFor, rec, size, Batch{buffered: w.Buffered, committing: func() {
		notifyMade(shown)
	}}); err != nil {
		r.hideFailedWrite(err, p, key, hintFor, held)
		return version.Set{}, err
	}

	r.warnSiblingsOrSize(key, before, shown)
	return shown, nil
}

// checkKeyGrowthLimits refuses a put that makes a key grow beyond a limit. A put that supersedes at
// least as much as it adds is allowed, because that is how a client makes the key smaller.
func checkKeyGrowthLimits(before version.Set, w Write) error {
	size := len(w.Value)
	for _, v := range before.Versions {
		if !w.Past.Covers(v.Dot) {
			size += len(v.Value)
		}
	}
	if size > max(store.ObjectSizeBytesMax, valueBytes(before)) {
		return fmt.Errorf("%d bytes in all siblings, %d at most: %w", size, store.ObjectSizeBytesMax, store.ErrTooLarge)
	}

	if supersedesAny(w.Past, before) {
		return nil
	}
	if n := len(before.Versions); n >= store.SiblingsMax {
		return fmt.Errorf("%d versions: %w", n, store.ErrSiblings)
	}
	return nil
}

func valueBytes(s version.Set) (n int) {
	for _, v := range s.Versions {
		n += len(v.Value)
	}
	return n
}

// nextTimestamp returns the timestamp of a write: now, or just after the latest version in before.
// Without this, a clock that was set back would make later writes lose.
func nextTimestamp(before version.Set, now int64) int64 {
	for _, v := range before.Versions {
		now = max(now, v.Stamp+1)
	}
	return now
}

func supersedesAny(past version.Vector, s version.Set) bool {
	for _, v := range s.Versions {
		if past.Covers(v.Dot) {
			return true
		}
	}
	return false
}

// Merge merges a set from another node into the node's own record, or into the hint for an owner.
// It reports whether the record changed; if so, the change is on disk. A record that Merge creates
// has no tenure, because this node did not issue its events (see tenure). If the record does not
// change, Merge still corrects a wrong leaf. A hint fails with store.ErrOverloaded if there is no
// room.
func (r *Replica) Merge(
	ctx context.Context, p ring.Partition, key store.Key, hintFor store.NodeID, s version.Set,
) (changed bool, err error) {
	return r.lockAndMerge(ctx, p, key, hintFor, s, false)
}

// Buffer is like Merge but may return before the record is on disk. A power failure within
// Options.FlushAfter can undo the change.
func (r *Replica) Buffer(
	ctx context.Context, p ring.Partition, key store.Key, hintFor store.NodeID, s version.Set,
) (changed bool, err error) {
	return r.lockAndMerge(ctx, p, key, hintFor, s, true)
}

func (r *Replica) lockAndMerge(
	ctx context.Context, p ring.Partition, key store.Key, hintFor store.NodeID, s version.Set, buffered bool,
) (changed bool, err error) {
	unlock, err := r.lockKey(ctx, p, key, hintFor)
	if err != nil {
		return false, fmt.Errorf("merge %q: %w", key, err)
	}
	defer unlock()
	if changed, err = r.merge(ctx, p, key, hintFor, s, buffered); err != nil {
		return false, fmt.Errorf("merge %q: %w", key, err)
	}
	return changed, nil
}

func (r *Replica) merge(
	ctx context.Context, p ring.Partition, key store.Key, hintFor store.NodeID, s version.Set, buffered bool,
) (bool, error) {
	if err := r.Healthy(); err != nil {
		// the record may not be on disk, so do not even return "unchanged"
		return false, err
	}

	if err := r.opts.CheckMemory(valueBytes(s)); err != nil {
		return false, err
	}

	var held keyCopies
	var err error
	if hintFor == "" {
		held, err = r.loadOwnRecord(p, key)
	} else {
		held.hints, err = r.loadHints(p, key)
	}
	if err != nil {
		return false, err
	}

	rec, size := held.recordFor(hintFor)
	if err := r.inspectIncoming(ctx, key, rec, s); err != nil {
		return false, err
	}

	before := rec.set
	rec.set = rec.merge(s)
	if rec.set.Equal(before) {
		if hintFor == "" {
			err = r.correctLeaf(p, key, rec)
		}
		return false, errors.Join(err, r.syncUnlessBuffered(buffered))
	}

	if err := r.saveRecord(p, key, hintFor, rec, size, Batch{buffered: buffered}); err != nil {
		r.hideFailedWrite(err, p, key, hintFor, held)
		return false, err
	}
	r.warnSiblingsOrSize(key, before, rec.set)
	return true, nil
}

// syncUnlessBuffered syncs all buffered writes, unless the caller allows buffering. It is for a
// write that is already stored, because its first attempt may have been buffered.
func (r *Replica) syncUnlessBuffered(buffered bool) error {
	if buffered {
		return nil
	}
	return r.flushAll()
}

// saveRecord adds a record, or a hint with its index entry, to an empty batch and applies it.
// oldSizeBytes is the size of the hint that it replaces, or 0.
func (r *Replica) saveRecord(
	p ring.Partition, key store.Key, hintFor store.NodeID, rec record, oldSizeBytes int, b Batch,
) error {
	if hintFor == "" {
		at := dataKey(p, key)
		b.setListEntry(p, key, rec)
		b.Set(at, rec.encode(at))
		begun, err := r.markOverwritten(&b, p, key)
		if err != nil {
			return err
		}
		if err := r.writeWithLeaf(&b, p, key, leafSum(key, rec)); err != nil {
			return err
		}
		begun()
		return nil
	}

	at := hintKey(p, key, hintFor)
	encoded := rec.encode(at)
	b.Set(at, encoded)
	b.Set(hintIndexKey(p, key, hintFor), nil)
	hints, grows := 0, len(at)+len(encoded)-oldSizeBytes
	if oldSizeBytes == 0 {
		hints = 1
	}

	// Reserve the space before the write, so that concurrent writes cannot exceed the limits
	// together.
	if err := r.ledger.reserve(hintFor, hints, grows, r.opts); err != nil {
		r.refused.Add(1)
		return err
	}

	defer r.opts.OnChange()
	if err := r.write(r.hints, &b); err != nil {
		r.ledger.add(hintFor, -hints, -grows)
		return err
	}
	return nil
}

func (r *Replica) warnSiblingsOrSize(key store.Key, before, after version.Set) {
	if n := len(after.Versions); n >= store.SiblingsWarn && len(before.Versions) < store.SiblingsWarn {
		r.log.Warn("key has many siblings", "key", string(key), "siblings", n)
	}
	if n := valueBytes(after); n >= store.ObjectSizeBytesWarn && valueBytes(before) < store.ObjectSizeBytesWarn {
		r.log.Warn("key has grown large", "key", string(key), "bytes", n, "siblings", len(after.Versions))
	}
}
