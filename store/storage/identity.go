package storage

import (
	"context"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"hash/fnv"
	"slices"

	"cartwheel/store"
	"cartwheel/store/internal/trust"
	"cartwheel/store/version"
)

const (
	identityFormat = 1
	// countersPerLease is how many counter values one write to disk reserves. A crash wastes at
	// most that many of 2^64.
	countersPerLease = 10_000
	// incarnationGapMax limits the counters that a node skips before each incarnation. Two starts
	// from one snapshot begin the same actor for a key with a chance of one in this many.
	incarnationGapMax = 1 << 40
	// peerCounterMax is the highest counter that is accepted from other nodes. Without it, a forged
	// counter could use up all numbers of this node.
	peerCounterMax = 1 << 62
)

// Identity identifies the node in version vectors.
type Identity struct {
	Node        uint64 // random; chosen when the disk was first used
	Incarnation uint64 // starts at 1; raised at each start, and when events turn out to be forgotten
}

// A counterLease is the identity and a range of reserved counters. Numbers from next to end-1 may
// be issued. end is on disk before they are.
type counterLease struct {
	Identity
	next, end uint64
	// The gap before this incarnation. The disk knows of no event with these numbers. Not stored.
	gapFrom, gapTo uint64
}

// A counterIssuer issues counters from the lease. The lease is in the channel while nobody uses it,
// so that a user can wait for the disk without holding a mutex.
type counterIssuer struct {
	node  uint64 // the lease's node number, which never changes
	first uint64 // the first number of this run
	opts  Options
	slot  chan counterLease
	save  func(counterLease) error // returns when the lease is on disk

	isNumberNew bool // node was chosen in this run
}

func newCounterIssuer(o Options, l counterLease, save func(counterLease) error) *counterIssuer {
	s := &counterIssuer{node: l.Node, first: l.next, opts: o, slot: make(chan counterLease, 1), save: save}
	s.slot <- l
	return s
}

// nextIncarnation returns the lease that follows l, with no numbers reserved yet.
func (l counterLease) nextIncarnation(o Options, dots trust.Dots) counterLease {
	switch {
	case l.end == 0 || l.end > peerCounterMax/2: // there is no lease yet, or gaps have used up the counters
		l.Node, l.end = randomNodeNumber(o), 1 // epochs and counters are never 0
	case dots == trust.NewNumber:
		l.Node = randomNodeNumber(o)
	default:
		l.gapFrom = l.end
		l.end += l.randomGap(o)
		l.gapTo = l.end
	}

	l.Incarnation++
	l.next = l.end // the rest of the old lease may have been issued
	return l
}

// randomGap returns how many counters to skip after l. A disk that was rolled back continues from l
// a second time. Without the gap, it could give a new write the dot of a forgotten one.
func (l counterLease) randomGap(o Options) uint64 {
	return o.Rand.Named("storage: gap before a new incarnation", l.Incarnation) % incarnationGapMax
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
		Node: binary.BigEndian.Uint64(b[1:]), Incarnation: binary.BigEndian.Uint64(b[9:]),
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
		if err := s.save(longer); err != nil {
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

// isOfThisRun reports whether a dot has this node's number and is not from before its start.
func (s *counterIssuer) isOfThisRun(d version.Dot) bool {
	return d.Node == s.node && d.Counter >= s.first
}

// detectAmnesia checks a vector from another node, which is about to be merged into rec, for
// events of this node that it does not remember. There are two proofs that the disk was rolled
// back: an event that was never issued, because it is in the gap or beyond the last number, or an
// event that rec must contain by its tenure but does not.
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
	skipped := slices.ContainsFunc(v, func(d version.Dot) bool {
		return d.Node == s.node && l.gapFrom <= d.Counter && d.Counter < l.gapTo
	})
	if highest < l.next && !skipped && !forgotten {
		return false, nil
	}

	later := counterLease{Identity: l.Identity, next: max(l.end, highest+1) + l.randomGap(s.opts)}
	later.Incarnation++
	later.end = later.next + countersPerLease
	if err := s.save(later); err != nil {
		return true, fmt.Errorf("begin incarnation %d after amnesia: %w", later.Incarnation, err)
	}
	l = later
	return true, nil
}
