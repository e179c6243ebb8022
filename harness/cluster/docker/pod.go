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

	"github.com/docker/docker/api/types/container"
	"github.com/docker/docker/api/types/mount"
	"github.com/docker/docker/api/types/network"
	"github.com/docker/docker/client"
	"github.com/docker/docker/pkg/stdcopy"
	"github.com/docker/go-connections/nat"
	"golang.org/x/sync/errgroup"

	"cartwheel/harness"
	"cartwheel/internal/fault/inject"
)

// A pod is one node: its containers' ids and where it is reached.
type pod struct {
	inject.Node // its shell runs in the host container
	host        string
	storeID     atomic.Value // string; another container after a wipe
	capture     string       // the container that records packets; none if they are not recorded
	// how the store's container was made; nil for an attached one
	made atomic.Pointer[blueprint]
	// holds one token while the store is frozen, thawed, ended, started or wiped
	busy    chan struct{}
	stopped atomic.Bool // frozen by SIGSTOP, where the engine cannot pause
	term    string      // the signal that asks the store to end; default SIGTERM
	wiped   int         // how often the store's volume was made again; guarded by busy

	// Of the store's disk; guarded by busy.
	fault  harness.DiskFault // active, also after a restart
	tracer string            // its container; none without a fault, or while the store is dead
	// calls hit by tracers of this fault that are gone, or files damaged by it
	hit   uint64
	files fileDamage
}

func (p *pod) store() string { return p.storeID.Load().(string) }

// A plan is what all pods of a run have in common.
type plan struct {
	cli       *client.Client
	opts      Options
	links     *inject.Links
	labels    map[string]string
	hostImage string
	network   string
	within    netip.Prefix // addresses of the network
	peers     []peer       // that the cluster begins with
	device    string       // whose packets are recorded; default eth0
	unstarted bool         // start leaves the store's container stopped
	onLoop    bool         // data volumes are on loop devices, see power.go
}

// A peer is a node and its address on the plan's network.
type peer struct {
	node    harness.NodeID
	address netip.Addr
}

func (p *plan) gateway() netip.Addr { return p.within.Addr().Next() }

// location is where a pod with that address is. The engine forwards published ports from the
// network's gateway.
func (p *plan) location(address netip.Addr) *inject.Location {
	return &inject.Location{
		Addresses: []inject.Address{{Network: p.network, IP: address}},
		Clients: inject.ClientPath{
			Gateways: []netip.Addr{p.gateway()}, Port: p.opts.Port, AdminPort: p.opts.AdminPort,
		},
	}
}

// planned is the location of one of the peers, whose pod may not exist yet.
func (p *plan) planned(n harness.NodeID) *inject.Location {
	i := slices.IndexFunc(p.peers, func(m peer) bool { return m.node == n })
	return p.location(p.peers[i].address)
}

// reached are the addresses at which peers reach each other.
func (p *plan) reached() map[harness.NodeID]string {
	members := map[harness.NodeID]string{}
	for _, m := range p.peers {
		members[m.node] = p.reach(m)
	}
	return members
}

func (p *plan) reach(m peer) string {
	return net.JoinHostPort(m.address.String(), strconv.Itoa(p.opts.Port))
}

// startAll starts all pods at once and returns them with the packet filter that works.
func (p *plan) startAll(ctx context.Context) (map[harness.NodeID]*pod, string, error) {
	members := p.reached()
	return p.each(ctx, func(ctx context.Context, self peer) (*pod, string, error) {
		return p.start(ctx, self, p.command(self.node, maps.Clone(members)))
	})
}

// each makes the pods of all peers at once.
func (p *plan) each(ctx context.Context, start func(context.Context, peer) (*pod, string,
	error),
) (map[harness.NodeID]*pod, string, error) {
	var mu sync.Mutex
	pods, backends := map[harness.NodeID]*pod{}, map[string]bool{}
	eg, ctx := errgroup.WithContext(ctx)
	eg.SetLimit(16)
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
		closeShells(pods)
		return nil, "", err
	}
	// One kernel gives all pods the same answer. If not, one of them met a passing failure,
	// and rules of two kinds in one cluster are not worth having.
	if len(backends) != 1 {
		closeShells(pods)
		return nil, "", errors.New("pods found different packet filters to work")
	}
	for backend := range backends {
		return pods, backend, nil
	}
	return nil, "", errors.New("no nodes")
}

// closeShells is for pods that were never passed to [inject.Links].
func closeShells(pods map[harness.NodeID]*pod) {
	for _, p := range pods {
		p.Shell.Close()
	}
}

// start makes one pod. The store's container is made while the host's starts, and started
// only when the rules are in place.
func (p *plan) start(ctx context.Context, self peer, command []string) (made *pod, backend string,
	err error,
) {
	made = &pod{busy: make(chan struct{}, 1)}
	made.made.Store(&blueprint{plan: *p, command: command})
	made.Location.Store(p.location(self.address))
	if made.host, err = p.create(ctx, self, "host", p.hostConfig(self)); err != nil {
		return nil, "", err
	}
	inside := newShell(p.cli, made.host)
	made.Shell = inside
	defer func() {
		if err != nil {
			inside.Close()
		}
	}()
	eg, both := errgroup.WithContext(ctx)
	eg.Go(func() error {
		id, err := p.create(both, self, "store", p.customize(self, p.storeConfig(self, made.host,
			command)))
		made.storeID.Store(id)
		if err != nil {
			return err
		}
		return p.bring(both, self, id)
	})
	eg.Go(func() (err error) {
		if err = p.run(both, made.host); err != nil {
			return fmt.Errorf("host container: %w", err)
		}
		if err := p.locate(both, made); err != nil {
			return err
		}
		backend, err = p.equip(both, self, made, p.planned)
		return err
	})
	if err := eg.Wait(); err != nil {
		return nil, "", err
	}
	if p.unstarted {
		return made, backend, nil
	}
	if err := p.run(ctx, made.store()); err != nil {
		return nil, "", fmt.Errorf("store container: %w", err)
	}
	return made, backend, p.attend(ctx, made)
}

// equip installs a pod's rules and starts its packet capture. It returns the iptables backend that
// works.
func (p *plan) equip(ctx context.Context, self peer, made *pod,
	locate func(harness.NodeID) *inject.Location,
) (backend string, err error) {
	if backend, err = p.links.Install(ctx, self.node, &made.Node, locate); err != nil {
		return "", err
	}
	return backend, p.startCapture(ctx, self, made)
}

// attendLimit limits the wait for a store to listen. A slower start is not an error: callers keep
// waiting.
const attendLimit = 5 * time.Second

// listenScript ends as soon as somebody listens at a port, or soon after attendLimit. It waits
// without a process of its own: to begin one costs a busy machine more than the look.
const listenScript = `printf -v port %04X "$1"
exec 9<> <(:) # a pipe to which nobody writes
for ((i = 0; i < 125; i++)); do
	grep -qsE "^ *[0-9]+: [0-9A-F]+:$port [0-9A-F:]+ 0A" /proc/net/tcp /proc/net/tcp6 && exit
	read -rt 0.04 -u 9
done`

// attend waits until a store that was started listens, or has ended, and then says why.
func (p *plan) attend(ctx context.Context, made *pod) error {
	brief, enough := context.WithTimeout(ctx, attendLimit)
	defer enough()
	ended, broken := p.cli.ContainerWait(brief, made.store(), container.WaitConditionNotRunning)
	listens, asked := context.WithCancel(brief)
	var asking sync.WaitGroup
	asking.Go(func() {
		defer asked()
		// Whatever it says, the store's own state counts.
		_, _ = made.Shell.Run(brief, "", "bash", "-c", listenScript, "listen",
			strconv.Itoa(p.opts.Port))
	})
	select {
	case <-ended:
	case err := <-broken:
		p.opts.Logger.Debug("waiting for the store's end ended", "err", err)
	case <-listens.Done():
	}
	enough()
	asking.Wait()
	if err := ctx.Err(); err != nil {
		return err
	}
	return stillRuns(ctx, p.cli, made.store())
}

// startAside adds a container to a pod. If that fails nothing stays behind, so that it can
// be tried again.
func (p *plan) startAside(ctx context.Context, n harness.NodeID, role string, r recipe) (id string,
	err error,
) {
	id, err = p.create(ctx, peer{node: n}, role, r)
	if err != nil {
		return "", err
	}
	if err = p.run(ctx, id); err == nil {
		err = stillRuns(ctx, p.cli, id)
	}
	if err != nil {
		discard(ctx, p.cli, id)
		return "", err
	}
	return id, nil
}

// discard removes a container. If that fails, the container is removed with the run.
func discard(ctx context.Context, cli *client.Client, id string) {
	alone, cancel := context.WithTimeout(context.WithoutCancel(ctx), stopTimeout)
	defer cancel()
	_ = cli.ContainerRemove(alone, id, container.RemoveOptions{Force: true})
}

// A recipe is what the engine wants to know about a container.
type recipe struct {
	config *container.Config // its labels are those of the run, and these
	host   *container.HostConfig
	net    *network.NetworkingConfig
	name   string // default: after the run, the node and the container's role
}

// exposed are the ports that are published, as the engine writes them: that of clients, and that of
// the harness's own questions if there is one.
func (p *plan) exposed() (ports nat.PortSet, bindings nat.PortMap) {
	ports, bindings = nat.PortSet{}, nat.PortMap{}
	for _, port := range []int{p.opts.Port, p.opts.AdminPort} {
		if port != 0 {
			ports[tcp(port)], bindings[tcp(port)] = struct{}{},
				[]nat.PortBinding{{HostIP: p.opts.Bind}}
		}
	}
	return ports, bindings
}

func tcp(port int) nat.Port { return nat.Port(strconv.Itoa(port) + "/tcp") }

// toolbox describes a container that idles, with the tools of the host image at hand. Its only
// right beyond an ordinary process's is to change its network.
func (p *plan) toolbox(on container.NetworkMode) recipe {
	yes := true
	return recipe{
		config: &container.Config{
			Image: p.hostImage, User: "0:0", Entrypoint: []string{}, Cmd: []string{
				"sleep",
				"infinity",
			},
		},
		host: &container.HostConfig{
			NetworkMode: on,
			Init:        &yes,
			CapDrop:     []string{"ALL"}, CapAdd: []string{"NET_ADMIN", "NET_RAW"},
			SecurityOpt:    []string{"no-new-privileges"},
			ReadonlyRootfs: true,
			Tmpfs:          map[string]string{"/run": "", "/tmp": ""},
		},
	}
}

// hostConfig describes the container that owns the pod's network.
func (p *plan) hostConfig(self peer) recipe {
	r := p.toolbox(container.NetworkMode(p.network))
	r.config.Hostname = string(self.node)
	r.config.ExposedPorts, r.host.PortBindings = p.exposed()
	r.host.ExtraHosts = p.captureHosts()
	r.net = &network.NetworkingConfig{EndpointsConfig: map[string]*network.EndpointSettings{
		p.network: {
			IPAMConfig: &network.EndpointIPAMConfig{IPv4Address: self.address.String()},
			Aliases:    []string{string(self.node)},
		},
	}}
	return r
}

// command is what the store of a node runs with which the cluster begins; nil: what its image says.
func (p *plan) command(n harness.NodeID, members map[harness.NodeID]string) []string {
	if p.opts.Command == nil {
		return nil
	}
	return p.opts.Command(n, members)
}

// storeConfig describes the container of the store: no rights, no writable file outside
// its data volume. A new volume takes over the owner of the image's directory at its
// path, which is how an ordinary user comes to own it.
func (p *plan) storeConfig(self peer, host string, command []string) recipe {
	config := &container.Config{
		Image: p.opts.Image, Env: p.opts.Env, User: p.opts.User,
		Cmd: command,
	}
	return recipe{
		config: config,
		host: &container.HostConfig{
			NetworkMode:    container.NetworkMode("container:" + host),
			ReadonlyRootfs: true,
			CapDrop:        []string{"ALL"},
			SecurityOpt:    []string{"no-new-privileges"},
			Mounts:         []mount.Mount{p.volume(self.node, "data", p.opts.Data)},
			// The logs must be readable through the engine, whatever its default.
			LogConfig: container.LogConfig{
				Type:   "json-file",
				Config: map[string]string{"max-size": "64m", "max-file": "2"},
			},
		},
	}
}

func (p *plan) volumeLabels(self peer) map[string]string {
	labels := maps.Clone(p.labels)
	labels[labelNode] = string(self.node)
	return labels
}

func (p *plan) name(self peer, role string) string {
	return fmt.Sprintf("cartwheel-%s-%s-%s", p.opts.Run, self.node, role)
}

func (p *plan) create(ctx context.Context, self peer, role string, r recipe) (id string,
	err error,
) {
	if role == "store" {
		if err := p.provideDisk(ctx, self); err != nil {
			return "", err
		}
	}
	labels := maps.Clone(p.labels)
	maps.Copy(labels, r.config.Labels)
	r.config.Labels = labels
	r.config.Labels[labelNode], r.config.Labels[labelRole] = string(self.node), role
	err = uninterrupted(ctx, func(ctx context.Context) error {
		created, err := p.cli.ContainerCreate(ctx, r.config, r.host, r.net, nil,
			cmp.Or(r.name, p.name(self, role)))
		id = created.ID
		return err
	})
	if err != nil {
		return "", fmt.Errorf("create %s container: %w", role, err)
	}
	return id, nil
}

func (p *plan) run(ctx context.Context, id string) error { return run(ctx, p.cli, id) }

// run starts a container.
func run(ctx context.Context, cli *client.Client, id string) error {
	err := uninterrupted(ctx, func(ctx context.Context) error {
		return cli.ContainerStart(ctx, id, container.StartOptions{})
	})
	return wrap(err, "start")
}

// locate notes where the engine has published the store's ports.
func (p *plan) locate(ctx context.Context, made *pod) error {
	state, err := p.cli.ContainerInspect(ctx, made.host)
	if err != nil {
		return fmt.Errorf("inspect host container: %w", err)
	}
	at := func(port int) (string, error) {
		if port == 0 {
			return "", nil
		}
		if state.NetworkSettings != nil {
			for _, b := range state.NetworkSettings.Ports[tcp(port)] {
				if b.HostPort != "" {
					return net.JoinHostPort(p.opts.Bind, b.HostPort), nil
				}
			}
		}
		return "", fmt.Errorf("the engine has not published port %d", port)
	}
	now := *made.Location.Load()
	var cerr, aerr error
	now.Endpoint, cerr = at(p.opts.Port)
	now.Admin, aerr = at(p.opts.AdminPort)
	made.Location.Store(&now)
	return errors.Join(cerr, aerr)
}

// lastLines is how much of a log tells why a store does not run.
const lastLines = "20"

// stillRuns says why a store has ended, if it has.
func stillRuns(ctx context.Context, cli *client.Client, id string) error {
	state, err := cli.ContainerInspect(ctx, id)
	if err != nil {
		return fmt.Errorf("inspect store container: %w", err)
	}
	if state.State.Running {
		return nil
	}
	var last bytes.Buffer
	if err := copyLogs(ctx, cli, id, container.LogsOptions{Tail: lastLines}, &last); err != nil {
		fmt.Fprintf(&last, "(no logs: %v)", err)
	}
	return fmt.Errorf("%w with status %d; it said:\n%s", ErrEnded, state.State.ExitCode,
		last.String())
}

// copyLogs writes what a container has printed, both streams in order: all, or what the options
// choose.
func copyLogs(ctx context.Context, cli *client.Client, id string, what container.LogsOptions,
	w io.Writer,
) error {
	what.ShowStdout, what.ShowStderr = true, true
	logs, err := cli.ContainerLogs(ctx, id, what)
	if err != nil {
		return err
	}
	_, err = stdcopy.StdCopy(w, w, logs)
	return errors.Join(err, logs.Close())
}

// logsOf is all that a container has printed.
func logsOf(ctx context.Context, cli *client.Client, id string) (string, error) {
	var b strings.Builder
	err := copyLogs(ctx, cli, id, container.LogsOptions{}, &b)
	return b.String(), err
}
