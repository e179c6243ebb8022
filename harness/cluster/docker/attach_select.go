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

	"cartwheel/internal/cluster/layout"
)

// Labels that Docker Compose puts on its containers.
const (
	labelProject = "com.docker.compose.project"
	labelService = "com.docker.compose.service"
	labelOneOff  = "com.docker.compose.oneoff" // "True" if started by "docker compose run"
)

// managers maps a container label to the orchestrator that sets it. An orchestrator replaces
// containers that exit.
var managers = map[string]string{
	"com.docker.swarm.task.id":     "Docker Swarm",
	"io.kubernetes.container.name": "Kubernetes",
}

// A guest describes a container that the harness did not start.
type guest struct {
	id, name, image string
	labels          map[string]string
	state           string // as the engine reports it: "running", "paused", "exited", ...
	autoRemove      bool   // it is removed when it exits (--rm)
	term            string // its stop signal, if the image sets one
	pids            string // the PID namespace that it has joined; empty if it has its own
	mounts          []container.MountPoint
	role            layout.Role // set by [assignRoles]

	// The remaining fields describe its network namespace, which may be another container's.
	owner string // ID of the container that owns the namespace
	mode  string // the engine's network mode, such as "host" or "none"
	since string // when the owner started; empty if the owner is not running
	ends  []end
	ipv6  []string                 // names of the networks on which it has an IPv6 address
	ports map[int][]netip.AddrPort // exposed TCP ports, and where they are published
}

// An end is a container's endpoint on one network.
type end struct {
	network string // ID of the network
	address netip.Addr
	name    string // name of the network
	within  netip.Prefix
	gateway netip.Addr
}

// guestOf converts the result of a container inspection.
func guestOf(c container.InspectResponse) guest {
	g := guest{
		id: c.ID, name: strings.TrimPrefix(c.Name, "/"),
		image: c.Config.Image, labels: c.Config.Labels,
		state: c.State.Status, autoRemove: c.HostConfig.AutoRemove, term: c.Config.StopSignal,
		owner: c.ID, mode: string(c.HostConfig.NetworkMode), ports: map[int][]netip.AddrPort{},
		pids: string(c.HostConfig.PidMode), mounts: c.Mounts,
	}
	if c.State.Running {
		g.since = c.State.StartedAt
	}
	for p := range c.Config.ExposedPorts {
		if p.Proto() == "tcp" {
			g.ports[p.Int()] = nil
		}
	}
	if c.NetworkSettings == nil {
		return g
	}
	for p, bindings := range c.NetworkSettings.Ports {
		if p.Proto() != "tcp" {
			continue
		}
		g.ports[p.Int()] = nil
		for _, b := range bindings {
			at, err := netip.ParseAddrPort(cmp.Or(b.HostIP, "0.0.0.0") + ":" + b.HostPort)
			if err == nil {
				g.ports[p.Int()] = append(g.ports[p.Int()], at)
			}
		}
	}
	for name, n := range c.NetworkSettings.Networks {
		if n.GlobalIPv6Address != "" { // the network may have no IPv4 at all
			g.ipv6 = append(g.ipv6, name)
		}
		address, err := netip.ParseAddr(n.IPAddress)
		if err != nil {
			continue
		}
		gateway, _ := netip.ParseAddr(n.Gateway) // an internal network need not have one
		g.ends = append(g.ends, end{
			network: n.NetworkID, address: address, name: name, gateway: gateway,
			within: netip.PrefixFrom(address, n.IPPrefixLen).Masked(),
		})
	}
	slices.SortFunc(g.ends, func(a, b end) int { return cmp.Compare(a.name, b.name) })
	return g
}

// in returns g with the network settings of owner, whose namespace it has joined.
func (g guest) in(owner guest) guest {
	own := g.ports
	g.ipv6 = owner.ipv6
	g.owner, g.mode, g.since, g.ends = owner.owner, owner.mode, owner.since, owner.ends
	g.ports = maps.Clone(owner.ports)
	for p := range own {
		g.ports[p] = owner.ports[p]
	}
	return g
}

func (g guest) exposes(port int) bool {
	_, does := g.ports[port]
	return does
}

func (g guest) service() string { return g.labels[labelProject] + "/" + g.labels[labelService] }

// choose returns the containers that match any selector, sorted by name, without duplicates.
func choose(all []guest, a Attachment) ([]guest, error) {
	all = slices.DeleteFunc(slices.Clone(all), func(g guest) bool {
		return g.labels[labelRun] != "" || g.labels[labelOneOff] == "True"
	})
	slices.SortFunc(all, func(a, b guest) int { return natural(a.name, b.name) })
	var errs []error
	chosen := map[string]bool{}
	for _, what := range a.At {
		some, err := matchSelector(all, what, a)
		errs = append(errs, err)
		for _, g := range some {
			chosen[g.id] = true
		}
	}
	if len(a.At) == 0 {
		errs = append(errs, fmt.Errorf("no containers to attach to were named; %s", whatRuns(all)))
	}
	return slices.DeleteFunc(all, func(g guest) bool { return !chosen[g.id] }), errors.Join(errs...)
}

// matchSelector returns the containers that match one selector, see [Attachment.At].
func matchSelector(all []guest, what string, a Attachment) ([]guest, error) {
	those := func(match func(guest) bool) []guest {
		return slices.DeleteFunc(slices.Clone(all), func(g guest) bool { return !match(g) })
	}
	if what == "" {
		return nil, errors.New("cannot attach to an empty name")
	}
	var some []guest
	if key, value, label := strings.Cut(what, "="); label {
		some = those(func(g guest) bool { v, has := g.labels[key]; return has && v == value })
	} else if strings.Contains(what, "/") {
		some = those(func(g guest) bool { return g.service() == what })
	} else {
		project := those(func(g guest) bool { return g.labels[labelProject] == what })
		if len(project) > 0 && len(a.Roles) > 0 {
			return project, nil // the roles choose among them
		}
		if len(project) > 0 {
			return nodesOf(project, what, a.Port)
		}
		some = those(func(g guest) bool { return g.name == what })
		if len(some) == 0 && len(what) >= 4 {
			some = those(func(g guest) bool { return strings.HasPrefix(g.id, what) })
		}
		if len(some) > 1 {
			return nil, fmt.Errorf("%q matches the IDs of %d containers: use a longer prefix", what,
				len(some))
		}
	}
	if len(some) == 0 {
		return nil, fmt.Errorf("there is no project or container %q; %s", what, whatRuns(all))
	}
	return some, nil
}

// nodesOf returns the containers of a Compose project that are the store's nodes: all of them if
// they have the same image, or else those that expose the port.
func nodesOf(project []guest, name string, port int) ([]guest, error) {
	some := project
	if images(some) > 1 && port != 0 {
		some = slices.DeleteFunc(slices.Clone(some), func(g guest) bool { return !g.exposes(port) })
	}
	if images(some) == 1 {
		return some, nil
	}
	services := map[string]bool{}
	for _, g := range project {
		services[fmt.Sprintf("%s (%s)", g.service(), g.image)] = true
	}
	return nil, fmt.Errorf("which containers of the project %s are the nodes? "+
		"Set --port to a port that only they expose, or choose among %s",
		name, strings.Join(slices.Sorted(maps.Keys(services)), ", "))
}

func images(some []guest) int {
	set := map[string]bool{}
	for _, g := range some {
		set[g.image] = true
	}
	return len(set)
}

// whatRuns lists the running projects and containers, for an error message.
func whatRuns(all []guest) string {
	set := map[string]bool{}
	for _, g := range all {
		if g.state == "running" {
			set[cmp.Or(g.labels[labelProject], g.name)] = true
		}
	}
	if len(set) == 0 {
		return "no container is running"
	}
	return "running: " + strings.Join(slices.Sorted(maps.Keys(set)), ", ")
}

// natural compares names in natural order: redis_2 comes before redis_10.
func natural(a, b string) int {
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
