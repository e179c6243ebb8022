package compose

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"

	"cartwheel/harness/cluster/layout"
)

// This file proposes roles from the text of a compose file. Only the user can confirm them: clients
// that bypass a gateway make a correct store fail, and faults that miss the backends let a faulty
// one pass.

var (
	gatewayName = regexp.MustCompile(`(?i)gateway|coordinator|router`)
	storageName = regexp.MustCompile(`(?i)stor(e|age)|volume|data|shard|chunk|blob|tablet`)
	// auxiliaryName matches the names and images of services that are no part of a store itself.
	auxiliaryName = regexp.MustCompile(`(?i)nginx|haproxy|traefik|envoy|caddy|balancer|prometheus|grafana|` +
		`exporter|jaeger|zipkin|otel|monitor|dashboard|console|client|bench|etcd|zookeeper|consul|(\b|_)(lb|ui)\b`)
)

// proposeRoles returns the roles and the gateways' ports, if a gateway seems to stand in front of
// the nodes, or if the nodes seem to be gateways. Otherwise the roles are empty.
func (f *File) proposeRoles() (roles layout.Roles, ports []int) {
	var gateways, backends []string
	for _, front := range f.project.ServiceNames() {
		for _, back := range f.project.ServiceNames() {
			if f.seemsToForward(f.project.Services[front], f.project.Services[back]) {
				gateways, backends = append(gateways, front), append(backends, back)
			}
		}
	}

	gateways = slices.DeleteFunc(gateways, func(name string) bool { return slices.Contains(backends, name) })
	if len(f.roles) > 0 || len(gateways) == 0 {
		if len(f.registeringServices(f.nodes, f.roles)) == 0 {
			return nil, nil
		}
		gateways, backends = f.clientServices(), f.nodes
	}

	roles = f.rolesAround(gateways, backends)
	roles = f.rolesAround(gateways, slices.Concat(backends, f.registeringServices(roles.Services(), roles)))
	return roles, servicePorts(f.project.Services[gateways[0]])
}

// clientServices returns the nodes that clients call.
func (f *File) clientServices() []string {
	return slices.DeleteFunc(slices.Clone(f.nodes), func(name string) bool {
		return len(f.roles) > 0 && !f.roles.Of(name).Clients
	})
}

// registeringServices returns the servers beside the nodes that seem to hold the store's data, and to
// register themselves with an index. No node needs to name such a server. roles may be empty.
func (f *File) registeringServices(nodes []string, roles layout.Roles) []string {
	isNamedByNode := func(s types.ServiceConfig) bool {
		return slices.ContainsFunc(nodes, func(n string) bool { return knows(f.project.Services[n], s) })
	}

	registersWith := func(s, index types.ServiceConfig) bool {
		hasData := len(f.dataMountCandidates(s))+len(f.dataFilesFromTrial(s)) > 0
		switch {
		case s.Name == index.Name || !knows(s, index) || !f.mayBeNode(index):
			return false
		case !slices.Contains(nodes, index.Name):
			return isNamedByNode(index) && (hasData || storageName.MatchString(s.Name))
		case len(roles) > 0 && !roles.Of(index.Name).Clients:
			return hasData || storageName.MatchString(s.Name) || f.countInstances(s) > 1
		}
		return hasData && storageName.MatchString(s.Name) // an application, too, calls a node and may have a volume
	}

	return slices.DeleteFunc(f.project.ServiceNames(), func(name string) bool {
		s := f.project.Services[name]
		return slices.Contains(nodes, name) || !f.mayBeNode(s) || isAuxiliary(s) ||
			!slices.ContainsFunc(f.project.ServiceNames(), func(index string) bool {
				return registersWith(s, f.project.Services[index])
			})
	})
}

func knows(s, other types.ServiceConfig) bool { return reliesOn(s, other) || namesHost(s, other) }

// seemsToForward reports whether front seems to be a gateway of back, and one of them is a node.
func (f *File) seemsToForward(front, back types.ServiceConfig) bool {
	calls := namesHost(front, back) || reliesOn(front, back) && gatewayName.MatchString(front.Name)
	if !calls || knows(back, front) || len(declaredPorts(front)) == 0 ||
		!f.mayBeNode(front) || !f.mayBeNode(back) || layout.HasOtherInstance(front.Name, []string{back.Name}) {
		return false
	}

	frontHasData, backHasData := len(f.dataMountCandidates(front)) > 0, len(f.dataMountCandidates(back)) > 0
	switch frontIsNode, backIsNode := slices.Contains(f.nodes, front.Name), slices.Contains(f.nodes, back.Name); {
	case frontIsNode && backIsNode: // but back may be the seed of its peers
		return backHasData && !frontHasData || f.countInstances(back) > 1 && !f.namesAnyServer(back)
	case backIsNode: // but front may be an application, or balance the load among peers
		port := cmp.Or(f.opts.Port, f.opts.UsualPort)
		return (port == 0 || slices.Contains(declaredPorts(front), port)) && !isAuxiliary(front) &&
			!f.namesAnyServer(back)
	case frontIsNode: // but back may only keep the nodes' backups or membership
		return !isAuxiliary(back) && (backHasData && f.countInstances(back) >= f.countInstances(front) ||
			!frontHasData && f.countInstances(back) > 1)
	}
	return false
}

func isAuxiliary(s types.ServiceConfig) bool {
	return auxiliaryName.MatchString(s.Name + " " + s.Image)
}

// countInstances returns the number of containers of a service, and of those named like it.
func (f *File) countInstances(s types.ServiceConfig) (n int) {
	for _, other := range f.project.Services {
		if layout.HasOtherInstance(s.Name, []string{other.Name}) {
			n += other.GetScale()
		}
	}
	return n
}

// namesAnyServer reports whether a service, or one named like it, is told about another container.
// Such services can replicate without a gateway.
func (f *File) namesAnyServer(s types.ServiceConfig) bool {
	for _, instance := range f.project.Services {
		for _, other := range f.project.Services {
			isOther := other.Name != instance.Name || other.GetScale() > 1 && reliesOn(instance, other)
			if layout.HasOtherInstance(s.Name, []string{instance.Name}) && isOther && namesHost(instance, other) {
				return true
			}
		}
	}
	return false
}

// namesHost reports whether a service's settings have another one's host, with or without a port.
func namesHost(s, other types.ServiceConfig) bool { return mentionsHost(s, other, `($|[\s,;:"'])`) }

// requireStatedRoles returns an error if the final choice of nodes has no stated roles, but may need
// some.
func (f *File) requireStatedRoles() error {
	if len(f.opts.Roles)+len(f.opts.Services) > 0 || f.NeedsTrialStart() {
		return nil
	}
	return f.askForRoles()
}

// askForRoles returns an error with the lines to add, if there are roles to propose.
func (f *File) askForRoles() error {
	roles, ports := f.proposeRoles()
	if len(roles) == 0 {
		return nil
	}

	if len(ports) == 0 || slices.Contains(ports, f.opts.Port) {
		ports = []int{cmp.Or(f.opts.Port, f.opts.UsualPort)}
	}
	return fmt.Errorf("the store seems to have a gateway, and a wrong guess would give a wrong verdict. "+
		"If clients call only %s, state that in the target file (docs/reference/COMPOSE.md#roles):\n"+
		"  port: %d\n  roles: %s\n"+
		"If the nodes are all alike, name them in compose.services, or pass --service %s",
		roles.Names()[0], ports[0], roles.YAML(), strings.Join(f.nodes, " --service "))
}
