package client

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"google.golang.org/grpc"

	"cartwheel/store/storepb"
)

// HedgeP95, as Options.HedgeAfter, hedges reads that exceed the 95th percentile of recent read
// latencies.
const HedgeP95 time.Duration = -1

const (
	latencyWindow = 128 // number of recent reads
	latencyFewest = 20  // reads needed before HedgeP95 takes effect
	hedgeBurst    = 10  // most hedges in a row; every ten reads earn one more
)

// A hedger decides when to hedge a read. It limits hedges to one in ten reads: if the whole
// cluster is slow, more requests would make it slower.
type hedger struct {
	mu     sync.Mutex // guards the fields below; never held during a wait
	took   []time.Duration
	next   int // index in took to replace next
	tenths int // hedge budget in tenths of a hedge; at most 10*hedgeBurst
}

// delay returns how long to wait before a read that starts now is hedged. false: do not hedge it.
func (p *hedger) delay(after time.Duration) (time.Duration, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.tenths = min(p.tenths+1, 10*hedgeBurst)
	switch {
	case after == HedgeP95 && len(p.took) >= latencyFewest:
		sorted := slices.Sorted(slices.Values(p.took))
		return sorted[len(sorted)*95/100], true
	case after > 0:
		return after, true
	}
	return 0, false
}

// spend reports whether a hedge is allowed now, and counts it.
func (p *hedger) spend() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.tenths < 10 {
		return false
	}
	p.tenths -= 10
	return true
}

// note records the latency of a read.
func (p *hedger) note(took time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.took) < latencyWindow {
		p.took = append(p.took, took)
		return
	}
	p.took[p.next] = took
	p.next = (p.next + 1) % latencyWindow
}

// read sends a get. If it takes long, read asks a second node, too, and returns the first answer
// (hedged request; J. Dean, L. Barroso, "The Tail at Scale", 2013). A read that fails early is not
// hedged, because it has already tried other nodes where that helps.
func (c *Client) read(ctx context.Context, t target, r *storepb.GetRequest) (*storepb.GetReply,
	error,
) {
	stops := c.route(t)
	began := c.opts.Clock.Now()
	delay, hedge := c.hedger.delay(c.opts.HedgeAfter)
	if !hedge || len(stops) < 2 {
		reply, err := c.readFrom(ctx, t, stops, r)
		if err == nil {
			c.hedger.note(c.opts.Clock.Now().Sub(began))
		}
		return reply, err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel() // cancels the slower read
	type answer struct {
		second bool
		reply  *storepb.GetReply
		err    error
	}
	answers := make(chan answer, 2)
	ask := func(second bool, stops []stop) {
		c.work.Go(func() {
			reply, err := c.readFrom(ctx, t, stops, r)
			answers <- answer{second, reply, err}
		})
	}
	ask(false, stops)
	late := time.NewTimer(delay)
	defer late.Stop()
	var failures error
	for running := 1; running > 0; {
		select {
		case a := <-answers:
			running--
			if a.err == nil {
				if a.second {
					c.hedgeWins.Add(1)
				}
				c.hedger.note(c.opts.Clock.Now().Sub(began))
				return a.reply, nil
			}
			failures = errors.Join(failures, a.err)
		case <-late.C:
			if c.hedger.spend() {
				c.hedges.Add(1)
				running++
				ask(true, stops[1:])
			}
		}
	}
	return nil, failures
}

func (c *Client) readFrom(ctx context.Context, t target, stops []stop,
	r *storepb.GetRequest,
) (reply *storepb.GetReply, err error) {
	err = c.walk(ctx, t, stops, func(ctx context.Context,
		conn grpc.ClientConnInterface,
	) (err error) {
		reply, err = storepb.NewKVClient(conn).Get(ctx, r)
		return err
	})
	return reply, err
}
