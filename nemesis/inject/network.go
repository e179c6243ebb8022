package inject

import (
	"context"
	"fmt"
	"log/slog"
	"net/netip"

	"cartwheel/harness"
)

// A Site is the network namespace of a node that has one address.
type Site struct {
	Address netip.Addr // IPv4
	// Shell runs in the namespace with NET_ADMIN and NET_RAW, and finds the shaper at /shaper.
	Shell Shell
}

// NetworkOptions describe the nodes n1, n2, ... of a [Network], and their clients.
type NetworkOptions struct {
	Sites           []Site     // at least one
	Port, AdminPort int        // as in [ClientPath]
	Clients         netip.Addr // the clients' source address
	// ProbeConnection attempts a connection to host:port from the Clients address, with a short
	// timeout.
	ProbeConnection func(ctx context.Context, address string)
	Logger          *slog.Logger // default discards
}

// A Network partitions, shapes and probes the links between sites.
type Network struct {
	harness.Partitioner
	harness.Shaper
	links   *Links
	clients ClientPath
}

// NewNetwork installs rules at all sites. They stay until [RemoveRulesScript] runs there.
func NewNetwork(ctx context.Context, o NetworkOptions) (*Network, error) {
	run := o.Sites[0].Shell.Run
	k, err := DetectKernelSupport(ctx, run, func() error {
		_, err := run(ctx, "", "/shaper", "probe")
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("try the packet filter: %w", err)
	}

	w := &Network{clients: ClientPath{[]netip.Addr{o.Clients}, o.Port, o.AdminPort}}
	var ids []harness.NodeID
	nodes := map[harness.NodeID]*Node{}
	for i, site := range o.Sites {
		ids = append(ids, harness.NodeID(fmt.Sprintf("n%d", i+1)))
		nodes[ids[i]] = w.nodeAt(site)
	}

	l := NewLinks(Options{Members: ids, Shapes: k.Shapes, Dial: o.ProbeConnection, Logger: o.Logger})
	l.Start(k.Backend, nodes)
	w.Partitioner, w.Shaper, w.links = l, l, l
	return w, forEachNode(ids, func(_ int, id harness.NodeID) error {
		// l is not shared yet, so no lock is needed
		return l.installNodeRules(ctx, l.running.Load(), id, "")
	})
}

func (w *Network) nodeAt(s Site) *Node {
	n := &Node{Shell: s.Shell}
	n.Location.Store(&Location{
		Addresses: []Address{{IP: s.Address}}, Clients: w.clients,
		Endpoint: netip.AddrPortFrom(s.Address, uint16(w.clients.Port)).String(),
	})
	return n
}

// Move follows a node to another site, with all active faults and their counters. It may be retried
// after an error.
func (w *Network) Move(ctx context.Context, n harness.NodeID, to Site) error {
	return w.links.Move(ctx, n, to.Address, func() (*Node, error) { return w.nodeAt(to), nil })
}

// Close ends the shells and shapers of all sites. It may be called again.
func (w *Network) Close() {
	_ = w.links.Stop(context.Background()) // cannot fail without a deadline
}
