package membership

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"log/slog"
	"sync"

	"golang.org/x/sync/semaphore"

	"cartwheel/store/placement"
	"cartwheel/store/ring/transition"
)

// Disk stores the encoded history.
type Disk interface {
	// History returns the bytes that were stored last, or nil.
	History(ctx context.Context) ([]byte, error)
	// KeepHistory returns when the bytes are on disk. Calls do not overlap.
	KeepHistory(ctx context.Context, b []byte) error
}

// A Keeper holds a node's history. It writes each change to disk before anybody can see it.
type Keeper struct {
	disk      Disk
	placement *placement.Placement
	log       *slog.Logger
	guard     Guard
	// lock for changes; a semaphore, because no mutex may be held during a disk write
	changeLock *semaphore.Weighted
	// what other nodes have told this one while its disk is fenced; guarded by changeLock
	heard transition.History

	mu      sync.Mutex // guards the fields below; never held during a wait
	encoded []byte     // encoded history, as on disk
	digest  uint64     // of bytes
}

// Open reads the history from disk. If there is none, it stores the result of first, which may be
// the zero History of a node that has not joined a cluster. found reports whether the disk had a
// history.
func Open(
	ctx context.Context, d Disk, first func() (transition.History, error), log *slog.Logger,
) (k *Keeper, found bool, err error) {
	b, err := d.History(ctx)
	if err != nil {
		return nil, false, fmt.Errorf("open membership: %w", err)
	}

	var h transition.History
	if found = b != nil; found {
		if h, err = transition.Decode(b); err != nil {
			return nil, true, fmt.Errorf("open membership: %w", err)
		}
	} else {
		if h, err = first(); err != nil {
			return nil, false, err
		}
		if b = h.Encode(); h.Joined() {
			if err = d.KeepHistory(ctx, b); err != nil {
				return nil, false, fmt.Errorf("open membership: %w", err)
			}
		}
	}

	k = &Keeper{
		disk: d, placement: placement.New(h), log: log.With("component", "membership"),
		changeLock: semaphore.NewWeighted(1),
	}
	k.setEncoded(b)
	return k, found, nil
}

// Placement returns the placement that requests use. Only the Keeper may update it.
func (k *Keeper) Placement() *placement.Placement { return k.placement }

// Now returns the current history, which is on disk.
func (k *Keeper) Now() transition.History { return k.placement.Now() }

// Encoded returns the encoded history, which is on disk, and its digest. Do not change the bytes.
// It returns neither while the disk is fenced, because its history could mislead other nodes.
func (k *Keeper) Encoded() (b []byte, digest uint64) {
	if k.guard.Disk != nil && k.guard.Disk.Fenced() != nil {
		return nil, 0
	}

	k.mu.Lock()
	defer k.mu.Unlock()
	return k.encoded, k.digest
}

func (k *Keeper) setEncoded(b []byte) {
	sum := sha256.Sum256(b)
	k.mu.Lock()
	defer k.mu.Unlock()
	k.encoded, k.digest = b, binary.BigEndian.Uint64(sum[:])
}

// Change replaces the history by the result of f and returns it once it is on disk. It calls f
// once, with the current history. If f fails, Change returns its error and changes nothing. ctx
// limits the wait for other changes and for the disk.
func (k *Keeper) Change(
	ctx context.Context, f func(transition.History) (transition.History, error),
) (transition.History, error) {
	if err := k.changeLock.Acquire(ctx, 1); err != nil {
		return transition.History{}, context.Cause(ctx)
	}
	defer k.changeLock.Release(1)

	was := k.placement.Now()
	h, err := f(was)
	if err != nil {
		return was, err
	}

	b := h.Encode()
	if bytes.Equal(b, k.encoded) { // only holders of changeLock change it
		return was, nil
	}
	if err := k.disk.KeepHistory(ctx, b); err != nil {
		return was, err
	}

	k.setEncoded(b)
	k.logChange(was, h)
	return h, k.placement.Update(func(transition.History) (transition.History, error) { return h, nil })
}

// logChange logs a change of the history for operators.
func (k *Keeper) logChange(was, h transition.History) {
	if !h.Joined() {
		return
	}
	switch v := h.Newest(); {
	case !was.Joined():
		k.log.Info("heard of the cluster", "cluster", fmt.Sprintf("%016x", h.Cluster()), "version", v.String())
	case !was.Knows(v) && was.Newest().Number <= v.Number:
		k.log.Info("layout changes", "version", v.String(), "live", len(h.Live()))
	}
	if was.Joined() && h.Oldest().Number > was.Oldest().Number {
		k.log.Info("layout settled", "version", h.Oldest().String(), "live", len(h.Live()))
	}
}
