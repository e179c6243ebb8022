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
	"cartwheel/harness/cluster/layout"
	"cartwheel/harness/optional"
	"cartwheel/nemesis/inject"
)

var (
	_ optional.PeerAddresser = (*Attached)(nil)
	_ optional.HostNamer     = (*Attached)(nil)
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
	attachedCapabilities
	thirdPartyDisks
	cluster *attachedCluster
}

// thirdPartyCapabilities are the operations that work on any third-party store. Disk faults are
// separate, see [thirdPartyDisks].
type thirdPartyCapabilities interface {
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

// attachedCapabilities are the operations that attached containers support.
type attachedCapabilities interface{ thirdPartyCapabilities }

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
	cli, err := connectEngine(ctx)
	if err != nil {
		return nil, fmt.Errorf("attach: %w", err)
	}
	defer func() { _ = cli.Close() }()

	all, nodes, err := findContainers(ctx, cli, a)
	if err == nil && hasAbandonedSidecar(nodes, all) {
		if _, err = clean(ctx, cli, Scope{}); err == nil {
			all, nodes, err = findContainers(ctx, cli, a)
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
		assigned.DataOutside = otherServicesWithData(nodes, all)
	}

	port, err := chooseStorePort(nodes, a.Port)
	err = errors.Join(inject.CheckName("run", a.Run), checkAttachable(nodes), checkNotAttached(nodes, all), err)
	if err != nil {
		return nil, fmt.Errorf("attach: %w", err)
	}

	local, err := inspectLocalNetwork(ctx, cli)
	if err != nil {
		return nil, fmt.Errorf("attach: %w", err)
	}

	c := &attachedCluster{
		Cluster: newCluster(Options{
			Run: a.Run, Nodes: len(nodes), Port: port,
			Capture: a.Capture, HostImage: a.HostImage, Logger: a.Logger,
		}.withDefaults(), assigned),
		containers:        nodes,
		local:             local,
		unsupportedFaults: unsupportedFaults(nodes, all),
		commonNetwork:     sharedEndpoints(nodes)[0].network,
		sharedNetworks:    sharedNetworkIDs(nodes),
	}

	c.Cluster.createPods = c.startSidecars
	disks, err := attachedDisks(ctx, cli, c, a)
	if err != nil {
		return nil, fmt.Errorf("attach: %w", err)
	}
	return &Attached{attachedCapabilities: c, thirdPartyDisks: disks, cluster: c}, nil
}

// findContainers returns all containers of the engine, and those that the attachment selects.
func findContainers(ctx context.Context, cli *client.Client, a Attachment) (all, nodes []userContainer, err error) {
	if all, err = inspectAllContainers(ctx, cli); err == nil {
		nodes, err = selectContainers(all, a)
	}
	return all, nodes, err
}

// HostNames returns the names of the node's container and of its compose service.
func (a *Attached) HostNames(n harness.NodeID) []string {
	i := slices.Index(a.cluster.nodes, n)
	if i < 0 {
		return nil
	}
	found := a.cluster.containers[i]
	return []string{found.name, found.labels[labelService]}
}

// Inside returns the host:port at which other nodes reach the node.
func (a *Attached) Inside(n harness.NodeID) string {
	i := slices.Index(a.cluster.nodes, n)
	if i < 0 {
		return ""
	}

	addresses := a.cluster.containers[i].location(a.cluster.sharedNetworks, 0).Addresses
	port := cmp.Or(a.cluster.containers[i].role.Port, a.cluster.opts.Port)
	if _, p, err := a.cluster.pod(n); err == nil && p.Location.Load().NamespaceCreatedAt != "" {
		addresses, port = p.Location.Load().Addresses, p.port()
	}

	for _, w := range addresses {
		if w.Network == a.cluster.commonNetwork {
			return net.JoinHostPort(w.IP.String(), strconv.Itoa(port))
		}
	}
	return ""
}

// Exec runs a command in a node's container, and returns its output and its exit status.
func (a *Attached) Exec(ctx context.Context, n harness.NodeID, command []string) (string, int, error) {
	return a.cluster.exec(ctx, n, command)
}

// Containers lists the nodes in their order.
func (a *Attached) Containers() (all []Container) {
	for i, c := range a.cluster.containers {
		all = append(all, Container{
			Node: a.cluster.nodes[i], Name: c.name, ID: c.id, Image: c.image,
			Clients: a.cluster.local.describeRoute(c, a.cluster.opts.Port),
		})
	}
	return all
}

func inspectAllContainers(ctx context.Context, cli *client.Client) ([]userContainer, error) {
	listed, err := cli.ContainerList(ctx, container.ListOptions{All: true})
	if err != nil {
		return nil, fmt.Errorf("list containers: %w", err)
	}

	var ids []string
	for _, c := range listed {
		ids = append(ids, c.ID)
	}

	var mu sync.Mutex
	var all []userContainer
	err = forEachConcurrently(ids, func(id string) error {
		u, err := inspectContainer(ctx, cli, id)
		if errdefs.IsNotFound(err) {
			return nil // it was removed after the listing
		}
		mu.Lock()
		defer mu.Unlock()
		all = append(all, u)
		return err
	})
	return all, err
}

// namespaceChainMax limits a chain of containers that each join the next one's network namespace.
// Compose creates only one level.
const namespaceChainMax = 4

// inspectContainer inspects a container. If it has joined another container's network namespace,
// the result has that container's network settings.
func inspectContainer(ctx context.Context, cli *client.Client, id string) (userContainer, error) {
	c, err := cli.ContainerInspect(ctx, id)
	if err != nil {
		return userContainer{}, fmt.Errorf("inspect %s: %w", id, err)
	}

	u, joined := newUserContainer(c), c.HostConfig.NetworkMode
	for range namespaceChainMax {
		if !joined.IsContainer() {
			break
		}
		c, err := cli.ContainerInspect(ctx, joined.ConnectedContainer())
		if errdefs.IsNotFound(err) {
			u.startedAt, u.endpoints = "", nil
			return u, nil
		}
		if err != nil {
			return userContainer{}, fmt.Errorf("inspect %s: %w", joined.ConnectedContainer(), err)
		}
		u, joined = u.withNetworkOf(newUserContainer(c)), c.HostConfig.NetworkMode
	}
	return u, nil
}
