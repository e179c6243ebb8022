package docker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"strconv"
	"sync"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/client"

	"cartwheel/harness"
	"cartwheel/internal/cluster/layout"
	"cartwheel/internal/fault/inject"
)

// An Attachment selects the running containers that are the nodes of a cluster.
type Attachment struct {
	Run string // as [Options.Run]
	// At selects the containers. Each element is a Compose project, PROJECT/SERVICE, a container's
	// name or ID, or a label as KEY=VALUE.
	At []string
	// Port is the container's TCP port for clients. Default: the only port that all nodes expose.
	Port      int
	Capture   string // see [Options.Capture]; node names resolve to their initial addresses
	HostImage string // as [Options.HostImage]
	Logger    *slog.Logger

	// AllowDamage is the nodes' data directory, in the containers. Naming it allows disk faults to
	// destroy what is in it. Default: disks can only be made slow.
	AllowDamage string
	Damage      Damage // as [Options.Damage]

	// Roles says which of the selected containers are nodes, and which of those serve clients.
	// Default: roles are inferred if only some containers have the port.
	Roles layout.Roles
}

// An Attached cluster consists of containers that are already running, with any image. Each gets a
// sidecar container that shares its network namespace and injects the faults. Stop removes the
// sidecars and leaves the nodes as it found them: running, with only their own firewall rules.
//
// A killed node loses its network namespace and may restart with other addresses, so call Address
// and Inside again after a restart.
type Attached struct {
	abilities
	thirdPartyDisks
	guests *guests
}

// powers are the operations that work on any third-party store. Disk faults are separate, see
// [thirdPartyDisks].
type powers interface {
	harness.Cluster
	harness.Partitioner
	harness.Pauser
	harness.Killer
	harness.Shaper
	harness.ClockSkewer
	harness.ThreadHolder
	harness.LogFetcher
	harness.Capturer
	harness.Refuser
	Layout() harness.Layout
	CheckListening(ctx context.Context, n harness.NodeID) error
}

// abilities are the operations that attached containers support.
type abilities interface{ powers }

// A Container is a node of an [Attached] cluster.
type Container struct {
	Node    harness.NodeID
	Name    string
	ID      string
	Image   string
	Clients string // describes how clients reach it
}

// Attach finds the nodes and returns a cluster that is not started. It changes nothing, except
// that it undoes the faults that a killed run has left on the nodes.
func Attach(ctx context.Context, a Attachment) (*Attached, error) {
	cli, err := connect(ctx)
	if err != nil {
		return nil, fmt.Errorf("attach: %w", err)
	}
	defer func() { _ = cli.Close() }()
	all, nodes, err := find(ctx, cli, a)
	if err == nil && abandoned(nodes, all) {
		if _, err = clean(ctx, cli, Stale); err == nil {
			all, nodes, err = find(ctx, cli, a)
		}
	}
	if err != nil {
		return nil, fmt.Errorf("attach: %w", err)
	}
	nodes, assigned, err := assignRoles(nodes, a)
	if err != nil {
		return nil, fmt.Errorf("attach: %w", err)
	}
	if len(assigned.DataRoles()) == 0 {
		assigned.DataOutside = dataOutside(nodes, all)
	}
	port, err := portOf(nodes, a.Port)
	err = errors.Join(inject.CheckName("run", a.Run), attachable(nodes), free(nodes, all), err)
	if err != nil {
		return nil, fmt.Errorf("attach: %w", err)
	}
	here, err := localsOf(ctx, cli)
	if err != nil {
		return nil, fmt.Errorf("attach: %w", err)
	}
	g := &guests{
		Cluster: newCluster(Options{
			Run: a.Run, Nodes: len(nodes), Port: port,
			Capture: a.Capture, HostImage: a.HostImage, Logger: a.Logger,
		}.withDefaults(), assigned),
		found: nodes, here: here, refused: refusals(nodes, all),
		common: shared(nodes)[0].network, meet: sharedNetworkIDs(nodes),
	}
	g.Cluster.pods = g.adoptAll
	disks, err := attachedDisks(ctx, cli, g, a)
	if err != nil {
		return nil, fmt.Errorf("attach: %w", err)
	}
	return &Attached{abilities: g, thirdPartyDisks: disks, guests: g}, nil
}

// find returns all containers of the engine, and those that the attachment selects.
func find(ctx context.Context, cli *client.Client, a Attachment) (all, nodes []guest, err error) {
	if all, err = guestsOf(ctx, cli); err == nil {
		nodes, err = choose(all, a)
	}
	return all, nodes, err
}

// HostNames returns the names of the node's container and of its compose service.
func (a *Attached) HostNames(n harness.NodeID) []string {
	i := slices.Index(a.guests.nodes, n)
	if i < 0 {
		return nil
	}
	found := a.guests.found[i]
	return []string{found.name, found.labels[labelService]}
}

// Inside returns the host:port at which other nodes reach the node.
func (a *Attached) Inside(n harness.NodeID) string {
	i := slices.Index(a.guests.nodes, n)
	if i < 0 {
		return ""
	}
	addresses := a.guests.found[i].location(a.guests.meet, 0).Addresses
	port := cmp.Or(a.guests.found[i].role.Port, a.guests.opts.Port)
	if _, p, err := a.guests.pod(n); err == nil && p.Location.Load().Since != "" {
		addresses, port = p.Location.Load().Addresses, p.port()
	}
	for _, w := range addresses {
		if w.Network == a.guests.common {
			return net.JoinHostPort(w.IP.String(), strconv.Itoa(port))
		}
	}
	return ""
}

// Exec runs a command in a node's container, and returns its output and its exit status.
func (a *Attached) Exec(ctx context.Context, n harness.NodeID, command []string) (string, int,
	error,
) {
	return a.guests.exec(ctx, n, command)
}

// Containers lists the nodes in their order.
func (a *Attached) Containers() (all []Container) {
	for i, g := range a.guests.found {
		all = append(all, Container{
			Node: a.guests.nodes[i], Name: g.name, ID: g.id, Image: g.image,
			Clients: a.guests.here.how(g, a.guests.opts.Port),
		})
	}
	return all
}

// guestsOf inspects all containers of an engine.
func guestsOf(ctx context.Context, cli *client.Client) ([]guest, error) {
	listed, err := cli.ContainerList(ctx, container.ListOptions{All: true})
	if err != nil {
		return nil, fmt.Errorf("list containers: %w", err)
	}
	var ids []string
	for _, c := range listed {
		ids = append(ids, c.ID)
	}
	var mu sync.Mutex
	var all []guest
	err = each(ids, func(id string) error {
		g, err := look(ctx, cli, id)
		if errdefs.IsNotFound(err) {
			return nil // it was removed after the listing
		}
		mu.Lock()
		defer mu.Unlock()
		all = append(all, g)
		return err
	})
	return all, err
}

// joinsMax limits a chain of containers that each join the next one's network namespace. Compose
// creates only one level.
const joinsMax = 4

// look inspects a container. If it has joined another container's network namespace, the result
// has that container's network settings.
func look(ctx context.Context, cli *client.Client, id string) (guest, error) {
	c, err := cli.ContainerInspect(ctx, id)
	if err != nil {
		return guest{}, fmt.Errorf("inspect %s: %w", id, err)
	}
	g, joined := guestOf(c), c.HostConfig.NetworkMode
	for range joinsMax {
		if !joined.IsContainer() {
			break
		}
		c, err := cli.ContainerInspect(ctx, joined.ConnectedContainer())
		if errdefs.IsNotFound(err) {
			g.since, g.ends = "", nil
			return g, nil
		}
		if err != nil {
			return guest{}, fmt.Errorf("inspect %s: %w", joined.ConnectedContainer(), err)
		}
		g, joined = g.in(guestOf(c)), c.HostConfig.NetworkMode
	}
	return g, nil
}
