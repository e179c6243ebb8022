package compose

import (
	"context"
	"maps"
	"regexp"
	"slices"

	"cartwheel/internal/secret"
)

// A NodeSummary is what a project's files say about its likeliest nodes, without a trial.
type NodeSummary struct {
	Nodes int    // containers
	Ports []int  // that the first node publishes, or else exposes
	Image string // of the first node, if the project does not build it
	// Roles is a proposal for that field of a target file, or empty. Ports are then the gateway's.
	Roles string
	// Monitoring has the services, such as Grafana, that only observe the store.
	Monitoring []string

	ServicePorts map[string][]int  // of all services, by their names
	Environment  map[string]string // the variables of all nodes; their values may be secrets
}

// ReadNodeSummary reads a compose file, or those of a directory. Unlike [Load] it accepts a project
// that needs options before it can run.
func ReadNodeSummary(ctx context.Context, name string) (NodeSummary, error) {
	f := &File{opts: Options{Files: []string{name}}}
	secrets := secret.Set{}
	if err := f.loadProject(ctx, secrets); err != nil {
		return NodeSummary{}, secret.Error(err, secrets.Mask)
	}
	groups := f.nodeGroupCandidates()
	if len(groups) == 0 {
		return NodeSummary{}, nil
	}
	first := f.project.Services[groups[0].names[0]]
	o := NodeSummary{Nodes: groups[0].containers, Ports: servicePorts(first)}
	if f.dockerfile(first) == nil {
		o.Image = first.Image
	}

	f.nodes = groups[0].names
	if roles, ports := f.proposeRoles(); len(roles) > 0 {
		o.Roles, o.Ports, o.Nodes = roles.YAML(), ports, max(o.Nodes, len(roles.Services()))
	}

	o.Monitoring = f.monitoringServices()
	o.ServicePorts, o.Environment = map[string][]int{}, map[string]string{}
	for name, service := range f.project.Services {
		o.ServicePorts[name] = servicePorts(service)
	}
	for _, name := range groups[0].names {
		maps.Copy(o.Environment, f.project.Services[name].Environment.ToMapping())
	}
	return o, nil
}

var monitoringImage = regexp.MustCompile(`(^|/)(prometheus|grafana(-oss)?|alertmanager|cadvisor|[\w-]+exporter)(:|@|$)`)

// monitoringServices returns the services for monitoring that no other kind of service needs.
func (f *File) monitoringServices() []string {
	return slices.DeleteFunc(f.project.ServiceNames(), func(name string) bool {
		s := f.project.Services[name]
		for _, other := range f.project.Services {
			if reliesOn(other, s) && !monitoringImage.MatchString(other.Image) {
				return true
			}
		}
		return !monitoringImage.MatchString(s.Image) || slices.Contains(f.nodes, name)
	})
}
