package inject

import (
	"net/netip"
	"slices"
	"sync/atomic"

	"cartwheel/harness"
)

// A Node is the network namespace of one node of a store.
type Node struct {
	Shell Shell // runs in the namespace
	// Inspector sends probes, and reads the counters unless iptables has the legacy backend. If it is
	// nil the shell does both, but starts processes for that.
	Inspector *Inspector
	Location  atomic.Pointer[Location]

	shaper *agentProcess // nil until a fault needs one; guarded by the lock of Links
}

// A Location is where a node is on the network. It is immutable: a node that moves gets a new one.
type Location struct {
	Addresses []Address // at which other nodes reach it; the first is IPv4
	Clients   ClientPath
	Endpoint  string // host:port that clients connect to
	Admin     string // host:port for the harness's own requests; empty: Endpoint

	// NamespaceCreatedAt is when the namespace was created, for backends whose nodes can lose
	// theirs. It is empty while the node has none.
	NamespaceCreatedAt string
}

// An Address is an IP address on a network. Only real hosts have IPv6 addresses here.
type Address struct {
	Network string // network id; two nodes can communicate only on a shared network
	IP      netip.Addr
}

// IP is the node's first address.
func (n *Node) IP() netip.Addr { return n.Location.Load().Addresses[0].IP }

// markNamespaceLost records that the node has lost its namespace. It sets the node's addresses to
// 0.0.0.0, which matches no packet, so that its peers keep their rules and counters for it.
func (n *Node) markNamespaceLost() {
	at := *n.Location.Load()
	at.Addresses, at.NamespaceCreatedAt = slices.Clone(at.Addresses), ""
	for i := range at.Addresses {
		at.Addresses[i].IP = netip.IPv4Unspecified()
	}
	n.Location.Store(&at)
}

// Disconnect ends the processes of the node's shell and inspector. Their next request starts them
// again.
func (n *Node) Disconnect() {
	n.Shell.Close()
	n.Inspector.Close()
}

// close disconnects from the node, and ends its shaper.
func (n *Node) close() {
	n.Disconnect()
	n.stopShaper()
}

// peers returns one peer for each of the node's addresses.
func (at *Location) peers(id harness.NodeID) (all []peer) {
	for i, a := range at.Addresses {
		all = append(all, peer{node: id, address: a.IP, index: i})
	}
	return all
}

// reachableAddresses lists the addresses of another node that are on a network of this one. It
// omits link-local IPv6 addresses, which cannot be probed without naming an interface.
func (at *Location) reachableAddresses(other *Location) (all []netip.Addr) {
	for _, to := range other.Addresses {
		shared := func(a Address) bool { return a.Network == to.Network }
		needsZone := to.IP.Is6() && to.IP.IsLinkLocalUnicast()
		if slices.ContainsFunc(at.Addresses, shared) && !needsZone {
			all = append(all, to.IP)
		}
	}
	return all
}
