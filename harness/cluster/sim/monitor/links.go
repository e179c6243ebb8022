package monitor

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"cartwheel/store"
	"cartwheel/store/ring"
	"cartwheel/store/storepb"
)

// prompt is a latency below which a node has no reason to try another peer.
const prompt = 200 * time.Millisecond

// A link records a process's calls to one peer. Like the failure detector, it ignores gossip and
// clock queries.
type link struct {
	open   []*call
	used   time.Duration // when a call last began or ended
	listed time.Duration // when the peer last returned a page of keys
	clean  time.Duration // since when all calls have succeeded promptly; 0 if the last one did not
	// When the peer last returned its hash tree of each partition.
	compared map[ring.Partition]time.Duration
	ready    uint64 // first layout version under which the peer agreed to collect tombstones
	handoff  handoff
}

// A call is an RPC from one node to another.
type call struct {
	to           store.NodeID
	req, answer  any           // answer is nil while the call is open, or if it failed or was slow
	began, ended time.Duration // ended is 0 while the call is open
}

func (l *life) link(to store.NodeID) *link {
	if l.links[to] == nil {
		l.links[to] = &link{
			used: l.now, compared: map[ring.Partition]time.Duration{},
		}
	}
	return l.links[to]
}

// trusts reports whether all of the process's calls to node n have succeeded promptly since before
// the given time. It then has no reason to avoid n.
func (l *life) trusts(n store.NodeID, since time.Duration) bool {
	k := l.links[n]
	return n == l.ID || k != nil && 0 < k.clean && k.clean < since &&
		(len(k.open) == 0 || l.now-k.open[0].began < prompt)
}

// calls records the start of an outgoing call, and returns a function that records its end.
func (l *life) calls(ctx context.Context, to store.NodeID, req any) func(answer any, err error) {
	c, k := &call{to: to, req: req}, (*link)(nil)
	l.see(func() {
		k, c.began = l.link(to), l.now
		l.checkCall(c, k, store.RequestOf(ctx) != "")
		k.open, k.used = append(k.open, c), l.now
		if r := l.requests[store.RequestOf(ctx)]; r != nil {
			r.calls = append(r.calls, c)
		}
	})
	return func(answer any, err error) {
		if p, is := answer.(*storepb.PingReply); is && p.GetId() != string(to) {
			err = store.ErrElsewhere
		}
		l.see(func() {
			k.open = slices.DeleteFunc(k.open, func(o *call) bool { return o == c })
			c.ended, k.used = l.now, l.now
			if err == nil {
				l.received(req, answer, k)
			}
			if err != nil || l.now-c.began >= prompt {
				k.clean = 0
				return
			}
			c.answer, k.clean = answer, cmp.Or(k.clean, l.now)
		})
	}
}

// errPlain marks a call that the stream did not handle. It is retried as a unary call.
var errPlain = errors.New("no stream")
