package storage

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"cartwheel/store"
	"cartwheel/store/admin"
	"cartwheel/store/ring"
	"cartwheel/store/version"
)

// A Hint is a write that waits for an owner that was down.
type Hint struct {
	Partition ring.Partition
	Key       store.Key
	Target    store.NodeID
	Set       version.Set
}

// Cursor returns the position of the hint in the order of NextHints. Pass it to NextHints to get
// the hints after it.
func (h Hint) Cursor() []byte { return encodeCursor(h.Partition, h.Key) }

// SizeBytes estimates the size of the hint on the network.
func (h Hint) SizeBytes() int {
	n := len(h.Key) + len(h.Set.Vector)*24
	for _, v := range h.Set.Versions {
		n += len(v.Value) + 48
	}
	return n
}

// HintTargets returns the owners that have hints here, sorted. The counts include damaged hints
// that were not set aside yet.
func (r *Replica) HintTargets(ctx context.Context) ([]admin.HintStat, error) {
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	return r.ledger.statsByTarget(), nil
}

// hintPageBytes is the size at which a page of hints is full.
const hintPageBytes = 4 << 20

// NextHints returns up to limit hints for a target, ordered by partition and key, that come after
// the given cursor. It also returns the cursor for the next call, or nil if there are no more
// hints. A page of large hints has fewer than limit.
//
// Damaged hints are left out and set aside, so that they do not block others. The error then wraps
// store.ErrCorrupt, and the returned hints are still valid.
func (r *Replica) NextHints(
	ctx context.Context, target store.NodeID, after []byte, limit int,
) (hints []Hint, next []byte, err error) {
	if limit < 1 {
		return nil, nil, fmt.Errorf("next hints for %s: limit %d: %w", target, limit, store.ErrInvalid)
	}
	if err := r.gate.enter(ctx); err != nil {
		return nil, nil, err
	}
	defer r.gate.leave()

	if r.ledger.hintCount(target) == 0 {
		return nil, nil, nil // the usual case; every node asks for every other twice a second
	}

	entries, next, err := r.readHintIndexPage(target, after, limit)
	if err != nil {
		return nil, nil, fmt.Errorf("next hints for %s: %w", target, err)
	}

	var damageErr error
	sizeBytes := 0
	for i, h := range entries {
		if sizeBytes >= hintPageBytes {
			return hints, entries[i-1].Cursor(), damageErr
		}
		at := hintKey(h.Partition, h.Key, h.Target)
		b, ok, err := r.hints.Get(at)
		if err != nil {
			return nil, nil, fmt.Errorf("next hints for %s: %w", target, err)
		}
		if !ok {
			continue // deleted since the index was read
		}
		rec, err := r.decodeOrReport(at, b)
		if err != nil {
			damageErr = errors.Join(damageErr, fmt.Errorf("hint of %q for %s: %w", h.Key, target, err),
				r.setHintAside(ctx, h))
			continue
		}
		h.Set = rec.set
		hints, sizeBytes = append(hints, h), sizeBytes+len(b)
	}
	return hints, next, damageErr
}

// readHintIndexPage reads the partitions and keys of up to limit hints of a target.
func (r *Replica) readHintIndexPage(
	target store.NodeID, after []byte, limit int,
) (page []Hint, next []byte, err error) {
	prefix := targetIndexPrefix(target)
	lo := slices.Clone(prefix)
	if len(after) > 0 {
		lo = append(append(lo, after...), 0) // the first key after the cursor
	}

	var parseErr error
	more := false
	err = r.hints.Scan(lo, prefixEnd(prefix), func(at, _ []byte) bool {
		if more = len(page) == limit; more {
			return false
		}
		p, key, target, err := parseHintIndexKey(at)
		if parseErr = err; parseErr != nil {
			return false
		}
		page = append(page, Hint{Partition: p, Key: key, Target: target})
		return true
	})

	if err = errors.Join(err, parseErr); err != nil {
		return nil, nil, err
	}
	if more {
		next = encodeCursor(page[limit-1].Partition, page[limit-1].Key)
	}
	return page, next, nil
}

// DropHint deletes a delivered hint. If the hint has changed since it was read, it stays, because
// the target does not have the change yet.
func (r *Replica) DropHint(ctx context.Context, h Hint) (dropped bool, err error) {
	defer wrapError(&err, "drop hint of %q for %s", h.Key, h.Target)
	unlock, err := r.lockKey(ctx, h.Partition, h.Key, h.Target)
	if err != nil {
		return false, err
	}
	defer unlock()

	at := hintKey(h.Partition, h.Key, h.Target)
	stored, ok, err := r.hints.Get(at)
	if err != nil || !ok {
		return false, err
	}

	rec, err := r.decodeOrReport(at, stored)
	if err != nil {
		return false, err
	}
	if !bytes.Equal(rec.set.Encode(), h.Set.Encode()) {
		return false, nil
	}

	var b Batch
	b.Delete(at)
	b.Delete(hintIndexKey(h.Partition, h.Key, h.Target))
	if err := r.write(r.hints, &b); err != nil {
		return false, err
	}
	r.ledger.add(h.Target, -1, -len(at)-len(stored))
	return true, nil
}

// countHints fills the ledger at the start with the hints from before, so that they are delivered,
// too.
func (r *Replica) countHints() error {
	if err := scanPrefix(r.hints, hintPrefix, func(at, b []byte) error {
		target, err := hintTarget(at)
		if err == nil {
			r.ledger.add(target, 1, len(at)+len(b))
		}
		return err
	}); err != nil {
		return fmt.Errorf("count hints: %w", err)
	}
	return nil
}

// A hintLedger counts the hints in memory, so that counting needs no disk access.
type hintLedger struct {
	mu      sync.Mutex
	total   int
	bytes   uint64
	targets map[store.NodeID]*admin.HintStat
}

// reserve counts a change of a hint if the limits allow it. A hint may always become smaller.
func (l *hintLedger) reserve(target store.NodeID, hints, sizeBytes int, o Options) error {
	l.mu.Lock()
	defer l.mu.Unlock()

	var held uint64
	if t := l.targets[target]; t != nil {
		held = t.Bytes
	}

	grows := uint64(max(sizeBytes, 0))
	switch {
	case grows == 0:
	case l.bytes+grows > o.HintSizeBytesMax:
		return fmt.Errorf("hints fill %d bytes of %d, none of %d more is taken: %w",
			l.bytes, o.HintSizeBytesMax, grows, store.ErrOverloaded)
	case held+grows > o.HintTargetSizeBytesMax:
		return fmt.Errorf("hints for %s fill %d bytes of %d, none of %d more is taken: %w",
			target, held, o.HintTargetSizeBytesMax, grows, store.ErrOverloaded)
	}

	l.addLocked(target, hints, sizeBytes)
	return nil
}

func (l *hintLedger) add(target store.NodeID, hints, sizeBytes int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.addLocked(target, hints, sizeBytes)
}

// addLocked updates the counts. The caller must hold the lock.
func (l *hintLedger) addLocked(target store.NodeID, hints, sizeBytes int) {
	if l.targets == nil {
		l.targets = map[store.NodeID]*admin.HintStat{}
	}

	t := l.targets[target]
	if t == nil {
		t = &admin.HintStat{Target: target}
		l.targets[target] = t
	}

	l.total += hints
	t.Hints += uint64(hints) // unsigned addition is also correct for negative numbers
	t.Bytes += uint64(sizeBytes)
	l.bytes += uint64(sizeBytes)
	if t.Hints == 0 {
		delete(l.targets, target)
	}
}

func (l *hintLedger) totalHints() int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.total
}

// hintCount returns the number of hints for a target.
func (l *hintLedger) hintCount(target store.NodeID) uint64 {
	l.mu.Lock()
	defer l.mu.Unlock()
	if t := l.targets[target]; t != nil {
		return t.Hints
	}
	return 0
}

func (l *hintLedger) statsByTarget() []admin.HintStat {
	l.mu.Lock()
	defer l.mu.Unlock()
	var out []admin.HintStat
	for _, t := range l.targets {
		out = append(out, *t)
	}
	slices.SortFunc(out, func(a, b admin.HintStat) int {
		return strings.Compare(string(a.Target), string(b.Target))
	})
	return out
}
