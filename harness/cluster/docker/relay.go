package docker

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"strings"

	"github.com/docker/docker/api/types/network"
	"github.com/docker/go-connections/nat"

	"cartwheel/harness"
	"cartwheel/internal/fault/inject"
)

// A relay is a container that forwards clients to nodes whose ports are not published and whose
// network this machine is not on, as with an engine in a virtual machine. It publishes one port
// per node, and forwards it with NAT rules in its own namespace. The nodes see the relay's address
// as the source of all clients.
type relay struct {
	id       string
	address  netip.Addr                // on the nodes' network
	clients  map[harness.NodeID]string // the published host:port for each node
	stations []harness.NodeID          // the nodes in port order, starting at relayPort
}

const relayPort = 7001 // the relay's port for the first node

// relayScript installs the relay's NAT chain, and replaces its rules with those on standard input.
const relayScript = `read -rd '' rules
for backend in nft legacy; do
	saved=$("iptables-$backend-save" -t nat 2>/dev/null) || continue
	[[ $saved == *:CARTWHEEL-RELAY* ]] || hooks='-A PREROUTING -j CARTWHEEL-RELAY
-A POSTROUTING -j MASQUERADE'
	printf '%s\n' '*nat' ':CARTWHEEL-RELAY - [0:0]' "${hooks:-}" "$rules" COMMIT |
		"iptables-$backend-restore" -w 5 -n && exit
done
exit 1`

// startRelay makes a relay for the nodes on a network.
func (p *plan) startRelay(ctx context.Context, nodes []harness.NodeID, on string) (*relay, error) {
	made := &relay{clients: map[harness.NodeID]string{}, stations: nodes}
	r := p.toolbox("bridge") // the nodes' network may be internal, and cannot publish ports then
	r.host.Sysctls = map[string]string{"net.ipv4.ip_forward": "1"}
	r.config.ExposedPorts, r.host.PortBindings = nat.PortSet{}, nat.PortMap{}
	for i := range nodes {
		r.config.ExposedPorts[tcp(relayPort+i)] = struct{}{}
		r.host.PortBindings[tcp(relayPort+i)] = []nat.PortBinding{{HostIP: p.opts.Bind}}
	}
	var err error
	made.id, err = p.create(ctx, peer{node: harness.Clients}, "relay", r)
	if err != nil {
		return nil, err
	}
	if err := p.run(ctx, made.id); err != nil {
		return nil, fmt.Errorf("relay: %w", err)
	}
	here, err := look(ctx, p.cli, made.id)
	if err == nil && !here.on(on) {
		err = uninterrupted(ctx, func(ctx context.Context) error {
			return p.cli.NetworkConnect(ctx, on, made.id, &network.EndpointSettings{})
		})
		if err == nil {
			here, err = look(ctx, p.cli, made.id)
		}
	}
	if err != nil {
		return nil, fmt.Errorf("relay: %w", err)
	}
	for _, e := range here.ends {
		if e.network == on {
			made.address = e.address
		}
	}
	for i, n := range nodes {
		for _, at := range here.ports[relayPort+i] {
			made.clients[n] = at.String()
		}
		if made.clients[n] == "" || !made.address.IsValid() {
			return nil, errors.New("relay: the engine has not published its ports, " +
				"or it shares no network with the nodes")
		}
	}
	return made, nil
}

// forward points the relay's ports at the nodes' current addresses.
func (r *running) forward(ctx context.Context, by *relay, on string) error {
	var rules strings.Builder
	for i, n := range by.stations {
		at := r.pod(n).Location.Load()
		for _, w := range at.Addresses {
			if w.Network == on && at.Since != "" {
				fmt.Fprintf(&rules, "-A CARTWHEEL-RELAY -p tcp -m tcp --dport %d "+
					"-j DNAT --to-destination %s:%d\n", relayPort+i, w.IP, at.Clients.Port)
			}
		}
	}
	_, err := execute(ctx, r.cli, by.id, rules.String()+"\n", "bash", "-c", relayScript)
	return wrap(err, "relay")
}

// through returns a copy of at in which clients reach the node through the relay.
func (by *relay) through(n harness.NodeID, at *inject.Location) *inject.Location {
	moved := *at
	moved.Endpoint = by.clients[n]
	moved.Clients.Gateways = append([]netip.Addr{by.address}, at.Clients.Gateways...)
	return &moved
}
