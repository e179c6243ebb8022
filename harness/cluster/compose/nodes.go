package compose

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/compose-spec/compose-go/v2/types"
	"github.com/docker/docker/api/types/container"

	"cartwheel/harness/cluster/docker"
)

// isDependedOn reports whether another service depends on this one with a condition. An empty
// condition matches any.
func (f *File) isDependedOn(name, condition string) bool {
	for _, s := range f.project.Services {
		if d, ok := s.DependsOn[name]; ok && (condition == "" || d.Condition == condition) {
			return true
		}
	}
	return false
}

// isLongRunning reports whether the file says that a service keeps running.
func isLongRunning(s types.ServiceConfig) bool {
	return len(s.Ports)+len(s.Expose) > 0 || s.HealthCheck != nil && !s.HealthCheck.Disable ||
		slices.Contains([]string{"always", "any", "unless-stopped"}, restartPolicy(s))
}

// restartPolicy returns when a service is restarted, or "" if never.
func restartPolicy(s types.ServiceConfig) string {
	policy := s.Restart
	if s.Deploy != nil && s.Deploy.RestartPolicy != nil {
		policy = cmp.Or(s.Deploy.RestartPolicy.Condition, "any")
	}
	if policy == "no" || policy == "none" {
		return ""
	}
	return policy
}

// commandName returns the first word of a service's command, or "" if it runs that of its image.
func commandName(s types.ServiceConfig) string {
	if words := slices.Concat(s.Entrypoint, s.Command); len(words) > 0 && words[0] != "" && words[0][0] != '-' {
		return path.Base(words[0])
	}
	return ""
}

// networkNamespaceOwner returns the service whose network namespace a service shares, or "".
func networkNamespaceOwner(s types.ServiceConfig) string {
	if name, ok := strings.CutPrefix(s.NetworkMode, types.ServicePrefix); ok {
		return name
	}
	return ""
}

// mayBeNode reports whether the user named a service as a node, or else whether it may be a server.
func (f *File) mayBeNode(s types.ServiceConfig) bool {
	if len(f.opts.Services) > 0 {
		return s.GetScale() > 0 && slices.Contains(f.opts.Services, s.Name)
	}

	seen, observed := f.trialObservation(s)
	return s.GetScale() > 0 && (!observed || len(seen.Ports) > 0) && networkNamespaceOwner(s) == "" &&
		!f.isDependedOn(s.Name, types.ServiceConditionCompletedSuccessfully)
}

// imageKey is equal for services that run the same image.
func (f *File) imageKey(s types.ServiceConfig) string {
	if d := f.dockerfile(s); d != nil {
		return fmt.Sprint(*d)
	}
	return s.Image
}

var errNothingListens = errors.New("no service listens on a TCP port: a node must stay in the foreground, and " +
	"not listen only on a loopback address; --service names the nodes")

// A serviceGroup is the services of one image that may be nodes.
type serviceGroup struct {
	names      []string
	containers int
	ports      []int // that the file declares
}

// nodeGroupCandidates returns the groups that may be the nodes, the likeliest first.
func (f *File) nodeGroupCandidates() []serviceGroup {
	byImage := map[string]serviceGroup{}
	for _, name := range f.project.ServiceNames() {
		s := f.project.Services[name]
		if !f.mayBeNode(s) {
			continue
		}
		image := f.imageKey(s)
		if len(f.opts.Services) > 0 {
			image = ""
		}
		g := byImage[image]
		byImage[image] = serviceGroup{
			append(g.names, name), g.containers + s.GetScale(),
			append(g.ports, declaredPorts(s)...),
		}
	}

	return slices.SortedFunc(maps.Values(byImage), func(a, b serviceGroup) int {
		return cmp.Or(b.containers-a.containers, len(b.ports)-len(a.ports), slices.Compare(a.names, b.names))
	})
}

// chooseNodes takes the services whose image has the most containers, unless the user named some.
// Those that did not listen in the trial do not count.
func (f *File) chooseNodes() error {
	if len(f.roles)+len(f.opts.Roles) > 0 {
		return f.chooseRoleNodes()
	}

	var largest, withPort []serviceGroup
	var tied []string
	for _, g := range f.nodeGroupCandidates() {
		if len(largest) > 0 && g.containers < largest[0].containers {
			break
		}
		largest, tied = append(largest, g), append(tied, g.names...)
		if slices.Contains(g.ports, cmp.Or(f.opts.Port, f.opts.UsualPort)) {
			withPort = append(withPort, g)
		}
	}
	if len(withPort) == 1 {
		largest = withPort
	}
	if len(largest) == 0 && f.observations != nil {
		return errNothingListens
	}
	if len(largest) == 0 || len(largest) > 1 && (f.observations != nil || len(largest[1].ports) > 0) {
		if len(withPort) == 0 && f.opts.Port != 0 && len(f.gateways()) > 0 {
			f.inferRoles(tied)
			return f.chooseRoleNodes()
		}
		f.nodes = tied
		return cmp.Or(f.askForRoles(), fmt.Errorf("cannot tell which services are the nodes: name them with "+
			"--service (%s)", strings.Join(f.project.ServiceNames(), ", ")))
	}
	f.nodes, f.Nodes, f.tiedServices = largest[0].names, largest[0].containers, nil
	for _, g := range largest[1:] {
		f.tiedServices = append(f.tiedServices, g.names...)
	}
	slices.SortFunc(f.nodes, func(a, b string) int { // node2 comes before node10
		return cmp.Or(cmp.Compare(len(a), len(b)), cmp.Compare(a, b))
	})
	for _, name := range f.nodes {
		if f.isDependedOn(name, types.ServiceConditionCompletedSuccessfully) {
			return fmt.Errorf("service %s cannot be a node: another one waits for it to exit", name)
		}
	}
	return nil
}

// assignNonNodeRole decides whether the test waits for a service that is not a node, and says so.
func (f *File) assignNonNodeRole(c *docker.Service, s types.ServiceConfig, image container.Config) string {
	switch seen, observed := f.trialObservation(s); {
	case seen.Exited || f.isDependedOn(s.Name, types.ServiceConditionCompletedSuccessfully):
		c.Setup = true
		return "is a set-up container: the test waits until it has exited"
	case observed && len(seen.Ports) > 0, observed && seen.Overdue:
	case observed, slices.Contains(f.tiedServices, s.Name), !isLongRunning(s) && !f.isDependedOn(s.Name, "") &&
		(commandName(s) != "" || len(image.ExposedPorts) == 0 && image.Healthcheck == nil):
		c.Setup, c.Guessed = true, true
		return "is not a node: the test waits until it exits, listens or is idle"
	}

	if c.Restart {
		c.Host.RestartPolicy.Name = container.RestartPolicyOnFailure
	}
	return "runs beside the nodes, without faults"
}
