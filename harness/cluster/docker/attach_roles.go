package docker

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"

	"github.com/docker/docker/api/types/container"

	"cartwheel/harness"
	"cartwheel/internal/cluster/layout"
)

// serviceName returns the container's compose service, or else its own name.
func (g guest) serviceName() string { return cmp.Or(g.labels[labelService], g.name) }

func serviceNames(containers []guest) (names []string) {
	for _, g := range containers {
		names = append(names, g.serviceName())
	}
	return names
}

// declaredPorts returns the ports that a container publishes, or else those that it exposes.
func (g guest) declaredPorts() []int {
	exposed := slices.Sorted(maps.Keys(g.ports))
	published := slices.DeleteFunc(slices.Clone(exposed), func(port int) bool { return len(g.ports[port]) == 0 })
	if len(published) > 0 {
		return published
	}
	return exposed
}

var (
	anonymousVolume = regexp.MustCompile(`^[0-9a-f]{64}$`)
	notDataMount    = regexp.MustCompile(`^/etc/|/(logs?|conf|config|certs?)$|[^/]\.\w+$`)
)

// hasVolume reports whether a container has a mount that may hold data. An image that runs all
// roles gives even a gateway an anonymous volume, so the caller says whether those count.
func (g guest) hasVolume(countAnonymous bool) bool {
	return slices.ContainsFunc(g.mounts, func(m container.MountPoint) bool {
		return m.RW && !notDataMount.MatchString(m.Destination) &&
			(countAnonymous || !anonymousVolume.MatchString(m.Name))
	})
}

// inferRoles returns roles if some containers plainly leave the port for clients to others.
func inferRoles(selected []guest, port int) layout.Roles {
	gateways := slices.DeleteFunc(slices.Clone(selected), func(g guest) bool {
		return !slices.Contains(g.declaredPorts(), port)
	})
	isBackend := func(g guest) bool {
		return !layout.HasSibling(g.serviceName(), serviceNames(gateways)) &&
			(len(g.ports) > 0 || g.hasVolume(true) && !gateways[0].hasVolume(true))
	}

	if len(gateways) == 0 || !slices.ContainsFunc(selected, isBackend) {
		return nil
	}
	return layout.Infer(serviceNames(selected), serviceNames(gateways))
}

// assignRoles returns those of the selected containers that are nodes, in the order of their layout.
func assignRoles(selected []guest, a Attachment) ([]guest, harness.Layout, error) {
	roles := a.Roles
	if len(roles) == 0 {
		roles = inferRoles(selected, a.Port)
	}
	roles, err := roles.Resolve(serviceNames(selected))
	if len(roles) == 0 {
		return selected, harness.Layout{}, err
	}

	var nodes []guest
	assigned, err := roles.Layout(func(service string) (containers int, hasData bool) {
		for _, g := range selected {
			if g.serviceName() == service {
				g.role = roles.Of(service)
				nodes = append(nodes, g)
				containers++
				hasData = g.hasData(a.AllowDamage)
			}
		}
		return containers, hasData
	})
	return nodes, assigned, err
}

// hasData reports whether a container with a role holds data. If the user allows damage to a
// directory, only that directory counts, because disk faults must reach no other.
func (g guest) hasData(allowDamage string) bool {
	if _, _, err := mountOf(g.mounts, allowDamage); allowDamage != "" && err != nil {
		return false
	}
	if g.role.Data != "" {
		return g.role.Data != layout.NoData
	}
	return g.hasVolume(!g.role.Clients)
}

// dataOutside returns the other services of the nodes' project that hold data, unless a node does.
func dataOutside(nodes, all []guest) []string {
	project := nodes[0].labels[labelProject]
	holders := slices.DeleteFunc(slices.Clone(all), func(g guest) bool {
		return project == "" || g.labels[labelProject] != project || g.state != "running" || !g.hasVolume(true) ||
			layout.HasSibling(g.serviceName(), serviceNames(nodes))
	})

	for _, node := range nodes {
		sharesImage := slices.ContainsFunc(holders, func(g guest) bool { return g.image == node.image })
		if node.hasVolume(!sharesImage) {
			return nil
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(serviceNames(holders))))
}

// nodePort returns the port on which a node listens once it has started. For a backend, any port
// that it has open will do.
func (g *guests) nodePort(ctx context.Context, n harness.NodeID, sidecar *pod) (int, error) {
	found := g.found[slices.Index(g.nodes, n)]
	if found.role.Port != 0 || !g.layout.IsBackend(n) {
		return cmp.Or(found.role.Port, g.opts.Port), nil
	}

	open, err := listOpenPorts(ctx, sidecar.Shell.Run)
	if err != nil {
		return 0, err
	}
	if len(open) == 0 {
		return 0, fmt.Errorf("%s listens on no TCP port: wait until it has started, or leave it out", found.name)
	}
	return open[0], nil
}
