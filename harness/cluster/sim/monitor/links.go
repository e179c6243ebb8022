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

// prompt is less than the time after which a node looks for another one than it has asked.
const prompt = 200 * time.Millisecond

// A link is what a life has experienced of a peer. Gossip and questions for the time do not
// count, as for the detector.
type link struct {
	open   []*call
	used   time.Duration // when a call began or ended last
	listed time.Duration // when it last sent a page of keys
	clean  time.Duration // since when all have succeeded promptly; 0: the last has not
	// when it last showed its hash tree of a partition
	compared map[ring.Partition]time.Duration
	ready    uint64 // the first version of the layout under which it let tombstones go
	handoff  handoff
}

// A call is one of a node to another.
type call struct {
	to           store.NodeID
	asks, answer any           // no answer: it is open, or has failed
	began, ended time.Duration // 0: it is open
}

func (l *life) link(to store.NodeID) *link {
	if l.links[to] == nil {
		l.links[to] = &link{
			used: l.now, compared: map[ring.Partition]time.Duration{},
		}
	}
	return l.links[to]
}

// trusts reports whether a life has had no reason to avoid a node since some time.
func (l *life) trusts(n store.NodeID, since time.Duration) bool {
	k := l.links[n]
	return n == l.ID || k != nil && 0 < k.clean && k.clean < since &&
		(len(k.open) == 0 || l.now-k.open[0].began < prompt)
}

// calls notes the begin of a call, and returns what notes its end.
func (l *life) calls(ctx context.Context, to store.NodeID, asks any) func(answer any, err error) {
	c, k := &call{to: to, asks: asks}, (*link)(nil)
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
				l.received(asks, answer, k)
			}
			if err != nil || l.now-c.began >= prompt {
				k.clean = 0
				return
			}
			c.answer, k.clean = answer, cmp.Or(k.clean, l.now)
		})
	}
}

// errPlain ends a call that a stream did not take. It is made again as an ordinary one.
var errPlain = errors.New("no stream")
