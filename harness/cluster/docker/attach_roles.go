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
	"cartwheel/harness/cluster/layout"
)

// serviceName returns the container's compose service, or else its own name.
func (c userContainer) serviceName() string { return cmp.Or(c.labels[labelService], c.name) }

func serviceNames(containers []userContainer) (names []string) {
	for _, c := range containers {
		names = append(names, c.serviceName())
	}
	return names
}

// declaredPorts returns the ports that a container publishes, or else those that it exposes.
func (c userContainer) declaredPorts() []int {
	exposed := slices.Sorted(maps.Keys(c.ports))
	published := slices.DeleteFunc(slices.Clone(exposed), func(port int) bool { return len(c.ports[port]) == 0 })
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
func (c userContainer) hasVolume(countAnonymous bool) bool {
	return slices.ContainsFunc(c.mounts, func(m container.MountPoint) bool {
		return m.RW && !notDataMount.MatchString(m.Destination) &&
			(countAnonymous || !anonymousVolume.MatchString(m.Name))
	})
}

// inferRoles returns roles if some containers plainly leave the port for clients to others.
func inferRoles(selected []userContainer, port int) layout.Roles {
	gateways := slices.DeleteFunc(slices.Clone(selected), func(c userContainer) bool {
		return !slices.Contains(c.declaredPorts(), port)
	})
	isBackend := func(c userContainer) bool {
		return !layout.HasOtherInstance(c.serviceName(), serviceNames(gateways)) &&
			(len(c.ports) > 0 || c.hasVolume(true) && !gateways[0].hasVolume(true))
	}

	if len(gateways) == 0 || !slices.ContainsFunc(selected, isBackend) {
		return nil
	}
	return layout.InferRoles(serviceNames(selected), serviceNames(gateways))
}

// assignRoles returns those of the selected containers that are nodes, in the order of their layout.
func assignRoles(selected []userContainer, a Attachment) ([]userContainer, harness.Layout, error) {
	roles := a.Roles
	if len(roles) == 0 {
		roles = inferRoles(selected, a.Port)
	}
	roles, err := roles.Resolve(serviceNames(selected))
	if len(roles) == 0 {
		return selected, harness.Layout{}, err
	}

	var nodes []userContainer
	assigned, err := roles.Layout(func(service string) (containers int, hasData bool) {
		for _, c := range selected {
			if c.serviceName() == service {
				c.role = roles.Of(service)
				nodes = append(nodes, c)
				containers++
				hasData = c.hasData(a.AllowDamage)
			}
		}
		return containers, hasData
	})
	return nodes, assigned, err
}

// hasData reports whether a container with a role holds data. If the user allows damage to a
// directory, only that directory counts, because disk faults must reach no other.
func (c userContainer) hasData(allowDamage string) bool {
	if _, _, err := mountContaining(c.mounts, allowDamage); allowDamage != "" && err != nil {
		return false
	}
	if c.role.Data != "" {
		return c.role.Data != layout.NoData
	}
	return c.hasVolume(!c.role.Clients)
}

// otherServicesWithData returns the other services of the nodes' project that hold data, unless a
// node does.
func otherServicesWithData(nodes, all []userContainer) []string {
	project := nodes[0].labels[labelProject]
	holders := slices.DeleteFunc(slices.Clone(all), func(c userContainer) bool {
		return project == "" || c.labels[labelProject] != project || c.state != "running" || !c.hasVolume(true) ||
			layout.HasOtherInstance(c.serviceName(), serviceNames(nodes))
	})

	for _, node := range nodes {
		sharesImage := slices.ContainsFunc(holders, func(c userContainer) bool { return c.image == node.image })
		if node.hasVolume(!sharesImage) {
			return nil
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(serviceNames(holders))))
}

// nodePort returns the port on which a node listens once it has started. For a backend, any port
// that it has open will do.
func (c *attachedCluster) nodePort(ctx context.Context, n harness.NodeID, sidecar *pod) (int, error) {
	found := c.containers[slices.Index(c.nodes, n)]
	if found.role.Port != 0 || !c.layout.IsBackend(n) {
		return cmp.Or(found.role.Port, c.opts.Port), nil
	}

	open, err := listOpenPorts(ctx, sidecar.Inspector)
	if err != nil {
		return 0, err
	}
	if len(open) == 0 {
		return 0, fmt.Errorf("%s listens on no TCP port: wait until it has started, or leave it out", found.name)
	}
	return open[0], nil
}
