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

// HedgeP95 is the value of Options.HedgeAfter that hedges reads which exceed the 95th percentile of
// recent read latencies.
const HedgeP95 time.Duration = -1

const (
	latencyWindow     = 128 // number of recent reads
	latencySamplesMin = 20  // reads needed before HedgeP95 takes effect
	hedgeBurst        = 10  // most hedges in a row; every ten reads earn one more
)

// A hedger decides when to hedge a read. It limits hedges to one in ten reads: if the whole
// cluster is slow, more requests would make it slower.
type hedger struct {
	mu           sync.Mutex // guards the fields below; never held during a wait
	latencies    []time.Duration
	next         int // index in took to replace next
	budgetTenths int // hedge budget in tenths of a hedge; at most 10*hedgeBurst
}

// delay returns how long to wait before a read that starts now is hedged. false: do not hedge it.
func (p *hedger) delay(after time.Duration) (time.Duration, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.budgetTenths = min(p.budgetTenths+1, 10*hedgeBurst)
	switch {
	case after == HedgeP95 && len(p.latencies) >= latencySamplesMin:
		sorted := slices.Sorted(slices.Values(p.latencies))
		return sorted[len(sorted)*95/100], true
	case after > 0:
		return after, true
	}
	return 0, false
}

// trySpend reports whether a hedge is allowed now, and counts it.
func (p *hedger) trySpend() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.budgetTenths < 10 {
		return false
	}
	p.budgetTenths -= 10
	return true
}

func (p *hedger) recordLatency(took time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.latencies) < latencyWindow {
		p.latencies = append(p.latencies, took)
		return
	}
	p.latencies[p.next] = took
	p.next = (p.next + 1) % latencyWindow
}

// hedgedRead sends a get. If it takes long, hedgedRead asks a second node, too, and returns the
// first answer (hedged request; J. Dean, L. Barroso, "The Tail at Scale", 2013). A read that fails
// early is not hedged, because it has already tried other nodes where that helps.
func (c *Client) hedgedRead(ctx context.Context, ri routingInfo, r *storepb.GetRequest) (*storepb.GetReply, error) {
	endpoints := c.route(ri)
	began := c.opts.Clock.Now()
	delay, hedge := c.hedger.delay(c.opts.HedgeAfter)
	if !hedge || len(endpoints) < 2 {
		reply, err := c.readFrom(ctx, ri, endpoints, r)
		if err == nil {
			c.hedger.recordLatency(c.opts.Clock.Now().Sub(began))
		}
		return reply, err
	}

	ctx, cancel := context.WithCancel(ctx)
	defer cancel() // cancels the slower read

	type readResult struct {
		second bool
		reply  *storepb.GetReply
		err    error
	}

	answers := make(chan readResult, 2)
	startRead := func(second bool, endpoints []endpoint) {
		c.work.Go(func() {
			reply, err := c.readFrom(ctx, ri, endpoints, r)
			answers <- readResult{second, reply, err}
		})
	}
	startRead(false, endpoints)
	late := time.NewTimer(delay)
	defer late.Stop()

	var failures error
	for running := 1; running > 0; {
		select {
		case rr := <-answers:
			running--
			if rr.err == nil {
				if rr.second {
					c.hedgeWins.Add(1)
				}
				c.hedger.recordLatency(c.opts.Clock.Now().Sub(began))
				return rr.reply, nil
			}
			failures = errors.Join(failures, rr.err)
		case <-late.C:
			if c.hedger.trySpend() {
				c.hedges.Add(1)
				running++
				startRead(true, endpoints[1:])
			}
		}
	}
	return nil, failures
}

func (c *Client) readFrom(
	ctx context.Context, ri routingInfo, endpoints []endpoint, r *storepb.GetRequest,
) (reply *storepb.GetReply, err error) {
	err = c.tryEndpoints(ctx, ri, endpoints, func(ctx context.Context, conn grpc.ClientConnInterface) (err error) {
		reply, err = storepb.NewKVClient(conn).Get(ctx, r)
		return err
	})
	return reply, err
}
