package docker

import (
	"fmt"
	"regexp"
	"strings"

	"cartwheel/harness"
)

// captureFilterAndDevice returns the tcpdump filter and the network device for attached nodes.
//
// tcpdump shares the hosts file of the user's container, which we must not modify. So node names
// in the filter are replaced with the nodes' initial addresses.
func (c *attachedCluster) captureFilterAndDevice(pods map[harness.NodeID]*pod) (filter, device string) {
	if len(c.sharedNetworks) > 1 {
		device = "any"
	}

	if c.opts.Capture != CaptureAll {
		names := map[string][]string{}
		for n, p := range pods {
			for _, w := range p.Location.Load().Addresses {
				names[string(n)] = append(names[string(n)], w.IP.String())
			}
			names[gatewayFilterName] = nil
			for _, a := range p.Location.Load().Clients.SourceAddrs {
				names[gatewayFilterName] = append(names[gatewayFilterName], a.String())
			}
		}
		return resolveFilterNames(c.opts.Capture, names), device
	}

	seen := map[string]bool{}
	var nets []string
	for _, one := range c.containers {
		for _, e := range one.endpoints {
			if !c.sharedNetworks[e.network] || seen[e.network] {
				continue
			}
			seen[e.network] = true
			net := "net " + e.subnet.String()
			if e.gateway.IsValid() {
				net += fmt.Sprintf(" and (not host %s or tcp port %d)", e.gateway, c.opts.Port)
			}
			nets = append(nets, net)
		}
	}
	return strings.Join(nets, " or "), device
}

var filterWord = regexp.MustCompile(`[A-Za-z0-9_.-]+`)

// resolveFilterNames replaces the names in a tcpdump filter with their addresses.
func resolveFilterNames(filter string, names map[string][]string) string {
	return filterWord.ReplaceAllStringFunc(filter, func(word string) string {
		switch at := names[word]; len(at) {
		case 0:
			return word
		case 1:
			return at[0]
		default:
			return "(" + strings.Join(at, " or ") + ")"
		}
	})
}
