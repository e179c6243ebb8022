package docker

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/containerd/errdefs"
	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/api/types/volume"
	"github.com/docker/docker/client"
	"github.com/docker/docker/pkg/stdcopy"
	"github.com/docker/go-connections/nat"
	ocispec "github.com/opencontainers/image-spec/specs-go/v1"
	"golang.org/x/sync/errgroup"

	"cartwheel/harness"
	"cartwheel/nemesis/inject"
)

// A pod is one node: its containers' ids and where it is reached.
type pod struct {
	inject.Node      // its shell and inspector run in the host container
	host             string
	storeID          atomic.Value // string; changes after a wipe
	captureContainer string       // the tcpdump container; empty without capture
	// blueprint is the specification of the store's container, or nil for an attached node.
	blueprint atomic.Pointer[storeBlueprint]
	// busy is a lock that is held while the store is paused, resumed, stopped, started or wiped.
	busy           chan struct{}
	frozenBySignal atomic.Bool // frozen by SIGSTOP instead of the engine's pause
	stopSignal     string      // the store's stop signal; default SIGTERM
	wipeCount      int         // how often the store's volume was recreated; guarded by busy

	wrapperRestarts atomic.Value // wrapperRestartCounter; the next run on the cluster goes on with it

	// The state of disk faults, guarded by busy.
	diskFault harness.DiskFault // the active fault, which persists across restarts
	traced    bool              // the tracer has that fault
	// affectedCalls counts the calls that this fault has affected, apart from the tracer's present
	// count, or the files that it damaged.
	affectedCalls uint64
	files         fileDamage

	// servedAt is when the store was last seen to serve, a time.Time on the engine's clock.
	servedAt atomic.Value

	// For power loss: when the store was last found ready, a time.Time on the engine's clock, and
	// what it writes beyond its disk's reach. That is guarded by busy.
	readyAt     atomic.Value
	undroppable undroppableWrites
}

func (p *pod) storeContainer() string { return p.storeID.Load().(string) }

// connect gives the pod a shell and an inspector in its host container.
func (p *pod) connect(cli *client.Client) *inject.Node {
	p.Shell, p.Inspector = newShell(cli, p.host), inject.NewInspector(containerOpener(cli, p.host))
	return &p.Node
}

// port returns the port on which the store serves clients.
func (p *pod) port() int { return p.Location.Load().Clients.Port }

// A podFactory is what all pods of a run have in common.
type podFactory struct {
	cli                    *client.Client
	opts                   Options
	links                  *inject.Links
	labels                 map[string]string
	hostImage              string
	network                string
	subnet                 netip.Prefix        // the network's subnet
	peers                  []peer              // the initial nodes
	captureDevice          string              // the device to capture on; default eth0
	ulimits                []*container.Ulimit // of stores, see [openFilesLimit]
	leaveStoreStopped      bool                // startPod leaves the store's container stopped
	clientsConnectDirectly bool                // clients use the nodes' own addresses
	usesLoopDevices        bool                // data volumes are on loop devices, see power.go
	publishWait            time.Duration       // for a port to be published; default [defaultPublishWait]
	disks                  *loopDisks
	removals               *removalWatch // nil in a temporary run
	unrunnableHealthChecks []string      // services whose health check cannot run
}

// A peer is a node and its address on the plan's network.
type peer struct {
	node    harness.NodeID
	address netip.Addr
}

func (p *podFactory) gateway() netip.Addr { return p.subnet.Addr().Next() }

// location returns the location of a pod with the given address. The engine forwards published
// ports from the network's gateway.
func (p *podFactory) location(address netip.Addr) *inject.Location {
	return &inject.Location{
		Addresses: []inject.Address{{Network: p.network, IP: address}},
		Clients: inject.ClientPath{
			SourceAddrs: []netip.Addr{p.gateway()}, Port: p.opts.Port, AdminPort: p.opts.AdminPort,
		},
	}
}

// plannedLocation returns the location of a peer, whose pod may not exist yet.
func (p *podFactory) plannedLocation(n harness.NodeID) *inject.Location {
	i := slices.IndexFunc(p.peers, func(m peer) bool { return m.node == n })
	return p.forNode(n).location(p.peers[i].address)
}

// peerAddresses returns the addresses at which peers reach each other.
func (p *podFactory) peerAddresses() map[harness.NodeID]string {
	members := map[harness.NodeID]string{}
	for _, m := range p.peers {
		members[m.node] = p.peerAddress(m)
	}
	return members
}

func (p *podFactory) peerAddress(m peer) string {
	return net.JoinHostPort(m.address.String(), strconv.Itoa(p.opts.forNode(m.node).Port))
}

// startPods starts all pods concurrently, and returns them with their iptables backend.
func (p *podFactory) startPods(ctx context.Context) (map[harness.NodeID]*pod, string, error) {
	members := p.peerAddresses()
	return p.startEachPeer(ctx, func(ctx context.Context, self peer) (*pod, string, error) {
		own, command := p.forNode(self.node), p.storeCommand(self.node, maps.Clone(members))
		nodePod, backend, err := own.startPod(ctx, self, command)
		if errors.Is(err, errPortNotPublished) {
			return own.startPod(ctx, self, command)
		}
		return nodePod, backend, err
	})
}

// startEachPeer calls start concurrently for all peers, and collects the pods.
func (p *podFactory) startEachPeer(
	ctx context.Context, start func(context.Context, peer) (*pod, string, error),
) (map[harness.NodeID]*pod, string, error) {
	var mu sync.Mutex
	pods, backends := map[harness.NodeID]*pod{}, map[string]bool{}
	eg, ctx := errgroup.WithContext(ctx)
	if eg.SetLimit(16); p.opts.Project != nil {
		eg.SetLimit(1) // containers that share a new volume cannot be created at the same time
	}

	for _, self := range p.peers {
		eg.Go(func() error {
			pod, backend, err := start(ctx, self)
			if err != nil {
				return fmt.Errorf("node %s: %w", self.node, err)
			}
			mu.Lock()
			defer mu.Unlock()
			pods[self.node], backends[backend] = pod, true
			return nil
		})
	}

	if err := eg.Wait(); err != nil {
		disconnectPods(pods)
		return nil, "", err
	}

	// All pods share one kernel, so they should detect the same backend. A difference means a
	// transient failure, and mixing backends in one cluster is not supported.
	if len(backends) != 1 {
		disconnectPods(pods)
		return nil, "", errors.New("the nodes detected different iptables backends")
	}

	for backend := range backends {
		return pods, backend, nil
	}
	return nil, "", errors.New("no nodes")
}

// disconnectPods ends the shells and inspectors of pods that were never handed over to [inject.Links].
func disconnectPods(pods map[harness.NodeID]*pod) {
	for _, p := range pods {
		p.Disconnect()
	}
}

// startPod starts one pod. The store's container is created while the host container starts, and is
// started only after the rules are installed. After [errPortNotPublished] it can be called again.
func (p *podFactory) startPod(
	ctx context.Context, self peer, command []string,
) (nodePod *pod, backend string, err error) {
	nodePod = &pod{busy: make(chan struct{}, 1)}
	nodePod.blueprint.Store(&storeBlueprint{factory: *p, command: command})
	nodePod.Location.Store(p.location(self.address))
	if nodePod.host, err = p.createContainer(ctx, self, "host", p.hostSpec(self)); err != nil {
		return nil, "", err
	}

	node := nodePod.connect(p.cli)
	defer func() {
		if err != nil {
			node.Disconnect()
		}
	}()

	eg, groupCtx := errgroup.WithContext(ctx)
	eg.Go(func() error {
		id, err := p.createContainer(groupCtx, self,
			"store", p.applyCustomOptions(self, p.storeSpec(self, nodePod.host, command)))
		nodePod.storeID.Store(id)
		if err != nil {
			return err
		}
		return p.copyCustomFiles(groupCtx, self, id)
	})

	eg.Go(func() (err error) {
		if err = p.startContainer(groupCtx, nodePod.host); err != nil {
			return fmt.Errorf("host container: %w", err)
		}
		if err := p.recordEndpoints(groupCtx, nodePod); err != nil {
			return err
		}
		backend, err = p.installRulesAndCapture(groupCtx, self, nodePod, p.plannedLocation)
		return err
	})

	if err := eg.Wait(); errors.Is(err, errPortNotPublished) {
		if id := nodePod.storeContainer(); id != "" {
			p.removeContainer(ctx, id)
		}
		p.removals.forget(nodePod.host)
		return nil, "", errors.Join(err, engineObject{id: nodePod.host, role: "host"}.removeContainer(ctx, p.cli))
	} else if err != nil {
		return nil, "", err
	}
	if p.leaveStoreStopped || p.opts.Project != nil || p.opts.restartsOnStartupExit() {
		return nodePod, backend, nil
	}
	if err := p.startContainer(ctx, nodePod.storeContainer()); err != nil {
		return nil, "", fmt.Errorf("store container: %w", err)
	}
	return nodePod, backend, p.awaitListening(ctx, nodePod)
}

// installRulesAndCapture installs a pod's rules and starts its packet capture. It returns the
// iptables backend that works.
func (p *podFactory) installRulesAndCapture(
	ctx context.Context, self peer, nodePod *pod, locate func(harness.NodeID) *inject.Location,
) (backend string, err error) {
	if backend, err = p.links.InstallChains(ctx, self.node, &nodePod.Node, locate); err != nil {
		return "", err
	}
	return backend, p.startCapture(ctx, self, nodePod)
}

// startSidecar adds a container to a pod. If that fails nothing stays behind, so that it can
// be tried again.
func (p *podFactory) startSidecar(
	ctx context.Context, n harness.NodeID, role string, s containerSpec,
) (id string, err error) {
	id, err = p.createContainer(ctx, peer{node: n}, role, s)
	if err != nil {
		return "", err
	}
	if err = p.startContainer(ctx, id); err == nil {
		err = checkStillRunning(ctx, p.cli, id)
	}
	if err != nil {
		p.removeContainer(ctx, id)
		return "", err
	}
	return id, nil
}

// startServer is like startSidecar for a container that runs a command of the shaper. It also
// returns the command's standard input and output, see [startWithStdio].
func (p *podFactory) startServer(
	ctx context.Context, n harness.NodeID, role string, s containerSpec, command string,
) (conn io.ReadWriteCloser, id string, err error) {
	s.config.Cmd, s.host.Init = []string{"/shaper", command}, nil
	s.config.AttachStdin, s.config.OpenStdin, s.config.StdinOnce = true, true, true
	if id, err = p.createContainer(ctx, peer{node: n}, role, s); err != nil {
		return nil, "", err
	}

	if conn, err = startWithStdio(ctx, p.cli, id); err != nil {
		p.removeContainer(ctx, id)
	}
	return conn, id, err
}

// removeContainer removes a container. If that fails, the container is removed with the run.
func (p *podFactory) removeContainer(ctx context.Context, id string) {
	cleanupCtx, cancel := context.WithTimeout(context.WithoutCancel(ctx), runRemovalTimeout)
	defer cancel()

	undo := p.removals.forget(id)
	err := p.cli.ContainerRemove(cleanupCtx, id, container.RemoveOptions{Force: true})
	if errdefs.IsNotFound(err) || errdefs.IsConflict(err) { // somebody else has removed it, or is doing so
		undo()
	}
}

// A containerSpec holds the arguments for creating a container.
type containerSpec struct {
	config *container.Config // createContainer adds the run's labels to it
	host   *container.HostConfig
	net    *network.NetworkingConfig
	name   string // default: derived from the run, the node and the role

	platform *ocispec.Platform // default: the engine's
}

// publishedPorts returns the ports to publish: the client port, and the admin port if there is one.
func (p *podFactory) publishedPorts() (ports nat.PortSet, bindings nat.PortMap) {
	ports, bindings = nat.PortSet{}, nat.PortMap{}
	for _, port := range []int{p.opts.Port, p.opts.AdminPort} {
		if port != 0 {
			ports[tcpPort(port)], bindings[tcpPort(port)] = struct{}{}, []nat.PortBinding{{HostIP: p.opts.Bind}}
		}
	}
	return ports, bindings
}

func tcpPort(port int) nat.Port { return nat.Port(strconv.Itoa(port) + "/tcp") }

// toolboxSpec describes an idle container with the tools of the host image. Its only capabilities
// are for changing its network.
//
// In the mode "none" the engine would still set up a network sandbox, which takes half of the time
// of a start. With NetworkDisabled the container only gets an empty network namespace (moby,
// daemon/start_linux.go and oci/defaults.go).
func (p *podFactory) toolboxSpec(mode container.NetworkMode) containerSpec {
	yes := true
	return containerSpec{
		config: &container.Config{
			Image:      p.hostImage,
			User:       "0:0",
			Entrypoint: []string{},
			Cmd:        []string{"sleep", "infinity"},

			NetworkDisabled: mode.IsNone(),
		},
		host: &container.HostConfig{
			NetworkMode:    mode,
			Init:           &yes,
			CapDrop:        []string{"ALL"},
			CapAdd:         []string{"NET_ADMIN", "NET_RAW"},
			SecurityOpt:    []string{"no-new-privileges"},
			ReadonlyRootfs: true,
			Tmpfs:          map[string]string{"/run": "", "/tmp": ""},
		},
	}
}

// hostSpec describes the container that owns the pod's network.
func (p *podFactory) hostSpec(self peer) containerSpec {
	c := p.toolboxSpec(container.NetworkMode(p.network))
	c.config.Hostname = string(self.node)
	c.config.ExposedPorts, c.host.PortBindings = p.publishedPorts()
	c.host.ExtraHosts = p.captureHostEntries()
	if s := p.opts.Project.serviceOf(self.node); s != nil {
		return p.withServiceNetwork(s, c)
	}

	c.net = &network.NetworkingConfig{EndpointsConfig: map[string]*network.EndpointSettings{
		p.network: {
			IPAMConfig: &network.EndpointIPAMConfig{IPv4Address: self.address.String()},
			Aliases:    []string{string(self.node)},
		},
	}}
	return c
}

// storeCommand returns the store's arguments for an initial node, or nil for the image's default.
func (p *podFactory) storeCommand(n harness.NodeID, members map[harness.NodeID]string) []string {
	if p.opts.Command == nil {
		return nil
	}
	return p.opts.Command(n, members)
}

// storeSpec describes the store's container, which has no capabilities and can write only to its
// data volume. A new volume inherits the owner of the image's directory at that path, so the
// unprivileged user owns it.
func (p *podFactory) storeSpec(self peer, host string, command []string) containerSpec {
	config := &container.Config{Image: p.opts.Image, Env: p.opts.Env, User: p.opts.User, Cmd: command}
	return containerSpec{
		config: config,
		host: &container.HostConfig{
			NetworkMode:    container.NetworkMode("container:" + host),
			Ulimits:        p.ulimits,
			ReadonlyRootfs: true,
			CapDrop:        []string{"ALL"},
			SecurityOpt:    []string{"no-new-privileges"},
			Mounts:         []mount.Mount{p.volumeMount(self.node, "data", p.opts.Data)},
			// The logs must be readable through the API, whatever the default log driver is.
			// With two files, the engine keeps at least the last 256 MB of the output. It counts
			// about 70 further bytes for each line.
			LogConfig: container.LogConfig{
				Type:   "json-file",
				Config: map[string]string{"max-size": "256m", "max-file": "2"},
			},
		},
	}
}

func (p *podFactory) volumeLabels(self peer) map[string]string {
	labels := maps.Clone(p.labels)
	labels[labelNode] = string(self.node)
	return labels
}

func (p *podFactory) containerName(self peer, role string) string {
	return fmt.Sprintf("cartwheel-%s-%s-%s", p.opts.Run, self.node, role)
}

func (p *podFactory) createContainer(
	ctx context.Context, self peer, role string, s containerSpec,
) (id string, err error) {
	if role == "store" {
		if err := p.ensureLoopVolume(ctx, self); err != nil {
			return "", err
		}
	}
	if err := p.createVolumes(ctx, s.host.Mounts); err != nil {
		return "", err
	}

	labels := maps.Clone(p.labels)
	maps.Copy(labels, s.config.Labels)
	s.config.Labels = labels
	s.config.Labels[labelNode], s.config.Labels[labelRole] = string(self.node), role

	name := cmp.Or(s.name, p.containerName(self, role))
	err = callWithoutCancel(ctx, func(ctx context.Context) error {
		created, err := p.cli.ContainerCreate(ctx, s.config, s.host, s.net, s.platform, name)
		id = created.ID
		return err
	})
	if err != nil {
		return "", fmt.Errorf("create %s container: %w", role, err)
	}
	p.removals.expect(expectedContainer{id: id, name: name, node: self.node, spec: s})
	return id, nil
}

// createVolumes creates the run's own volumes among some mounts, unless they exist. Podman would
// create them without their labels, by which they are found and removed.
func (p *podFactory) createVolumes(ctx context.Context, mounts []mount.Mount) error {
	for _, m := range mounts {
		if m.VolumeOptions == nil || m.VolumeOptions.Labels[labelNode] == "" {
			continue
		}
		if err := callWithoutCancel(ctx, func(ctx context.Context) error {
			_, err := p.cli.VolumeCreate(ctx, volume.CreateOptions{Name: m.Source, Labels: m.VolumeOptions.Labels})
			return err
		}); err != nil {
			return fmt.Errorf("create volume %s: %w", m.Source, err)
		}
	}
	return nil
}

func (p *podFactory) startContainer(ctx context.Context, id string) error {
	return startContainer(ctx, p.cli, id)
}

func startContainer(ctx context.Context, cli *client.Client, id string) error {
	err := callWithoutCancel(ctx, func(ctx context.Context) error {
		return cli.ContainerStart(ctx, id, container.StartOptions{})
	})
	return wrapError(err, "start")
}

// recordEndpoints notes where this machine reaches the store's ports.
func (p *podFactory) recordEndpoints(ctx context.Context, nodePod *pod) (err error) {
	ports := slices.DeleteFunc([]int{nodePod.port(), p.opts.AdminPort}, func(port int) bool { return port == 0 })
	addresses := map[int]string{}
	if p.clientsConnectDirectly {
		for _, port := range ports {
			addresses[port] = net.JoinHostPort(nodePod.IP().String(), strconv.Itoa(port))
		}
	} else if addresses, err = p.awaitPublishedPorts(ctx, nodePod.host, ports); err != nil {
		return err
	}

	now := *nodePod.Location.Load()
	now.Endpoint, now.Admin = addresses[nodePod.port()], addresses[p.opts.AdminPort]
	nodePod.Location.Store(&now)
	return nil
}

// logTailLines is how many log lines are shown to explain why a store is not running.
const logTailLines = "20"

// checkStillRunning returns nil if the store is running, or else [harness.ErrEnded] with its last
// log lines.
func checkStillRunning(ctx context.Context, cli *client.Client, id string) error {
	state, err := cli.ContainerInspect(ctx, id)
	if err != nil {
		return fmt.Errorf("inspect store container: %w", err)
	}
	if state.State.Running {
		return nil
	}
	return fmt.Errorf("%w with status %d; its output:\n%s", harness.ErrEnded, state.State.ExitCode,
		lastOutput(ctx, cli, id))
}

func lastOutput(ctx context.Context, cli *client.Client, id string) string {
	var last bytes.Buffer
	if err := copyLogs(ctx, cli, id, container.LogsOptions{Tail: logTailLines}, &last); err != nil {
		fmt.Fprintf(&last, "(no logs: %v)", err)
	}
	return last.String()
}

// copyLogs writes a container's standard output and standard error, interleaved. what can limit
// the range.
func copyLogs(ctx context.Context, cli *client.Client, id string, what container.LogsOptions, w io.Writer) error {
	what.ShowStdout, what.ShowStderr = true, true
	logs, err := cli.ContainerLogs(ctx, id, what)
	if err != nil {
		return err
	}
	_, err = stdcopy.StdCopy(w, w, logs)
	return errors.Join(err, logs.Close())
}

// logsOf returns a container's whole log.
func logsOf(ctx context.Context, cli *client.Client, id string) (string, error) {
	var b strings.Builder
	err := copyLogs(ctx, cli, id, container.LogsOptions{}, &b)
	return b.String(), err
}
