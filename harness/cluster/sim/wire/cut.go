package wire

import (
	"cmp"
	"context"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/cluster/sim/fate"
)

// A cut holds the links that one fault blocks, and their counts of dropped packets.
type cut struct {
	links   map[harness.Link]bool
	dropped map[harness.Link]uint64
}

// Cut drops every packet on the links from now on, including those in flight. Faults may overlap.
// A second Cut for the same fault adds links.
func (n *Net) Cut(fault string, links []harness.Link) {
	n.mu.Lock()
	defer n.mu.Unlock()
	c := n.cuts[fault]
	if c == nil {
		c = &cut{links: map[harness.Link]bool{}, dropped: map[harness.Link]uint64{}}
		n.cuts[fault] = c
	}
	for _, l := range links {
		c.links[l] = true
	}
}

// Mend unblocks one fault's links and discards its counts. It ignores an unknown fault.
func (n *Net) Mend(fault string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	delete(n.cuts, fault)
}

// Dropped counts the packets that the fault has dropped, including retransmissions but not probes.
// It returns nil for an unknown fault.
func (n *Net) Dropped(fault string) map[harness.Link]uint64 {
	n.mu.Lock()
	defer n.mu.Unlock()
	c := n.cuts[fault]
	if c == nil {
		return nil
	}
	out := make(map[harness.Link]uint64, len(c.links))
	for l := range c.links {
		out[l] = c.dropped[l]
	}
	return out
}

// lose reports whether the link is blocked. If count is set, every fault that blocks it counts the
// packet. The caller holds n.mu.
func (n *Net) lose(l harness.Link, count bool) (lost bool) {
	if len(n.cuts) == 0 {
		return false
	}
	l = n.crowded(l)
	for _, c := range n.cuts {
		if c.links[l] {
			lost = true
			if count {
				c.dropped[l]++
			}
		}
	}
	return lost
}

// crowded replaces each end of a link by its group, if it has one; see Options.Crowd.
func (n *Net) crowded(l harness.Link) harness.Link {
	if n.opts.Crowd == nil {
		return l
	}
	return harness.Link{From: cmp.Or(n.opts.Crowd(l.From), l.From), To: cmp.Or(n.opts.Crowd(l.To),
		l.To)}
}

// probesMax is the number of echoes per probe, so that a lossy link is not mistaken for a blocked
// one.
const probesMax = 3

// Probe sends up to three echoes over the link, one after the other, and reports whether one
// arrived. Kernels handle echoes, so the process at the other end need not be running.
func (n *Net) Probe(ctx context.Context, l harness.Link) (bool, error) {
	for i := range uint64(probesMax) {
		n.mu.Lock()
		name := fate.Hash('p', i)
		effects, lost := n.disturb(l, name, 0, false), n.lose(l, false)
		n.mu.Unlock()
		lost = lost || effects.lost
		timer := time.NewTimer(n.latency(l, name, effects.late))
		select {
		case <-ctx.Done():
			timer.Stop()
			return false, ctx.Err()
		case <-timer.C:
		}
		n.mu.Lock()
		lost = lost || n.lose(l, false)
		n.mu.Unlock()
		if !lost {
			return true, nil
		}
	}
	return false, nil
}
