package membership

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"log/slog"
	"sync"

	"golang.org/x/sync/semaphore"

	"cartwheel/store"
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
func (k *Keeper) Encoded() (b []byte, digest uint64) {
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
	if old, _ := k.Encoded(); bytes.Equal(b, old) {
		return was, nil
	}
	if err := k.disk.KeepHistory(ctx, b); err != nil {
		return was, err
	}

	k.setEncoded(b)
	k.logChange(was, h)
	return h, k.placement.Update(func(transition.History) (transition.History, error) { return h, nil })
}

// A Guard detects that this node's disk was rolled back to a state from before a collection of
// tombstones.
type Guard struct {
	Self  store.NodeID
	Holds func() bool // reports whether the disk has data that other nodes may have deleted
	// called before Holds. A disk without such data must accept none for as long as while reports
	// true, because a copy from another old disk may still be in flight; default none
	Refuse func(while func() bool)
	// called each time a rollback is detected; from then on the node must not return or send any
	// of its data
	Fence func(err error)
	// called after Fence with the current history, encoded, for the node's next start without its
	// data. With its old history it could be fenced again, as soon as it has received a write;
	// default none
	Keep func(ctx context.Context, history []byte) error
}

// Watch sets the guard. Call it before the first Merge.
func (k *Keeper) Watch(g Guard) { k.guard = g }

// Merge merges the history of another node. It fails with transition.ErrOutdated if the other
// history proves that this disk was rolled back. Otherwise the other nodes would trust this node
// again, and its data includes values that they have deleted. Merge accepts the history if this
// disk has no data, or if it says that this node is no longer a member.
func (k *Keeper) Merge(ctx context.Context, other transition.History) (transition.History, error) {
	return k.Change(ctx, func(h transition.History) (transition.History, error) {
		if other.Cluster() != h.Cluster() { // the sweeps of another cluster prove nothing
			return transition.Merge(h, other)
		}

		g := k.guard
		swept := other.SweptBy(g.Self, h)
		if g.Refuse != nil && h.Outdated(g.Self, swept) {
			settled := max(h.Swept(), other.Swept())
			g.Refuse(func() bool { return k.placement.PredatesSweep(settled) })
		}
		if g.Holds != nil && h.Outdated(g.Self, swept) && !other.Fenced(g.Self) && g.Holds() {
			err := fmt.Errorf("this node has noted sweep %d, but its disk knows only version %d: the disk was rolled back, replace the node: %w", swept, h.Notes(g.Self).Acked, transition.ErrOutdated)
			g.Fence(err)
			if current, forked := transition.Merge(h, other); forked == nil && g.Keep != nil {
				err = errors.Join(err, g.Keep(ctx, current.Encode()))
			}
			return h, err
		}
		return transition.Merge(h, other)
	})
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
