package docker

import (
	"context"
	"net"
	"net/netip"
	"os"
	"strconv"
	"strings"

	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/client"

	"cartwheel/nemesis/inject"
)

// localNetwork describes how this machine can reach containers.
type localNetwork struct {
	isLocalAddress func(netip.Addr) bool   // reports whether an address is this machine's
	bridges        map[string]netip.Prefix // this machine's address on each network's bridge
	// isDockerDesktop says that the engine is Docker Desktop. It forwards a port that is published
	// on all addresses from an address that cannot be known (docker/desktop-feedback#255), so no
	// rule could match the clients. Ports on the loopback address arrive from the gateway.
	isDockerDesktop bool
}

// inspectLocalNetwork inspects this machine's interfaces. It identifies a network's bridge by its
// name, which contains the network's ID. An address is not enough: if the engine runs in a virtual
// machine, the same address may belong to the LAN.
func inspectLocalNetwork(ctx context.Context, cli *client.Client) (localNetwork, error) {
	l := localNetwork{bridges: map[string]netip.Prefix{}}
	info, err := cli.Info(ctx)
	if err != nil {
		return l, err
	}

	l.isDockerDesktop = strings.Contains(info.OperatingSystem, "Docker Desktop")
	networks, err := cli.NetworkList(ctx, network.ListOptions{})
	if err != nil {
		return l, err
	}

	addresses, err := net.InterfaceAddrs()
	if err != nil {
		return l, err
	}

	localAddresses := map[netip.Addr]bool{}
	for _, a := range addresses {
		if p, err := netip.ParsePrefix(a.String()); err == nil {
			localAddresses[p.Addr()] = true
		}
	}

	l.isLocalAddress = func(a netip.Addr) bool { return a.IsLoopback() || localAddresses[a] }
	for _, n := range networks {
		name := n.Options["com.docker.network.bridge.name"]
		if name == "" && len(n.ID) >= 12 {
			name = "br-" + n.ID[:12]
		}

		bridge, err := net.InterfaceByName(name)
		if err != nil || n.Driver != "bridge" {
			continue
		}

		bridgeAddresses, err := bridge.Addrs()
		if err != nil {
			return l, err
		}

		for _, a := range bridgeAddresses {
			p, err := netip.ParsePrefix(a.String())
			if err == nil && p.Addr().Is4() && networkContains(n, p.Addr()) {
				l.bridges[n.ID] = p
			}
		}
	}
	return l, nil
}

// hasProxyInEnv reports whether the environment names a proxy. Clients and scripts would send it
// their requests to containers, since NO_PROXY usually lists only the loopback address.
func hasProxyInEnv() bool {
	for _, name := range []string{"http_proxy", "https_proxy", "all_proxy", "grpc_proxy"} {
		if os.Getenv(name)+os.Getenv(strings.ToUpper(name)) != "" {
			return true
		}
	}
	return false
}

// networkContains reports whether an address is in one of the network's subnets.
func networkContains(n network.Summary, a netip.Addr) bool {
	for _, c := range n.IPAM.Config {
		if p, err := netip.ParsePrefix(c.Subnet); err == nil && p.Contains(a) {
			return true
		}
	}
	return false
}

// publishedAddress returns the address at which this machine can reach c's published port.
func (l localNetwork) publishedAddress(c userContainer, port int) (string, bool) {
	for _, at := range c.ports[port] {
		host := at.Addr()
		if l.isDockerDesktop && !host.IsLoopback() {
			continue
		}
		if host.IsUnspecified() {
			host = netip.AddrFrom4([4]byte{127, 0, 0, 1})
		}
		if l.isLocalAddress(host) {
			return net.JoinHostPort(host.String(), strconv.Itoa(int(at.Port()))), true
		}
	}
	return "", false
}

// directAddress returns c's own address, if this machine is on one of its networks.
func (l localNetwork) directAddress(c userContainer, port int) (string, bool) {
	for _, e := range c.endpoints {
		if bridge, on := l.bridges[e.network]; on && bridge.Contains(e.address) {
			return net.JoinHostPort(e.address.String(), strconv.Itoa(port)), true
		}
	}
	return "", false
}

// describeRoute describes how clients reach c.
func (l localNetwork) describeRoute(c userContainer, port int) string {
	if at, ok := l.publishedAddress(c, port); ok {
		return at + ", where its port is published"
	}
	if at, ok := l.directAddress(c, port); ok {
		return at + ", its own address: this machine is on its network"
	}
	if l.isDockerDesktop && len(c.ports[port]) > 0 {
		return "through a relay container: Docker Desktop hides the source of connections to its published port"
	}
	return "through a relay container: its port is not published, and this machine is not on its network"
}

// location returns c's addresses on sharedNetworks, which it shares with other nodes.
func (c userContainer) location(sharedNetworks map[string]bool, port int) *inject.Location {
	at := &inject.Location{Clients: inject.ClientPath{Port: port}, NamespaceCreatedAt: c.startedAt}
	for _, e := range c.endpoints {
		if sharedNetworks[e.network] {
			at.Addresses = append(at.Addresses, inject.Address{Network: e.network, IP: e.address})
		}
	}
	return at
}

// location is [userContainer.location] plus the endpoint for clients and their source addresses.
func (l localNetwork) location(c userContainer, sharedNetworks map[string]bool, port int) *inject.Location {
	at := c.location(sharedNetworks, port)
	for _, e := range c.endpoints {
		from := e.gateway
		if bridge, on := l.bridges[e.network]; on {
			from = bridge.Addr()
		}
		if from.IsValid() {
			at.Clients.SourceAddrs = append(at.Clients.SourceAddrs, from)
		}
	}

	var reached bool
	if at.Endpoint, reached = l.publishedAddress(c, port); !reached {
		at.Endpoint, _ = l.directAddress(c, port)
	}
	return at
}
