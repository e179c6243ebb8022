package inject

import (
	"context"
	"net/netip"
	"strings"

	"cartwheel/nemesis/inject/netns"
)

// An Inspector probes and reads a node's network namespace through the shaper, see package netns.
// Unlike a [Shell] it starts no process for a request.
type Inspector struct{ agent *agentProcess }

// NewInspector returns an inspector. Its process starts with the first request, and again if it is
// lost. open must find the shaper at /shaper.
func NewInspector(open Opener) *Inspector {
	return &Inspector{newAgentProcess(open, "/shaper", "inspect")}
}

// Close ends the process. The inspector may be nil.
func (in *Inspector) Close() {
	if in != nil {
		in.agent.close()
	}
}

// Listeners lists the TCP sockets that listen.
func (in *Inspector) Listeners(ctx context.Context) ([]netns.Listener, error) {
	reply, err := in.sendRequest(ctx, netns.Request{Op: netns.ListListeners})
	return reply.Listeners, err
}

// readCounters returns what [parseCounters] returns for the rules of IPv4.
func (in *Inspector) readCounters(ctx context.Context) (map[string]uint64, error) {
	reply, err := in.sendRequest(ctx, netns.Request{Op: netns.ReadCounters})
	if err != nil {
		return nil, err
	}
	if _, ok := reply.Counters[jumpMark]; !ok {
		return nil, ErrRulesGone
	}

	counts := map[string]uint64{}
	for mark, n := range reply.Counters {
		if strings.HasPrefix(mark, markPrefix) {
			counts[withoutAddressIndex(mark)] += n
		}
	}
	return counts, nil
}

func (in *Inspector) sendProbes(ctx context.Context, to []netip.Addr) error {
	q := netns.Request{Op: netns.SendProbes}
	for _, a := range to {
		q.To = append(q.To, netip.AddrPortFrom(a, probePort))
	}
	_, err := in.sendRequest(ctx, q)
	return err
}

func (in *Inspector) sendRequest(ctx context.Context, q netns.Request) (netns.Reply, error) {
	reply, err := askServer[netns.Reply](ctx, in.agent, q)
	if err != nil { // the process may have ended with its container, which runs again
		reply, err = askServer[netns.Reply](ctx, in.agent, q)
	}
	return reply, err
}
