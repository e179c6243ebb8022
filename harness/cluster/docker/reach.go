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

	"cartwheel/internal/fault/inject"
)

// locals describes how this machine can reach containers.
type locals struct {
	own     func(netip.Addr) bool   // reports whether an address is this machine's
	bridges map[string]netip.Prefix // this machine's address on each network's bridge
	// desktop says that the engine is Docker Desktop. It forwards a port that is published on all
	// addresses from an address that cannot be known (docker/desktop-feedback#255), so no rule
	// could match the clients. Ports on the loopback address arrive from the gateway.
	desktop bool
}

// localsOf inspects this machine's interfaces. It identifies a network's bridge by its name, which
// contains the network's ID. An address is not enough: if the engine runs in a virtual machine,
// the same address may belong to the LAN.
func localsOf(ctx context.Context, cli *client.Client) (locals, error) {
	l := locals{bridges: map[string]netip.Prefix{}}
	info, err := cli.Info(ctx)
	if err != nil {
		return l, err
	}
	l.desktop = strings.Contains(info.OperatingSystem, "Docker Desktop")
	networks, err := cli.NetworkList(ctx, network.ListOptions{})
	if err != nil {
		return l, err
	}
	addresses, err := net.InterfaceAddrs()
	if err != nil {
		return l, err
	}
	mine := map[netip.Addr]bool{}
	for _, a := range addresses {
		if p, err := netip.ParsePrefix(a.String()); err == nil {
			mine[p.Addr()] = true
		}
	}
	l.own = func(a netip.Addr) bool { return a.IsLoopback() || mine[a] }
	for _, n := range networks {
		name := n.Options["com.docker.network.bridge.name"]
		if name == "" && len(n.ID) >= 12 {
			name = "br-" + n.ID[:12]
		}
		bridge, err := net.InterfaceByName(name)
		if err != nil || n.Driver != "bridge" {
			continue
		}
		on, err := bridge.Addrs()
		if err != nil {
			return l, err
		}
		for _, a := range on {
			p, err := netip.ParsePrefix(a.String())
			if err == nil && p.Addr().Is4() && within(n, p.Addr()) {
				l.bridges[n.ID] = p
			}
		}
	}
	return l, nil
}

// proxied reports whether the environment names a proxy. Clients and scripts would send it their
// requests to containers, since NO_PROXY usually lists only the loopback address.
func proxied() bool {
	for _, name := range []string{"http_proxy", "https_proxy", "all_proxy", "grpc_proxy"} {
		if os.Getenv(name)+os.Getenv(strings.ToUpper(name)) != "" {
			return true
		}
	}
	return false
}

// within reports whether an address is in one of the network's subnets.
func within(n network.Summary, a netip.Addr) bool {
	for _, c := range n.IPAM.Config {
		if p, err := netip.ParsePrefix(c.Subnet); err == nil && p.Contains(a) {
			return true
		}
	}
	return false
}

// published returns the address at which this machine can reach g's published port.
func (l locals) published(g guest, port int) (string, bool) {
	for _, at := range g.ports[port] {
		host := at.Addr()
		if l.desktop && !host.IsLoopback() {
			continue
		}
		if host.IsUnspecified() {
			host = netip.AddrFrom4([4]byte{127, 0, 0, 1})
		}
		if l.own(host) {
			return net.JoinHostPort(host.String(), strconv.Itoa(int(at.Port()))), true
		}
	}
	return "", false
}

// direct returns g's own address, if this machine is on one of its networks.
func (l locals) direct(g guest, port int) (string, bool) {
	for _, e := range g.ends {
		if bridge, on := l.bridges[e.network]; on && bridge.Contains(e.address) {
			return net.JoinHostPort(e.address.String(), strconv.Itoa(port)), true
		}
	}
	return "", false
}

// how describes how clients reach g.
func (l locals) how(g guest, port int) string {
	if at, is := l.published(g, port); is {
		return at + ", where its port is published"
	}
	if at, is := l.direct(g, port); is {
		return at + ", its own address: this machine is on its network"
	}
	if l.desktop && len(g.ports[port]) > 0 {
		return "through a relay container: Docker Desktop hides the source of connections to its published port"
	}
	return "through a relay container: its port is not published, and this machine is not on its network"
}

// location returns g's addresses on the networks in meet, which it shares with other nodes.
func (g guest) location(meet map[string]bool, port int) *inject.Location {
	at := &inject.Location{Clients: inject.ClientPath{Port: port}, Since: g.since}
	for _, e := range g.ends {
		if meet[e.network] {
			at.Addresses = append(at.Addresses, inject.Address{Network: e.network, IP: e.address})
		}
	}
	return at
}

// location is [guest.location] plus the endpoint for clients and their source addresses.
func (l locals) location(g guest, meet map[string]bool, port int) *inject.Location {
	at := g.location(meet, port)
	for _, e := range g.ends {
		from := e.gateway
		if bridge, on := l.bridges[e.network]; on {
			from = bridge.Addr()
		}
		if from.IsValid() {
			at.Clients.Gateways = append(at.Clients.Gateways, from)
		}
	}
	var reached bool
	if at.Endpoint, reached = l.published(g, port); !reached {
		at.Endpoint, _ = l.direct(g, port)
	}
	return at
}
