package wire

import (
	"cmp"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/cluster/sim/fate"
)

// A shaping is the traffic shaping that one fault applies to links.
type shaping struct {
	fault string
	name  uint64 // hash of the fault's ID
	shape harness.Shape
	hit   map[harness.Link]uint64 // number of affected packets
	lines map[harness.Link]line   // state of the rate-limited links
	sent  map[harness.Link]sent   // state of the links that drop every nth packet
}

// sent counts the instants at which packets were sent on a link. Simultaneous packets count as
// one, since their order depends on the scheduler.
type sent struct {
	at    time.Duration // the last such instant
	count int
}

// A line is the queue of a rate-limited link. Simultaneous packets wait for earlier ones but not
// for each other, since their order depends on the scheduler. Later packets wait for all of them.
type line struct {
	at   time.Duration // the last instant at which packets were queued
	free time.Duration // when the packets from before that instant have been sent
	due  time.Duration // total transmission time of the packets of that instant
}

// take queues a packet whose transmission takes the given time. It returns the new queue and the
// packet's delay. A packet that would wait longer than queueMax is dropped.
func (q line) take(now, takes time.Duration) (after line, late time.Duration, lost bool) {
	if now > q.at {
		q = line{at: now, free: max(now, q.free+q.due)}
	}
	if q.free-now > queueMax {
		return q, 0, true
	}
	late = q.free - now + takes
	q.due += takes
	return q, late, false
}

// Shape degrades the links from now on, replacing any earlier shaping by the same fault. The
// shapings of different faults combine; see [harness.Shape.With].
func (n *Net) Shape(fault string, s harness.Shape, links []harness.Link) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.unshape(fault)
	sh := &shaping{
		fault: fault, name: fate.String(fault), shape: s,
		hit: map[harness.Link]uint64{}, lines: map[harness.Link]line{},
		sent: map[harness.Link]sent{},
	}
	n.shapes[fault] = sh
	for _, l := range links {
		sh.hit[l] = 0
		n.shaped[l] = append(n.shaped[l], sh)
		slices.SortFunc(n.shaped[l], func(a, b *shaping) int {
			return cmp.Compare(a.fault, b.fault)
		})
	}
}

// Unshape removes one fault's shaping and discards its counts. It ignores an unknown fault.
func (n *Net) Unshape(fault string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.unshape(fault)
}

func (n *Net) unshape(fault string) {
	sh := n.shapes[fault]
	if sh == nil {
		return
	}
	delete(n.shapes, fault)
	for l := range sh.hit {
		n.shaped[l] = slices.DeleteFunc(n.shaped[l], func(other *shaping) bool {
			return other == sh
		})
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
	out := make(map[harness.Link]uint64, len(sh.hit))
	for l, count := range sh.hit {
		out[l] = count
	}
	return out
}

// Parameters of reordering and rate limiting.
const (
	overtakenMin = 10 * time.Millisecond // minimum delay of a reordered packet
	overtakenMax = 50 * time.Millisecond // maximum delay of a reordered packet
	queueMax     = time.Second           // a packet that would queue longer is dropped
	headersBytes = 80                    // overhead per packet
)

// packetEffects is the combined effect of the shapings on one packet.
type packetEffects struct {
	late time.Duration
	lost bool
	twin bool // it arrives twice
}

// disturb applies a link's shapings to a packet that is sent now. Corruption counts as loss,
// because checksums detect it. The receiving kernel hides reordering and duplication, so those
// affect only latency. The caller holds n.mu.
func (n *Net) disturb(l harness.Link, name uint64, size int, count bool) (sum packetEffects) {
	now := n.now()
	for _, sh := range n.shaped[l] {
		s := sh.shape
		chance := func(p float64, decision uint64) bool {
			return p > 0 && fate.Chance(p, fate.Hash(n.opts.Seed, decision, sh.name, linkName(l),
				uint64(now), name))
		}
		t := packetEffects{
			late: s.Delay, lost: chance(s.Loss, 'x') || chance(s.Corrupt, 'c'),
			twin: chance(s.Duplicate, 'd'),
		}
		if s.Jitter > 0 {
			t.late += fate.Between(0, s.Jitter, fate.Hash(n.opts.Seed, 'j', sh.name, linkName(l),
				uint64(now), name))
		}
		if chance(s.Reorder, 'o') {
			t.late += fate.Between(overtakenMin, overtakenMax, fate.Hash(n.opts.Seed, 'q', sh.name,
				linkName(l), uint64(now), name))
		}
		if s.Nth > 0 && count {
			if last := sh.sent[l]; last.count == 0 || last.at < now {
				sh.sent[l] = sent{now, last.count + 1}
			}
			t.lost = t.lost || sh.sent[l].count%s.Nth == 0
		}
		if s.Rate > 0 && count && !t.lost { // probes are exempt from the rate limit
			var late time.Duration
			takes := time.Duration(int64(size+headersBytes) * int64(time.Second) / s.Rate)
			sh.lines[l], late, t.lost = sh.lines[l].take(now, takes)
			t.late += late
		}
		if count && t != (packetEffects{}) {
			sh.hit[l]++
		}
		sum.late += t.late
		sum.lost = sum.lost || t.lost
		sum.twin = sum.twin || t.twin
	}
	return sum
}
