package netns

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/netip"

	"cartwheel/nemesis/inject/requests"
)

// The operations of a [Request].
const (
	ReadCounters  = "counters"
	ListListeners = "listeners"
	SendProbes    = "probe"
)

// A Request is a line of JSON for [Serve].
type Request struct {
	Op string           `json:"op"`
	To []netip.AddrPort `json:"to,omitempty"` // each gets a datagram from SendProbes
}

// A Reply answers a [Request].
type Reply struct {
	// Counters has the packet counts of the rules in the IPv4 mangle table, by their comments.
	Counters  map[string]uint64 `json:"counters,omitempty"`
	Listeners []Listener        `json:"listeners,omitempty"`
}

// Serve answers each [Request] on in with a [Reply] on out, until in is closed or ctx ends.
func Serve(ctx context.Context, in io.Reader, out io.Writer) error {
	var counters counterReader
	defer counters.close()

	return requests.Serve(ctx, in, out, func(q Request) (r Reply, err error) {
		switch q.Op {
		case ReadCounters:
			r.Counters, err = counters.read()
		case ListListeners:
			r.Listeners, err = listListeners()
		case SendProbes:
			sendProbes(q.To)
		default:
			err = fmt.Errorf("no operation %q", q.Op)
		}
		return r, err
	})
}

// sendProbes ignores a closed port or a missing route: the receiver's counters show what arrived.
func sendProbes(to []netip.AddrPort) {
	for _, address := range to {
		if conn, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(address)); err == nil {
			_, _ = conn.Write([]byte("probe\n"))
			_ = conn.Close()
		}
	}
}
