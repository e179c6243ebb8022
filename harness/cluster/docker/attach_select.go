package docker

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/docker/docker/api/types/container"

	"cartwheel/harness/cluster/layout"
)

// Labels that Docker Compose puts on its containers.
const (
	labelProject = "com.docker.compose.project"
	labelService = "com.docker.compose.service"
	labelOneOff  = "com.docker.compose.oneoff" // "True" if started by "docker compose run"
)

// orchestratorLabels maps a container label to the orchestrator that sets it. An orchestrator
// replaces containers that exit.
var orchestratorLabels = map[string]string{
	"com.docker.swarm.task.id":     "Docker Swarm",
	"io.kubernetes.container.name": "Kubernetes",
}

// A userContainer describes a container that the harness did not start.
type userContainer struct {
	id, name, image string
	labels          map[string]string
	state           string // as the engine reports it: "running", "paused", "exited", ...
	autoRemove      bool   // it is removed when it exits (--rm)
	stopSignal      string // its stop signal, if the image sets one
	pidNamespace    string // the PID namespace that it has joined; empty if it has its own
	mounts          []container.MountPoint
	role            layout.Role // set by [assignRoles]

	// The remaining fields describe its network namespace, which may be another container's.
	networkOwner string // ID of the container that owns the namespace
	networkMode  string // the engine's network mode, such as "host" or "none"
	startedAt    string // when the owner started; empty if the owner is not running
	endpoints    []networkEndpoint
	ipv6Networks []string                 // names of the networks on which it has an IPv6 address
	ports        map[int][]netip.AddrPort // exposed TCP ports, and where they are published
}

// A networkEndpoint is a container's endpoint on one network.
type networkEndpoint struct {
	network string // ID of the network
	address netip.Addr
	name    string // name of the network
	subnet  netip.Prefix
	gateway netip.Addr
}

// newUserContainer converts the result of a container inspection.
func newUserContainer(c container.InspectResponse) userContainer {
	u := userContainer{
		id:           c.ID,
		name:         strings.TrimPrefix(c.Name, "/"),
		image:        c.Config.Image,
		labels:       c.Config.Labels,
		state:        c.State.Status,
		autoRemove:   c.HostConfig.AutoRemove,
		stopSignal:   c.Config.StopSignal,
		networkOwner: c.ID,
		networkMode:  string(c.HostConfig.NetworkMode),
		ports:        map[int][]netip.AddrPort{},
		pidNamespace: string(c.HostConfig.PidMode),
		mounts:       c.Mounts,
	}
	if c.State.Running {
		u.startedAt = c.State.StartedAt
	}

	for p := range c.Config.ExposedPorts {
		if p.Proto() == "tcp" {
			u.ports[p.Int()] = nil
		}
	}
	if c.NetworkSettings == nil {
		return u
	}

	for p, bindings := range c.NetworkSettings.Ports {
		if p.Proto() != "tcp" {
			continue
		}
		u.ports[p.Int()] = nil
		for _, b := range bindings {
			at, err := netip.ParseAddrPort(cmp.Or(b.HostIP, "0.0.0.0") + ":" + b.HostPort)
			if err == nil {
				u.ports[p.Int()] = append(u.ports[p.Int()], at)
			}
		}
	}

	for name, n := range c.NetworkSettings.Networks {
		if n.GlobalIPv6Address != "" { // the network may have no IPv4 at all
			u.ipv6Networks = append(u.ipv6Networks, name)
		}
		address, err := netip.ParseAddr(n.IPAddress)
		if err != nil {
			continue
		}
		gateway, _ := netip.ParseAddr(n.Gateway) // an internal network need not have one
		u.endpoints = append(u.endpoints, networkEndpoint{
			network: n.NetworkID, address: address, name: name, gateway: gateway,
			subnet: netip.PrefixFrom(address, n.IPPrefixLen).Masked(),
		})
	}

	slices.SortFunc(u.endpoints, func(a, b networkEndpoint) int { return cmp.Compare(a.name, b.name) })
	return u
}

// withNetworkOf returns c with the network settings of owner, whose namespace it has joined.
func (c userContainer) withNetworkOf(owner userContainer) userContainer {
	own := c.ports
	c.ipv6Networks = owner.ipv6Networks
	c.networkOwner, c.networkMode, c.startedAt, c.endpoints = owner.networkOwner,
		owner.networkMode, owner.startedAt, owner.endpoints
	c.ports = maps.Clone(owner.ports)
	for p := range own {
		c.ports[p] = owner.ports[p]
	}
	return c
}

func (c userContainer) exposes(port int) bool {
	_, does := c.ports[port]
	return does
}

func (c userContainer) qualifiedService() string {
	return c.labels[labelProject] + "/" + c.labels[labelService]
}

// selectContainers returns the containers that match any selector, sorted by name, without
// duplicates.
func selectContainers(all []userContainer, a Attachment) ([]userContainer, error) {
	all = slices.DeleteFunc(slices.Clone(all), func(c userContainer) bool {
		return c.labels[labelRun] != "" || c.labels[labelOneOff] == "True"
	})
	slices.SortFunc(all, func(a, b userContainer) int { return compareNatural(a.name, b.name) })
	var errs []error
	chosen := map[string]bool{}
	for _, what := range a.At {
		matches, err := matchSelector(all, what, a)
		errs = append(errs, err)
		for _, c := range matches {
			chosen[c.id] = true
		}
	}

	if len(a.At) == 0 {
		errs = append(errs, fmt.Errorf("no containers to attach to were named; %s", describeRunningContainers(all)))
	}
	return slices.DeleteFunc(all, func(c userContainer) bool { return !chosen[c.id] }), errors.Join(errs...)
}

// matchSelector returns the containers that match one selector, see [Attachment.At].
func matchSelector(all []userContainer, what string, a Attachment) ([]userContainer, error) {
	matching := func(match func(userContainer) bool) []userContainer {
		return slices.DeleteFunc(slices.Clone(all), func(c userContainer) bool { return !match(c) })
	}
	if what == "" {
		return nil, errors.New("cannot attach to an empty name")
	}

	var matches []userContainer
	if key, value, label := strings.Cut(what, "="); label {
		matches = matching(func(c userContainer) bool { v, has := c.labels[key]; return has && v == value })
	} else if strings.Contains(what, "/") {
		matches = matching(func(c userContainer) bool { return c.qualifiedService() == what })
	} else {
		project := matching(func(c userContainer) bool { return c.labels[labelProject] == what })
		if len(project) > 0 && len(a.Roles) > 0 {
			return project, nil // the roles choose among them
		}
		if len(project) > 0 {
			return storeNodesOfProject(project, what, a.Port)
		}
		matches = matching(func(c userContainer) bool { return c.name == what })
		if len(matches) == 0 && len(what) >= 4 {
			matches = matching(func(c userContainer) bool { return strings.HasPrefix(c.id, what) })
		}
		if len(matches) > 1 {
			return nil, fmt.Errorf("%q matches the IDs of %d containers: use a longer prefix", what, len(matches))
		}
	}

	if len(matches) == 0 {
		return nil, fmt.Errorf("there is no project or container %q; %s", what, describeRunningContainers(all))
	}
	return matches, nil
}

// storeNodesOfProject returns the containers of a Compose project that are the store's nodes: all
// of them if they have the same image, or else those that expose the port.
func storeNodesOfProject(project []userContainer, name string, port int) ([]userContainer, error) {
	nodes := project
	if countImages(nodes) > 1 && port != 0 {
		nodes = slices.DeleteFunc(slices.Clone(nodes), func(c userContainer) bool { return !c.exposes(port) })
	}
	if countImages(nodes) == 1 {
		return nodes, nil
	}

	services := map[string]bool{}
	for _, c := range project {
		services[fmt.Sprintf("%s (%s)", c.qualifiedService(), c.image)] = true
	}

	return nil, fmt.Errorf("which containers of the project %s are the nodes? "+
		"Set --port to a port that only they expose, or choose among %s",
		name, strings.Join(slices.Sorted(maps.Keys(services)), ", "))
}

func countImages(containers []userContainer) int {
	set := map[string]bool{}
	for _, c := range containers {
		set[c.image] = true
	}
	return len(set)
}

// describeRunningContainers lists the running projects and containers, for an error message.
func describeRunningContainers(all []userContainer) string {
	set := map[string]bool{}
	for _, c := range all {
		if c.state == "running" {
			set[cmp.Or(c.labels[labelProject], c.name)] = true
		}
	}
	if len(set) == 0 {
		return "no container is running"
	}
	return "running: " + strings.Join(slices.Sorted(maps.Keys(set)), ", ")
}

// compareNatural compares names in natural order: redis_2 comes before redis_10.
func compareNatural(a, b string) int {
	digits := func(s string) int { return len(s) - len(strings.TrimLeft(s, "0123456789")) }
	for a != "" && b != "" {
		i, j := digits(a), digits(b)
		if i == 0 || j == 0 {
			if a[0] != b[0] {
				return cmp.Compare(a[0], b[0])
			}
			a, b = a[1:], b[1:]
			continue
		}
		m, n := strings.TrimLeft(a[:i], "0"), strings.TrimLeft(b[:j], "0")
		if c := cmp.Or(cmp.Compare(len(m), len(n)), cmp.Compare(m, n), cmp.Compare(i, j)); c != 0 {
			return c
		}
		a, b = a[i:], b[j:]
	}
	return cmp.Compare(len(a), len(b))
}
