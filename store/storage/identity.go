package storage

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"hash/fnv"

	"cartwheel/store"
	"cartwheel/store/version"
)

const (
	identityFormat = 1
	// countersPerLease is how many counter values one write to disk reserves. A crash wastes at
	// most that many of 2^64.
	countersPerLease = 10_000
	// incarnationGapMax limits the counters that a node skips after an unclean shutdown.
	incarnationGapMax = 1 << 24
	// peerCounterMax is the highest counter that is accepted from other nodes. Without it, a forged
	// counter could use up all numbers of this node.
	peerCounterMax = 1 << 62
)

// Identity identifies the node in version vectors.
type Identity struct {
	Node        uint64 // random; chosen when the disk was first used
	Incarnation uint64 // starts at 1; raised whenever events may have been forgotten
}

// A counterLease is the identity and a range of reserved counters. Numbers from next to end-1 may
// be issued. end is on disk before they are.
type counterLease struct {
	Identity
	next, end uint64
}

// A counterIssuer issues counters from the lease. The lease is in the channel while nobody uses it,
// so that a user can wait for the disk without holding a mutex.
type counterIssuer struct {
	node     uint64 // the lease's node number, which never changes
	slot     chan counterLease
	write    func(*Batch) error
	saveCopy func(counterLease) error // called before the lease is written to the engine
}

// openIdentity reads the identity, or creates one, and writes it for this run before anything is
// served. It raises the incarnation unless the last shutdown was clean, and removes the mark of
// that shutdown in the same write.
//
// A directory that another node has used is a copy: of a backup, or made by hand. Both nodes would
// issue the same numbers for different writes, and replicas would take one write for the other. So
// the node draws a number of its own.
//
// A copy of the lease is kept in a file outside of the engine. If the engine's lease is missing or
// older than the copy, the engine has lost writes. The node then goes on from the copy with a new
// incarnation.
func openIdentity(kv KV, o Options, write func(*Batch) error, keep func(counterLease) error) (*counterIssuer, error) {
	l, found, err := readIdentity(kv)
	if err != nil {
		return nil, err
	}

	_, clean, err := kv.Get(cleanShutdownKey)
	if err != nil {
		return nil, fmt.Errorf("read the shutdown mark: %w", err)
	}

	_, restored, err := kv.Get(restoredFromBackupKey)
	if err != nil {
		return nil, fmt.Errorf("read the mark of a restore: %w", err)
	}

	owner, owned, err := kv.Get(dirOwnerKey) // the earliest releases did not write it
	if err != nil {
		return nil, fmt.Errorf("read the name of the directory's node: %w", err)
	}
	if owned && o.Self != "" && store.NodeID(owner) != o.Self {
		o.Logger.Warn("directory is a copy of another node's, took a new node number",
			"of", string(owner), "node", o.Self)
		restored = true
	}

	kept, remembered, err := readIdentityFile(o.FS, o.Dir)
	if err != nil && !errors.Is(err, store.ErrCorrupt) {
		return nil, err
	}

	lost := err != nil // the file is damaged: treat it like an unclean shutdown
	if restored {      // events issued after the backup are unknown here, so use a new node number
		l.Node = randomNodeNumber(o)
	}

	if remembered && !restored && (!found || l.isOlderThan(kept)) {
		if found && l.Node != kept.Node { // they belong to different nodes
			kept.Node = randomNodeNumber(o)
		}
		l, found, lost = kept, true, true
	}
	if !found {
		l = counterLease{Identity: Identity{Node: randomNodeNumber(o)}, end: 1} // epochs and counters are never 0
	}

	clean = clean && !lost
	if !found || !clean {
		l.Incarnation++
		if found {
			// A disk that was rolled back starts from this lease a second time. Without a random
			// gap, the node could give a new write the actor and the counter of a forgotten one.
			l.end += o.Rand.Named("storage: gap before a new incarnation") % incarnationGapMax
		}
	}

	l.next = l.end // the rest of the old lease may have been issued
	var b Batch
	b.Delete(cleanShutdownKey)
	if restored {
		b.Delete(restoredFromBackupKey)
	}

	b.Set(identityKey, l.encode())
	if o.Self != "" {
		b.Set(dirOwnerKey, []byte(o.Self))
	}
	if err := errors.Join(keep(l), write(&b)); err != nil {
		return nil, fmt.Errorf("begin incarnation %d: %w", l.Incarnation, err)
	}

	s := &counterIssuer{node: l.Node, slot: make(chan counterLease, 1), write: write, saveCopy: keep}
	s.slot <- l
	return s, nil
}

func randomNodeNumber(o Options) uint64 {
	h := fnv.New64a()
	h.Write([]byte("storage: node number of " + string(o.Self)))
	// 0 means no node
	for attempt := uint64(0); ; attempt++ {
		if n := o.Rand(h.Sum64(), attempt); n != 0 {
			return n
		}
	}
}

func readIdentity(kv KV) (l counterLease, found bool, err error) {
	b, ok, err := kv.Get(identityKey)
	if err != nil || !ok {
		return counterLease{}, false, err
	}
	l, err = decodeLease(b)
	return l, err == nil, err
}

func decodeLease(b []byte) (counterLease, error) {
	if len(b) != 1+3*8+4 || b[0] != identityFormat ||
		crc32.Checksum(b[:len(b)-4], castagnoli) != binary.BigEndian.Uint32(b[len(b)-4:]) {
		return counterLease{}, fmt.Errorf("identity %x: %w", b, store.ErrCorrupt)
	}
	return counterLease{
		Identity: Identity{
			Node:        binary.BigEndian.Uint64(b[1:]),
			Incarnation: binary.BigEndian.Uint64(b[9:]),
		},
		end: binary.BigEndian.Uint64(b[17:]),
	}, nil
}

func (l counterLease) encode() []byte {
	b := []byte{identityFormat}
	b = binary.BigEndian.AppendUint64(b, l.Node)
	b = binary.BigEndian.AppendUint64(b, l.Incarnation)
	b = binary.BigEndian.AppendUint64(b, l.end)
	return binary.BigEndian.AppendUint32(b, crc32.Checksum(b, castagnoli))
}

// acquireLease waits for the lease. The caller must put it back.
func (s *counterIssuer) acquireLease(ctx context.Context) (counterLease, error) {
	select {
	case l := <-s.slot:
		return l, nil
	default:
	}
	select {
	case l := <-s.slot:
		return l, nil
	case <-ctx.Done():
		return counterLease{}, ctx.Err()
	}
}

// issue returns a number that was never issued before, and the identity that it belongs to.
func (s *counterIssuer) issue(ctx context.Context) (Identity, uint64, error) {
	l, err := s.acquireLease(ctx)
	if err != nil {
		return Identity{}, 0, err
	}
	defer func() { s.slot <- l }()

	if l.next >= l.end {
		longer := l
		longer.end = l.next + countersPerLease
		if err := s.saveLease(longer); err != nil {
			return Identity{}, 0, fmt.Errorf("lease counters to %d: %w", longer.end, err)
		}
		l = longer
	}

	l.next++
	return l.Identity, l.next - 1, nil
}

// identity returns the node's current identity.
func (s *counterIssuer) identity() Identity {
	l := <-s.slot
	s.slot <- l
	return l.Identity
}

// detectAmnesia checks a vector from another node, which is about to be merged into rec, for
// events of this node that it does not remember. There are two proofs that the disk was rolled
// back: an event that was never issued, or an event that rec must contain by its tenure but does
// not.
//
// In these cases detectAmnesia reserves new numbers above the event and raises the incarnation,
// which makes all tenures invalid, before the vector is used. It then returns true.
func (s *counterIssuer) detectAmnesia(ctx context.Context, rec record, v version.Vector) (amnesia bool, err error) {
	var highest uint64
	for _, d := range v {
		if d.Node == s.node {
			highest = max(highest, d.Counter, d.Epoch)
		}
	}

	if highest == 0 {
		return false, nil
	}
	if highest > peerCounterMax {
		return false, fmt.Errorf("event %d of this node is too large to be real: %w", highest, store.ErrInvalid)
	}

	l, err := s.acquireLease(ctx)
	if err != nil {
		return false, err
	}
	defer func() { s.slot <- l }()

	actor := version.Actor{Node: rec.tenure.node, Epoch: rec.tenure.epoch}
	forgotten := rec.tenure.isValidFor(l.Identity) && v.At(actor) > rec.set.Vector.At(actor)
	if highest < l.next && !forgotten {
		return false, nil
	}

	later := l
	later.Incarnation++
	later.next = max(l.end, highest+1)
	later.end = later.next + countersPerLease
	if err := s.saveLease(later); err != nil {
		return true, fmt.Errorf("begin incarnation %d after amnesia: %w", later.Incarnation, err)
	}
	l = later
	return true, nil
}

func (s *counterIssuer) saveLease(l counterLease) error {
	var b Batch
	b.Set(identityKey, l.encode())
	if err := s.saveCopy(l); err != nil {
		return err
	}
	return s.write(&b)
}
