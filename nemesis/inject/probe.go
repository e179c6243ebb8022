package inject

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"sync"
	"time"

	"cartwheel/harness"
	"cartwheel/internal/ctxtime"
)

const (
	// probeRounds is how many times a probe is sent until the receiver sees it. On a bridge
	// network the first attempt arrives, so a probe that is still missing after the last round
	// counts as lost.
	probeRounds = 5
	// dialTimeout limits a probe of the link from clients. A blocked link never answers.
	dialTimeout = 500 * time.Millisecond
)

// sendProbesScript sends a datagram to each address. It ignores a closed port or a missing route:
// the receiver's counters show what arrived.
const sendProbesScript = `for a in "${@:2}"; do echo probe >"/dev/udp/$a/$1" || true; done`

// Probe sends a datagram over each link, and reads from the receiver's counters whether it passed.
// It does not involve the store, and tests each direction separately. If the receiver never sees a
// datagram that the sender's rules counted, the link is reported as blocked. If the sender did not
// count it either, Probe returns an error. For client links see [renderClientRules].
func (l *Links) Probe(ctx context.Context, links []harness.Link) (_ map[harness.Link]bool, err error) {
	defer annotateError(&err, "probe")

	s := l.running.Load()
	if s == nil {
		return nil, ErrNotRunning
	}
	if err := s.validateLinks(links); err != nil {
		return nil, err
	}
	if err := l.probing.Acquire(ctx, 1); err != nil {
		return nil, err
	}
	defer l.probing.Release(1)

	arrived := make(map[harness.Link]bool, len(links))
	for _, link := range links {
		if s.hasBothEnds(link) {
			arrived[link] = false
		}
	}

	unseen := slices.Collect(maps.Keys(arrived))
	before, err := s.readCounters(ctx, NodesOf(unseen))
	if err != nil {
		return nil, err
	}

	for round := range probeRounds {
		if err := l.sendProbes(ctx, s, unseen); err != nil {
			return nil, err
		}

		after, err := s.readCounters(ctx, filteringNodes(slices.Values(unseen)))
		if err != nil {
			return nil, err
		}

		unseen = slices.DeleteFunc(unseen, func(link harness.Link) bool {
			at, from := filteringNode(link), remoteEnd(link)
			increased := func(mark string) bool { return after[at][mark] > before[at][mark] }
			arrived[link] = increased(arrivedMark(from))
			return arrived[link] || increased(probeSeenMark(from))
		})
		if len(unseen) == 0 {
			return arrived, nil
		}
		if !ctxtime.Sleep(ctx, time.Duration(10<<round)*time.Millisecond) {
			return nil, ctx.Err()
		}
	}

	if err := s.checkProbesSent(ctx, unseen, before); err != nil {
		return nil, err
	}
	return arrived, nil
}

// checkProbesSent returns an error unless the sender of each link has sent a probe since the
// counters in before were read.
func (s *nodeSet) checkProbesSent(ctx context.Context, links []harness.Link, before ruleCounters) error {
	now, err := s.readCounters(ctx, NodesOf(links))
	if err != nil {
		return err
	}

	var errs []error
	for _, l := range links {
		switch {
		case l.From == harness.Clients:
			errs = append(errs, fmt.Errorf("no attempt to connect to %s has reached it: do clients connect from %v?",
				l.To, s.locate(l.To).Clients.SourceAddrs))
		case l.To == harness.Clients:
			errs = append(errs, fmt.Errorf("%s did not send its datagram to clients", l.From))
		case now[l.From][probeSentMark(l.To)] <= before[l.From][probeSentMark(l.To)]:
			errs = append(errs, fmt.Errorf("%s did not send its datagram to %s", l.From, l.To))
		}
	}
	return errors.Join(errs...)
}

// NodesOf lists the nodes at either end of the links, sorted and each once.
func NodesOf(links []harness.Link) []harness.NodeID {
	set := map[harness.NodeID]bool{}
	for _, l := range links {
		set[l.From], set[l.To] = true, true
	}
	delete(set, harness.Clients)
	return slices.Sorted(maps.Keys(set))
}

// sendProbes sends one probe over each link, from all senders concurrently.
func (l *Links) sendProbes(ctx context.Context, s *nodeSet, links []harness.Link) error {
	targets := map[harness.NodeID][]netip.Addr{}
	var dials sync.WaitGroup
	defer dials.Wait()

	for _, link := range links {
		from, to := link.From, link.To
		switch harness.Clients {
		case from:
			dials.Go(func() { l.opts.Dial(ctx, s.locate(to).Endpoint) })
		case to:
			targets[from] = append(targets[from], s.locate(from).Clients.SourceAddrs...)
		default:
			targets[from] = append(targets[from], s.locate(from).reachableAddresses(s.locate(to))...)
		}
	}

	return forEachNode(slices.Sorted(maps.Keys(targets)), func(_ int, from harness.NodeID) (err error) {
		defer annotateError(&err, "send from %s", from)
		n := s.node(from)
		if n.Inspector != nil {
			return n.Inspector.sendProbes(ctx, targets[from])
		}

		args := []string{strconv.Itoa(probePort)}
		for _, a := range targets[from] {
			args = append(args, a.String())
		}
		_, err = n.Shell.Run(ctx, "", bashCommand(sendProbesScript, "send", args...)...)
		return err
	})
}

// dialAsClient connects to a node as clients do. Success means nothing, since a proxy may have
// answered: only the node's counters show whether the attempt arrived.
func dialAsClient(ctx context.Context, address string) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	if conn, err := new(net.Dialer).DialContext(ctx, "tcp", address); err == nil {
		_ = conn.Close()
	}
}
