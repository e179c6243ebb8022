package wire

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/reference/sim/fate"
)

// A shaping is the traffic shaping that one fault applies to links.
type shaping struct {
	fault    string
	hash     uint64 // hash of the fault's ID
	shape    harness.Shape
	affected map[harness.Link]uint64             // number of affected packets
	queues   map[harness.Link]rateLimitQueue     // state of the rate-limited links
	sent     map[harness.Link]sendInstantCounter // state of the links that drop every nth packet
}

// sendInstantCounter counts the instants at which packets were sent on a link. Simultaneous packets
// count as one, since their order depends on the scheduler.
type sendInstantCounter struct {
	at    time.Duration // the last such instant
	count int
}

// A rateLimitQueue is the queue of a rate-limited link. Simultaneous packets wait for earlier ones
// but not for each other, since their order depends on the scheduler. Later packets wait for all of
// them.
type rateLimitQueue struct {
	at           time.Duration // the last instant at which packets were queued
	freeAt       time.Duration // when the packets from before that instant have been sent
	transmitTime time.Duration // total transmission time of the packets of that instant
}

// enqueue queues a packet whose transmission takes the given time. It returns the new queue and the
// packet's delay. A packet that would wait longer than queueDelayMax is dropped.
func (q rateLimitQueue) enqueue(now, takes time.Duration) (after rateLimitQueue, late time.Duration, lost bool) {
	if now > q.at {
		q = rateLimitQueue{at: now, freeAt: max(now, q.freeAt+q.transmitTime)}
	}
	if q.freeAt-now > queueDelayMax {
		return q, 0, true
	}
	late = q.freeAt - now + takes
	q.transmitTime += takes
	return q, late, false
}

// Shape degrades the links from now on, replacing any earlier shaping by the same fault. The
// shapings of different faults combine.
func (n *Net) Shape(fault string, s harness.Shape, links []harness.Link) {
	n.mu.Lock()
	defer n.mu.Unlock()

	n.removeShaping(fault)
	sh := &shaping{
		fault:    fault,
		hash:     fate.String(fault),
		shape:    s,
		affected: map[harness.Link]uint64{},
		queues:   map[harness.Link]rateLimitQueue{},
		sent:     map[harness.Link]sendInstantCounter{},
	}

	n.shapes[fault] = sh
	for _, l := range links {
		sh.affected[l] = 0
		n.shaped[l] = append(n.shaped[l], sh)
		slices.SortFunc(n.shaped[l], func(a, b *shaping) int { return cmp.Compare(a.fault, b.fault) })
	}
}

// Unshape removes one fault's shaping and discards its counts. It ignores an unknown fault.
func (n *Net) Unshape(fault string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.removeShaping(fault)
}

func (n *Net) removeShaping(fault string) {
	sh := n.shapes[fault]
	if sh == nil {
		return
	}
	delete(n.shapes, fault)
	for l := range sh.affected {
		n.shaped[l] = slices.DeleteFunc(n.shaped[l], func(other *shaping) bool { return other == sh })
		if len(n.shaped[l]) == 0 {
			delete(n.shaped, l)
		}
	}
}

// Shaped counts the packets that the fault has affected, including retransmissions but not probes.
// It returns nil for an unknown fault.
func (n *Net) Shaped(fault string) map[harness.Link]uint64 {
	n.mu.Lock()
	defer n.mu.Unlock()
	sh := n.shapes[fault]
	if sh == nil {
		return nil
	}
	out := make(map[harness.Link]uint64, len(sh.affected))
	maps.Copy(out, sh.affected)
	return out
}

// Parameters of reordering and rate limiting.
const (
	reorderDelayMin = 10 * time.Millisecond // minimum delay of a reordered packet
	reorderDelayMax = 50 * time.Millisecond // maximum delay of a reordered packet
	queueDelayMax   = time.Second           // a packet that would queue longer is dropped
	headersBytes    = 80                    // overhead per packet
)

// packetEffects is the combined effect of the shapings on one packet.
type packetEffects struct {
	delay      time.Duration
	lost       bool
	duplicated bool // it arrives twice
}

// applyShaping applies a link's shapings to a packet that is sent now. Corruption counts as loss,
// because checksums detect it. The receiving kernel hides reordering and duplication, so those
// affect only latency. The caller holds n.mu.
func (n *Net) applyShaping(l harness.Link, name uint64, size int, count bool) (sum packetEffects) {
	now := n.now()
	for _, sh := range n.shaped[l] {
		s := sh.shape
		chance := func(p float64, decision uint64) bool {
			return p > 0 && fate.Chance(p, fate.Hash(n.opts.Seed, decision, sh.hash, hashLink(l), uint64(now), name))
		}
		t := packetEffects{
			delay: s.Delay, lost: chance(s.Loss, 'x') || chance(s.Corrupt, 'c'),
			duplicated: chance(s.Duplicate, 'd'),
		}
		if s.Jitter > 0 {
			t.delay += fate.Between(0, s.Jitter, fate.Hash(n.opts.Seed, 'j', sh.hash, hashLink(l), uint64(now), name))
		}
		if chance(s.Reorder, 'o') {
			t.delay += fate.Between(reorderDelayMin, reorderDelayMax,
				fate.Hash(n.opts.Seed, 'q', sh.hash, hashLink(l), uint64(now), name))
		}

		if s.Nth > 0 && count {
			if last := sh.sent[l]; last.count == 0 || last.at < now {
				sh.sent[l] = sendInstantCounter{now, last.count + 1}
			}
			t.lost = t.lost || sh.sent[l].count%s.Nth == 0
		}

		if s.Rate > 0 && count && !t.lost { // probes are exempt from the rate limit
			var late time.Duration
			takes := time.Duration(int64(size+headersBytes) * int64(time.Second) / s.Rate)
			sh.queues[l], late, t.lost = sh.queues[l].enqueue(now, takes)
			t.delay += late
		}
		if count && t != (packetEffects{}) {
			sh.affected[l]++
		}

		sum.delay += t.delay
		sum.lost = sum.lost || t.lost
		sum.duplicated = sum.duplicated || t.duplicated
	}
	return sum
}
