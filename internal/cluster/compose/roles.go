package compose

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"
	"github.com/docker/docker/api/types/container"
)

// awaited reports whether another service depends on this one with a condition. An empty condition
// matches any.
func (f *File) awaited(name, condition string) bool {
	for _, s := range f.project.Services {
		if d, ok := s.DependsOn[name]; ok && (condition == "" || d.Condition == condition) {
			return true
		}
	}
	return false
}

// serves reports whether the file says that a service keeps running.
func serves(s types.ServiceConfig) bool {
	return len(s.Ports)+len(s.Expose) > 0 || s.HealthCheck != nil && !s.HealthCheck.Disable ||
		s.Restart == types.RestartPolicyAlways || s.Restart == types.RestartPolicyUnlessStopped
}

// program returns the first word of a service's command, or "" if it runs that of its image.
func program(s types.ServiceConfig) string {
	if words := slices.Concat(s.Entrypoint, s.Command); len(words) > 0 && words[0] != "" &&
		words[0][0] != '-' {
		return path.Base(words[0])
	}
	return ""
}

// tool reports whether a service only uses the image of its peers to run a command against them.
func (f *File) tool(s types.ServiceConfig, peers []string) bool {
	if serves(s) || program(s) == "" || len(s.DependsOn) == 0 || len(dataCandidates(s)) > 0 {
		return false
	}
	return program(s) == "sh" || program(s) == "bash" ||
		!slices.ContainsFunc(peers, func(name string) bool {
			return name != s.Name && program(f.project.Services[name]) == program(s)
		})
}

// chooseNodes takes the services whose image has the most containers, unless the user named some.
func (f *File) chooseNodes() error {
	groups := map[string][]string{}
	for name, s := range f.project.Services {
		if !f.awaited(name, types.ServiceConditionCompletedSuccessfully) {
			image := s.Image
			if d := f.dockerfile(s); d != nil {
				image = fmt.Sprint(*d)
			}
			groups[image] = append(groups[image], name)
		}
	}
	if len(f.opts.Services) > 0 {
		groups = map[string][]string{"": slices.Compact(slices.Sorted(slices.Values(f.opts.Services)))}
	}
	tie := false
	for _, group := range groups {
		var names []string
		count := 0
		for _, name := range group {
			s, ok := f.project.Services[name]
			if ok && (len(f.opts.Services) > 0 || !f.tool(s, group)) {
				names, count = append(names, name), count+s.GetScale()
			}
		}
		if count >= f.Nodes {
			tie, f.nodes, f.Nodes = count == f.Nodes, names, count
		}
	}
	if tie || f.Nodes == 0 {
		return fmt.Errorf("cannot tell which services are the nodes: name them with --service (%s)",
			strings.Join(f.project.ServiceNames(), ", "))
	}
	slices.SortFunc(f.nodes, func(a, b string) int { // node2 comes before node10
		return cmp.Or(cmp.Compare(len(a), len(b)), cmp.Compare(a, b))
	})
	for _, name := range f.nodes {
		if f.awaited(name, types.ServiceConditionCompletedSuccessfully) {
			return fmt.Errorf("service %s cannot be a node: another one waits for it to exit", name)
		}
	}
	return nil
}

// isSetup reports whether a service that is not a node is expected to exit.
func (f *File) isSetup(s types.ServiceConfig, image container.Config) bool {
	return f.awaited(s.Name, types.ServiceConditionCompletedSuccessfully) ||
		!serves(s) && !f.awaited(s.Name, "") &&
			(program(s) != "" || len(image.ExposedPorts) == 0 && image.Healthcheck == nil)
}

// ports returns the TCP ports that a service publishes, or else those that it exposes.
func ports(s types.ServiceConfig) (all []int) {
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

// port returns a node's port for clients. If nodes have different ports, the option names that of
// the first node, and the others use the one at the same position.
func (f *File) port(s types.ServiceConfig, image container.Config) (int, error) {
	own, first, given := ports(s), ports(f.project.Services[f.nodes[0]]), f.opts.Port
	if i := slices.Index(first, given); i >= 0 && len(own) == len(first) &&
		!slices.Contains(own, given) {
		return own[i], nil
	}
	for i := 0; i < len(f.nodes) && len(own) == 0; i++ {
		own = ports(f.project.Services[f.nodes[i]])
	}
	if len(own) == 0 {
		own = tcpPorts(slices.Sorted(maps.Keys(image.ExposedPorts)))
	}
	switch {
	case given != 0:
		return given, nil
	case len(own) == 1:
		return own[0], nil
	}
	return 0, fmt.Errorf("service %s has the ports %v: name the one for clients with --port",
		s.Name, own)
}
