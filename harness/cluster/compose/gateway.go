package compose

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"
	"github.com/docker/docker/api/types/container"

	"cartwheel/harness/cluster/layout"
)

// This file recognizes a store with a gateway. Nodes that can all serve clients never get roles,
// even if a load balancer stands in front of them.

// gatewayPort returns the port by which a gateway is recognized, or 0.
func (f *File) gatewayPort() int {
	if f.opts.Port != 0 {
		return f.opts.Port
	}
	if slices.Contains(f.nodePorts(), f.opts.UsualPort) {
		return f.opts.UsualPort
	}

	var published []int
	for _, name := range f.nodes {
		if s := f.project.Services[name]; len(s.Ports) > 0 {
			published = append(published, servicePorts(s)...)
		}
	}
	if published = slices.Compact(published); len(published) == 1 {
		return published[0]
	}
	return 0
}

// gateways returns the services that have the port for clients.
func (f *File) gateways() []string {
	port := f.gatewayPort()
	return slices.DeleteFunc(f.project.ServiceNames(), func(name string) bool {
		s := f.project.Services[name]
		seen, _ := f.trialObservation(s)
		return !f.mayBeNode(s) || !slices.Contains(append(declaredPorts(s), seen.Ports...), port)
	})
}

// hasBackends reports whether one of the nodes leaves the clients to a gateway. Before a trial,
// the answer is only a suspicion.
func (f *File) hasBackends(images map[string]container.Config) bool {
	gateways := f.gateways()
	return len(gateways) > 0 && slices.ContainsFunc(f.nodes, func(name string) bool {
		return !layout.HasOtherInstance(name, gateways) &&
			f.isBehindGateway(f.project.Services[name], f.project.Services[gateways[0]], images[name])
	})
}

// isBehindGateway reports whether a node that lacks the gateway's port serves no clients on another
// port.
func (f *File) isBehindGateway(s, gateway types.ServiceConfig, image container.Config) bool {
	if f.looksLikeGatewayOf(gateway, s) && reliesOn(gateway, s) && !reliesOn(s, gateway) {
		return true // peers would know each other, or know the published node as their seed
	}

	port, err := f.clientPort(s, image)
	seen, observed := f.trialObservation(s)
	switch {
	case err != nil:
		return f.looksLikeGatewayOf(gateway, s)
	case slices.Contains(append(declaredPorts(s), seen.Ports...), port):
		return false
	case !observed:
		skipsTrial := len(f.opts.Services) > 0 && f.opts.Port != 0 && f.opts.Data != ""
		return !skipsTrial || len(declaredPorts(s)) > 0 || f.looksLikeGatewayOf(gateway, s)
	case !slices.Contains(f.nodes, gateway.Name):
		return !slices.Contains(tcpPorts(slices.Collect(maps.Keys(image.ExposedPorts))), port)
	}

	// A slow node opens its port for peers long before its port for clients.
	ofGateway, _ := f.trialObservation(gateway)
	return slices.ContainsFunc(seen.Ports, func(open int) bool { return !slices.Contains(ofGateway.Ports, open) })
}

// looksLikeGatewayOf reports whether, of two nodes, only the gateway publishes a port and only the
// other has a volume. That alone proves nothing: the other may serve clients on a port of its own.
func (f *File) looksLikeGatewayOf(gateway, other types.ServiceConfig) bool {
	return slices.Contains(f.nodes, gateway.Name) && len(gateway.Ports) > 0 && len(other.Ports) == 0 &&
		len(f.dataMountCandidates(gateway)) == 0 && len(f.dataMountCandidates(other)) > 0
}

// possibleGatewayNotes advises stating the roles if one of the nodes without roles looks like a
// gateway, or if the stated nodes leave out a service with data.
func (f *File) possibleGatewayNotes() []string {
	if others := f.registeringServices(f.nodes, f.roles); len(others) > 0 {
		return []string{"no fault hits " + strings.Join(others, ", ") + ", which may hold the store's data: " +
			"state roles for all its services in the target file, see docs/reference/COMPOSE.md#roles"}
	}
	if len(f.roles) > 0 {
		return nil
	}

	for _, gateway := range f.nodes {
		for _, other := range f.nodes {
			if f.looksLikeGatewayOf(f.project.Services[gateway], f.project.Services[other]) {
				return []string{"clients call every node: if they must call only " + gateway +
					", state roles in the target file, see docs/reference/COMPOSE.md#roles"}
			}
		}
	}
	return nil
}

func (f *File) inferRoles(services []string) { f.roles = f.rolesAround(f.gateways(), services) }

// rolesAround returns roles for the gateways, for the given services, and for all that these rely on.
func (f *File) rolesAround(gateways, services []string) layout.Roles {
	members := slices.Concat(gateways, services)

	for i := 0; i < len(members); i++ {
		member := f.project.Services[members[i]]
		for _, name := range f.project.ServiceNames() {
			s := f.project.Services[name]
			related := reliesOn(member, s) || layout.TrimInstanceSuffix(name) == layout.TrimInstanceSuffix(member.Name)
			if related && f.mayBeNode(s) && !slices.Contains(members, name) {
				members = append(members, name)
			}
		}
	}
	return layout.InferRoles(members, gateways)
}

// reliesOn reports whether a service depends on another one, or is given that one's host and port.
func reliesOn(s, other types.ServiceConfig) bool {
	_, depends := s.DependsOn[other.Name]
	return depends || mentionsHost(s, other, `:\d`)
}

// mentionsHost reports whether a service's settings have another one's host, followed by a pattern.
func mentionsHost(s, other types.ServiceConfig, suffix string) bool {
	text := strings.Join(slices.Concat(s.Entrypoint, s.Command, s.Environment.ToMapping().Values()), " ")
	return slices.ContainsFunc([]string{other.Name, other.Hostname, other.ContainerName}, func(host string) bool {
		return host != "" && regexp.MustCompile(`(^|[^\w.-])`+regexp.QuoteMeta(host)+suffix).MatchString(text)
	})
}

// otherServicesWithData returns the services beside the nodes that hold data, unless a node holds
// data too.
func (f *File) otherServicesWithData(beside []string, images map[string]container.Config) []string {
	inferring := *f
	inferring.opts.Data = ""
	holders := slices.DeleteFunc(slices.Compact(beside), func(name string) bool {
		dir, _ := inferring.dataDirectory(f.project.Services[name], images[name])
		return dir == ""
	})

	for _, name := range f.nodes {
		s := f.project.Services[name]
		dir, _ := f.nodeDataDir(s, images[name])
		// An image that runs all roles declares its volume for the gateway too.
		inherited := !f.usesDirectory(s, dir) && slices.ContainsFunc(holders, func(holder string) bool {
			other := f.project.Services[holder]
			return f.imageKey(other) == f.imageKey(s) && reliesOn(s, other) && !layout.HasOtherInstance(holder, f.nodes)
		})
		if dir != "" && !inherited || len(f.likelyDataDirs(s, f.dataMountCandidates(s))) > 1 {
			return nil
		}
	}
	return holders
}
