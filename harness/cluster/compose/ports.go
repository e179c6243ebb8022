package compose

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"
	"github.com/docker/docker/api/types/container"
)

// servicePorts returns the TCP ports that a service publishes, or else those that it exposes.
func servicePorts(s types.ServiceConfig) (all []int) {
	for _, p := range s.Ports {
		if p.Protocol != "udp" && !slices.Contains(all, int(p.Target)) {
			all = append(all, int(p.Target))
		}
	}
	if len(all) == 0 {
		return tcpPorts(s.Expose)
	}
	return all
}

func tcpPorts[S ~string](exposed []S) (all []int) {
	for _, text := range exposed {
		if port, err := strconv.Atoi(strings.TrimSuffix(string(text), "/tcp")); err == nil {
			all = append(all, port)
		}
	}
	return all
}

// clientPort returns a node's port for clients. If nodes have different ports, the option names
// that of the first node, and the others use the one at the same position.
//
// Without the option, a built-in store has its usual port if the nodes have that. Otherwise the
// candidates are the first of these lists that is not empty: the service's ports, its expose, the
// image's ports, and the ports on which the node listened in the trial. Several are an error.
func (f *File) clientPort(s types.ServiceConfig, image container.Config) (int, error) {
	own, first, given := servicePorts(s), servicePorts(f.project.Services[f.nodes[0]]), f.opts.Port
	seen, observed := f.trialObservation(s)
	if given == 0 && f.hasUsualPort() {
		given = f.opts.UsualPort
	}
	if i := slices.Index(first, given); i >= 0 && len(own) == len(first) &&
		!slices.Contains(declaredPorts(s), given) && !slices.Contains(seen.Ports, given) {
		return own[i], nil
	}
	if len(own) == 0 && observed && f.opts.Port == 0 && f.hasOnePortPerNode() &&
		(len(first) > 0 || len(image.ExposedPorts) == 0) {
		return seen.Ports[0], nil
	}

	for i := 0; i < len(f.nodes) && len(own) == 0; i++ {
		own = servicePorts(f.project.Services[f.nodes[i]])
	}
	if len(own) == 0 {
		own = tcpPorts(slices.Sorted(maps.Keys(image.ExposedPorts)))
	}

	switch {
	case given != 0:
		return given, nil
	case len(own) == 1:
		return own[0], nil
	case len(own) == 0:
		own = seen.Ports
	}
	return 0, fmt.Errorf("service %s has the ports %v: name the one for clients with --port", s.Name, own)
}

func declaredPorts(s types.ServiceConfig) []int {
	return append(servicePorts(s), tcpPorts(s.Expose)...)
}

// nodePorts lists the ports that the file declares for any node.
func (f *File) nodePorts() (all []int) {
	for _, name := range f.nodes {
		all = append(all, declaredPorts(f.project.Services[name])...)
	}
	return all
}

// hasUsualPort reports whether the nodes keep the port of their kind of store. A file may publish
// only another one, for example for metrics.
func (f *File) hasUsualPort() bool {
	seen, _ := f.trialObservation(f.project.Services[f.nodes[0]])
	declared := f.nodePorts()
	return len(declared) == 0 || slices.Contains(append(declared, seen.Ports...), f.opts.UsualPort)
}

// hasOnePortPerNode reports whether each node opened one port in the trial, and none lacks a
// declared one.
func (f *File) hasOnePortPerNode() bool {
	return !slices.ContainsFunc(f.nodes, func(name string) bool {
		s := f.project.Services[name]
		seen, _ := f.trialObservation(s)
		return len(seen.Ports) != 1 || len(servicePorts(s)) > 0 && !slices.Equal(servicePorts(s), seen.Ports)
	})
}
