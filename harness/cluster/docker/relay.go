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
	"cartwheel/nemesis/inject"
)

// A relay is a container that forwards clients to nodes whose ports are not published and whose
// network this machine is not on, as with an engine in a virtual machine. It publishes one port
// per node, and forwards it with NAT rules in its own namespace. The nodes see the relay's address
// as the source of all clients.
type relay struct {
	id                 string
	address            netip.Addr                // on the nodes' network
	publishedAddresses map[harness.NodeID]string // the published host:port for each node
	nodes              []harness.NodeID          // the nodes in port order, starting at firstRelayPort
}

const firstRelayPort = 7001 // the relay's port for the first node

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

// startRelay makes a relay for the nodes on a network. After [errPortNotPublished] it can be called
// again.
func (p *podFactory) startRelay(ctx context.Context, nodes []harness.NodeID, networkID string) (*relay, error) {
	created := &relay{publishedAddresses: map[harness.NodeID]string{}, nodes: nodes}
	s := p.toolboxSpec("bridge") // the nodes' network may be internal, and cannot publish ports then
	s.host.Sysctls = map[string]string{"net.ipv4.ip_forward": "1"}
	s.config.ExposedPorts, s.host.PortBindings = nat.PortSet{}, nat.PortMap{}
	var ports []int
	for i := range nodes {
		ports = append(ports, firstRelayPort+i)
		s.config.ExposedPorts[tcpPort(firstRelayPort+i)] = struct{}{}
		s.host.PortBindings[tcpPort(firstRelayPort+i)] = []nat.PortBinding{{HostIP: p.opts.Bind}}
	}

	var err error
	created.id, err = p.createContainer(ctx, peer{node: harness.Clients}, "relay", s)
	if err != nil {
		return nil, err
	}
	if err := p.startContainer(ctx, created.id); err != nil {
		return nil, fmt.Errorf("relay: %w", err)
	}

	inspected, err := inspectContainer(ctx, p.cli, created.id)
	if err == nil && !inspected.isOnNetwork(networkID) {
		err = callWithoutCancel(ctx, func(ctx context.Context) error {
			return p.cli.NetworkConnect(ctx, networkID, created.id, &network.EndpointSettings{})
		})
		if err == nil {
			inspected, err = inspectContainer(ctx, p.cli, created.id)
		}
	}
	if err != nil {
		return nil, fmt.Errorf("relay: %w", err)
	}

	for _, e := range inspected.endpoints {
		if e.network == networkID {
			created.address = e.address
		}
	}

	if !created.address.IsValid() {
		return nil, errors.New("relay: it shares no network with the nodes")
	}

	published, err := p.awaitPublishedPorts(ctx, created.id, ports)
	if err != nil {
		p.removeContainer(ctx, created.id)
		return nil, fmt.Errorf("relay: %w", err)
	}
	for i, n := range nodes {
		created.publishedAddresses[n] = published[ports[i]]
	}
	return created, nil
}

// updateRelay points the relay's ports at the nodes' current addresses.
func (r *runningCluster) updateRelay(ctx context.Context, relay *relay, networkID string) error {
	var rules strings.Builder
	for i, n := range relay.nodes {
		at := r.pod(n).Location.Load()
		for _, w := range at.Addresses {
			if w.Network == networkID && at.NamespaceCreatedAt != "" {
				fmt.Fprintf(&rules, "-A CARTWHEEL-RELAY -p tcp -m tcp --dport %d "+
					"-j DNAT --to-destination %s:%d\n", firstRelayPort+i, w.IP, at.Clients.Port)
			}
		}
	}
	_, err := execInContainer(ctx, r.cli, relay.id, rules.String()+"\n", "bash", "-c", relayScript)
	return wrapError(err, "relay")
}

// relayedLocation returns a copy of at in which clients reach the node through the relay.
func (r *relay) relayedLocation(n harness.NodeID, at *inject.Location) *inject.Location {
	moved := *at
	moved.Endpoint = r.publishedAddresses[n]
	moved.Clients.SourceAddrs = append([]netip.Addr{r.address}, at.Clients.SourceAddrs...)
	return &moved
}
