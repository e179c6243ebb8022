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
)

// Labels by which others tell what a container is of.
const (
	labelProject = "com.docker.compose.project"
	labelService = "com.docker.compose.service"
	labelOneOff  = "com.docker.compose.oneoff" // "True": by "docker compose run"
)

// managers are who replaces containers that end, by a label of theirs.
var managers = map[string]string{
	"com.docker.swarm.task.id":     "Docker Swarm",
	"io.kubernetes.container.name": "Kubernetes",
}

// A guest is a container that somebody else has started, as far as it matters to who attaches to
// it.
type guest struct {
	id, name, image string
	labels          map[string]string
	state           string // the engine's word: "running", "paused", "exited", ...
	fleeting        bool   // removed once it ends (--rm)
	term            string // the signal that asks it to end, if its image names one
	pids            string // the PID namespace that it has joined; empty: it has its own

	// Of its network, which may be that of another container that it has joined.
	owner string // id of the container whose network it is
	mode  string // "host", "none", or another word of the engine's
	since string // when that network began; empty: there is none now
	ends  []end
	ipv6  []string                 // names of the networks on which it has an IPv6 address
	ports map[int][]netip.AddrPort // TCP ports that are exposed, and where they are published
}

// An end is where a container is on a network.
type end struct {
	network string // its id
	address netip.Addr
	name    string // of the network
	within  netip.Prefix
	gateway netip.Addr
}

// guestOf reads what the engine says of a container.
func guestOf(c container.InspectResponse) guest {
	g := guest{
		id: c.ID, name: strings.TrimPrefix(c.Name, "/"),
		image: c.Config.Image, labels: c.Config.Labels,
		state: c.State.Status, fleeting: c.HostConfig.AutoRemove, term: c.Config.StopSignal,
		owner: c.ID, mode: string(c.HostConfig.NetworkMode), ports: map[int][]netip.AddrPort{},
		pids: string(c.HostConfig.PidMode),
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

// in is the guest in the network of another container, which it has joined.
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

// choose lists the guests that somebody means, in the order of their names, each once.
func choose(all []guest, at []string, port int) ([]guest, error) {
	all = slices.DeleteFunc(slices.Clone(all), func(g guest) bool {
		return g.labels[labelRun] != "" || g.labels[labelOneOff] == "True"
	})
	slices.SortFunc(all, func(a, b guest) int { return natural(a.name, b.name) })
	var errs []error
	chosen := map[string]bool{}
	for _, what := range at {
		some, err := meant(all, what, port)
		errs = append(errs, err)
		for _, g := range some {
			chosen[g.id] = true
		}
	}
	if len(at) == 0 {
		errs = append(errs, fmt.Errorf("attach to what? %s", whatRuns(all)))
	}
	return slices.DeleteFunc(all, func(g guest) bool { return !chosen[g.id] }), errors.Join(errs...)
}

// meant finds what one word of the user's stands for.
func meant(all []guest, what string, port int) ([]guest, error) {
	those := func(match func(guest) bool) []guest {
		return slices.DeleteFunc(slices.Clone(all), func(g guest) bool { return !match(g) })
	}
	if what == "" {
		return nil, errors.New("attach to an empty name?")
	}
	var some []guest
	if key, value, label := strings.Cut(what, "="); label {
		some = those(func(g guest) bool { v, has := g.labels[key]; return has && v == value })
	} else if strings.Contains(what, "/") {
		some = those(func(g guest) bool { return g.service() == what })
	} else {
		project := those(func(g guest) bool { return g.labels[labelProject] == what })
		if len(project) > 0 {
			return nodesOf(project, what, port)
		}
		some = those(func(g guest) bool { return g.name == what })
		if len(some) == 0 && len(what) >= 4 {
			some = those(func(g guest) bool { return strings.HasPrefix(g.id, what) })
		}
		if len(some) > 1 {
			return nil, fmt.Errorf("%q begins the ids of %d containers: write more", what,
				len(some))
		}
	}
	if len(some) == 0 {
		return nil, fmt.Errorf("there is no project or container %q; %s", what, whatRuns(all))
	}
	return some, nil
}

// nodesOf finds out which containers of a project are its store's nodes: all, if they have one
// image, or else those that expose the port.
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
		"Say by --port a port that only they expose, or choose among %s",
		name, strings.Join(slices.Sorted(maps.Keys(services)), ", "))
}

func images(some []guest) int {
	set := map[string]bool{}
	for _, g := range some {
		set[g.image] = true
	}
	return len(set)
}

// whatRuns says what there is to choose from.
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
	return "running are " + strings.Join(slices.Sorted(maps.Keys(set)), ", ")
}

// natural compares names as people count: redis_2 comes before redis_10.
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
