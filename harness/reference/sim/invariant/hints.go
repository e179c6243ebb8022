package invariant

import (
	"cmp"
	"slices"
	"time"

	"cartwheel/store"
	"cartwheel/store/storepb"
)

const (
	handsOffWithin        = 3 * time.Second
	hintRate              = 10 << 20 // the store's default, in bytes per second
	hintRateBackoffFactor = 16       // the factor by which the rate drops after a failure
)

// A handoff tracks a process's delivery of hints to one owner.
type handoff struct {
	// The latest request for leaves in the current anti-entropy round. Writes to that partition
	// may be repairs rather than hints.
	lastLeavesRequest *storepb.TreeLeavesRequest
	rateLimitedUntil  time.Duration // when the rate limit catches up with the bytes sent
	sent              []*peerCall
}

// hintSendTime returns the time that sending these bytes takes at the hint rate limit.
func (ps *processState) hintSendTime(bytes int) time.Duration {
	rate := cmp.Or(ps.config.HintRateBytes, hintRate)
	return time.Duration(bytes) * time.Second / time.Duration(rate)
}

// checkHintRateLimit verifies that hints are sent within their rate limit.
func (ps *processState) checkHintRateLimit(c *peerCall, q *storepb.ReplicaMergeRequest, h *handoff) {
	hint := ps.copies[store.Key(q.GetKey())][c.to]
	if hint == nil {
		return
	}
	repairs := h.lastLeavesRequest != nil && h.lastLeavesRequest.GetPartition() == uint32(hint.Partition)
	if h.sent = append(h.sent, c); repairs || ps.newestLayout > 1 {
		return
	}
	if h.rateLimitedUntil > ps.now+time.Second {
		ps.recordViolation(limitsHold, "it sends %s hints faster than their rate allows", c.to)
	}
	// Count only half, because a call that falls back from the stream is observed twice.
	h.rateLimitedUntil = max(h.rateLimitedUntil, ps.now-time.Second) + ps.hintSendTime(len(q.GetState())/2)
}

// checkHintSizeAndDelay verifies that hints stay within their size limit, and are delivered
// promptly while their owner is responsive.
func (ps *processState) checkHintSizeAndDelay() {
	if ps.hints == 0 {
		for _, k := range ps.links {
			k.handoff.sent = nil
		}
		return
	}

	size, oldest := map[store.NodeID]uint64{}, map[store.NodeID]time.Duration{}
	for c := range ps.copiesHeldBefore(ps.now) {
		if c.Target != "" {
			size[c.Target] += uint64(c.sizeBytes)
			oldest[c.Target] = min(cmp.Or(oldest[c.Target], c.since), c.since)
		}
	}

	for owner, since := range oldest {
		if most := ps.config.HintSizeBytesMax / 2; 0 < most && most < size[owner] {
			ps.recordViolation(limitsHold, "it keeps more than %d bytes of hints for %s", most, owner)
		}
		if ps.newestLayout == 1 && ps.isPeerResponsive(owner, ps.now) &&
			ps.handoffIdleTime(ps.links[owner], since) > handsOffWithin {
			ps.recordViolation(hintsAreDelivered, "its hints for %s have waited for %v while that node answers",
				owner, handsOffWithin)
		}
	}
}

// handoffIdleTime returns how long, after since, the node could have sent hints over a link but did
// not. Each delivery gets a time allowance, because background work may be throttled.
func (ps *processState) handoffIdleTime(k *peerCallHistory, since time.Duration) time.Duration {
	since, each := max(since, k.healthySince, ps.LastPaused()), promptLatency/2
	if ps.config.AdmissionTarget > 0 {
		each = handsOffWithin
	}
	idle := ps.now - since
	for _, c := range slices.Backward(k.handoff.sent) {
		q := c.req.(*storepb.ReplicaMergeRequest)
		idle -= each + 2*hintRateBackoffFactor*ps.hintSendTime(len(q.GetKey())+len(q.GetState()))
		if c.began < since {
			break
		}
	}
	return idle
}
