package ssh

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"

	"cartwheel/harness"
	"cartwheel/harness/optional"
	"cartwheel/nemesis/inject"
)

var _ optional.PeerAddresser = (*Cluster)(nil)

// BackendName names this backend.
const BackendName = "ssh"

// A Service holds the commands that control the store on one host. Each may be empty.
type Service struct {
	Find  []string // prints the ids of its processes, or nothing if it is down
	Stop  []string // shuts it down, and keeps a service manager from restarting it
	Start []string // starts it; may stay in the foreground
	Logs  []string // prints its log
}

// ServiceFunc returns the commands for a node. members has the addresses at which nodes reach each
// other.
type ServiceFunc func(n harness.NodeID, members map[harness.NodeID]string) Service

// Options describe the hosts of a [Cluster].
type Options struct {
	Hosts  []Destination // at least one
	Config string        // ssh's configuration file; default: the user's
	Port   int           // the store's client port; required without Addresses
	// Addresses are where clients reach the nodes. Default: the host's name, and Port.
	Addresses map[harness.NodeID]string
	// ShaperBinary returns the shaper binary for Linux on the given architecture; required.
	ShaperBinary func(ctx context.Context, arch string) ([]byte, error)
	Logger       *slog.Logger // default discards
}

// A Cluster is a store that is already running, with one node on each host. Stop leaves it
// running, without faults.
type Cluster struct {
	harness.Partitioner
	harness.Shaper
	links *inject.Links

	opts        Options
	services    ServiceFunc
	survey      func() HostSurvey // examines the hosts on the first call
	connections atomic.Pointer[hostConnections]
}

var _ interface {
	harness.Cluster
	harness.Pauser
	harness.Killer
	harness.ClockSkewer
	harness.LogFetcher
	harness.Refuser
} = (*Cluster)(nil)

// New returns a cluster that is not started. It reads ssh's configuration, and connects to nothing.
func New(ctx context.Context, o Options) (*Cluster, error) {
	given := o.Addresses
	o.Addresses = map[harness.NodeID]string{}
	for _, d := range o.Hosts {
		name, err := resolveHostName(ctx, o.Config, d)
		if err != nil {
			return nil, fmt.Errorf("ssh %s: %w", d, err)
		}
		if given != nil && (given[d.Node] == "" || len(given) != len(o.Hosts)) {
			return nil, errors.New("--ssh and --nodes-at must name the same nodes")
		}
		if _, port, err := net.SplitHostPort(given[d.Node]); err == nil && o.Port == 0 {
			o.Port, _ = strconv.Atoi(port)
		}
		o.Addresses[d.Node] = cmp.Or(given[d.Node], net.JoinHostPort(name, strconv.Itoa(o.Port)))
	}

	if o.Port < 1 || o.Port > 65535 {
		return nil, fmt.Errorf("port %d: use --port or a target file to say where the store serves "+
			"clients, 1 to 65535", o.Port)
	}

	c := &Cluster{opts: o}
	c.SetServiceCommands(nil)
	c.survey = sync.OnceValue(c.examineHosts)
	c.links = inject.NewLinks(inject.Options{
		Members:     c.Nodes(),
		Logger:      o.Logger,
		Shapes:      func() []string { return c.survey().kernel.Shapes() },
		ExemptPorts: func() []int { return c.survey().SSHPorts },
	})
	c.Partitioner, c.Shaper = c.links, c.links
	return c, nil
}

// SetServiceCommands sets the commands of the store, or none if s is nil. Call it before all other
// methods but Nodes and Address.
func (c *Cluster) SetServiceCommands(s ServiceFunc) {
	if c.services = s; s == nil {
		c.services = func(harness.NodeID, map[harness.NodeID]string) Service { return Service{} }
	}
}

// World is "ssh".
func (c *Cluster) World() string { return BackendName }

// Nodes lists the nodes in the order of [Options.Hosts].
func (c *Cluster) Nodes() (all []harness.NodeID) {
	for _, d := range c.opts.Hosts {
		all = append(all, d.Node)
	}
	return all
}

// Address is where clients reach the node.
func (c *Cluster) Address(n harness.NodeID) string { return c.opts.Addresses[n] }

// Inside is where other nodes reach the node, host:port. It is valid after Start.
func (c *Cluster) Inside(n harness.NodeID) string {
	if h := c.connections.Load(); h != nil {
		return h.members[n]
	}
	return ""
}

// A hostConnections is the connections to all hosts.
type hostConnections struct {
	hosts     []*host
	members   map[harness.NodeID]string
	socketDir string // temporary directory for ssh's control sockets
}

// forEachHost calls do for all hosts concurrently.
func (c *hostConnections) forEachHost(do func(*host) error) error {
	errs := make([]error, len(c.hosts))
	var calls sync.WaitGroup
	for i, h := range c.hosts {
		calls.Go(func() {
			if err := do(h); err != nil {
				errs[i] = fmt.Errorf("%s (%s): %w", h.Node, h.Destination, err)
			}
		})
	}
	calls.Wait()
	return errors.Join(errs...)
}

func (c *hostConnections) disconnect() error {
	return errors.Join(c.forEachHost((*host).disconnect), os.RemoveAll(c.socketDir))
}

// connect logs in to all hosts, and checks that the store runs on each.
func (c *Cluster) connect(ctx context.Context) (*hostConnections, error) {
	sockets, err := os.MkdirTemp("/tmp", "cartwheel-ssh-") // TMPDIR may be too long for a socket
	if err != nil {
		return nil, err
	}

	hc := &hostConnections{socketDir: sockets, members: map[harness.NodeID]string{}}
	for i, d := range c.opts.Hosts {
		hc.hosts = append(hc.hosts, &host{
			Destination: d, config: c.opts.Config, socket: filepath.Join(sockets, strconv.Itoa(i)),
		})
	}

	if err = hc.forEachHost(func(h *host) error { return h.connect(ctx) }); err == nil {
		err = setHostLocations(hc.hosts, c.Address, c.opts.Port)
	}
	if err != nil {
		return nil, errors.Join(err, hc.disconnect())
	}

	for _, h := range hc.hosts {
		hc.members[h.Node] = net.JoinHostPort(h.network.IP().String(), strconv.Itoa(c.opts.Port))
	}

	if err = hc.forEachHost(func(h *host) error {
		s := c.services(h.Node, hc.members)
		if len(s.Find) == 0 {
			return nil
		}
		err := h.uploadServiceScripts(ctx, s)
		if err == nil {
			_, err = h.storePIDs(ctx)
		}
		if errors.Is(err, inject.ErrNoProcess) {
			return errors.New("the command ssh.find prints no process: start the store first")
		}
		return err
	}); err != nil {
		return nil, errors.Join(err, hc.disconnect())
	}
	return hc, nil
}

// Start connects to the hosts, and installs the rules that count probes.
func (c *Cluster) Start(ctx context.Context) error {
	if c.connections.Load() != nil {
		return errors.New("start: the cluster is running already")
	}

	found := c.survey()
	if found.Err != nil {
		return fmt.Errorf("start: %w", found.Err)
	}

	hc, err := c.connect(ctx)
	if err != nil {
		return fmt.Errorf("start: %w", err)
	}

	nodes := map[harness.NodeID]*inject.Node{}
	for _, h := range hc.hosts {
		nodes[h.Node] = &h.network
	}

	locate := func(n harness.NodeID) *inject.Location { return nodes[n].Location.Load() }
	if err := hc.forEachHost(func(h *host) (err error) {
		if found.shaperErr == nil {
			err = h.uploadShaper(ctx, found.shapers[h.arch])
		}
		if err == nil && found.rulesErr == nil {
			_, err = c.links.InstallChains(ctx, h.Node, &h.network, locate)
		}
		if err == nil && len(c.services(h.Node, hc.members).Find) > 0 {
			// From now on the guard leaves the store running. After a survey it does not touch it.
			_, err = h.storeShell.Script(ctx, `touch "$CARTWHEEL_DIR/run"`)
		}
		return err
	}); err != nil {
		return fmt.Errorf("start: %w", errors.Join(err, hc.disconnect()))
	}

	c.links.Start(found.kernel.Backend, nodes)
	c.connections.Store(hc)
	return nil
}

// Stop has each host undo all faults, even if ctx has ended. It fails unless our rules are gone and
// the store runs on every host.
func (c *Cluster) Stop(ctx context.Context) error {
	hc := c.connections.Swap(nil)
	if hc == nil {
		return nil
	}

	ctx = context.WithoutCancel(ctx)
	err := hc.disconnect()
	if err != nil {
		err = fmt.Errorf("%w\nto try again, run: %s", err, c.doctorCommand())
	}

	return errors.Join(err, c.links.Stop(ctx), hc.forEachHost(func(h *host) error {
		if len(c.services(h.Node, hc.members).Find) > 0 {
			return nil // the guard has checked the processes
		}
		conn, err := (&net.Dialer{Timeout: dialTimeout}).DialContext(ctx, "tcp", c.Address(h.Node))
		if err != nil {
			return fmt.Errorf("the store is down: %w; start it on the host", err)
		}
		return conn.Close()
	}))
}

// doctorCommand returns a command that connects to the hosts, which then undo leftover faults.
func (c *Cluster) doctorCommand() string {
	var hosts []string
	for _, d := range c.opts.Hosts {
		hosts = append(hosts, fmt.Sprintf("%s=%s", d.Node, d))
	}
	words := []string{"cartwheel", "doctor", "--ssh", strings.Join(hosts, ","), "--port", strconv.Itoa(c.opts.Port)}
	if c.opts.Config != "" {
		words = append(words, "--ssh-config", c.opts.Config)
	}
	return commandLine(words)
}

// withHost calls do for a node's host.
func (c *Cluster) withHost(what string, n harness.NodeID, do func(*host) error) (err error) {
	h, i := c.connections.Load(), slices.Index(c.Nodes(), n)
	switch {
	case h == nil:
		err = inject.ErrNotRunning
	case i < 0:
		err = errors.New("no such node")
	default:
		err = do(h.hosts[i])
	}
	if err != nil {
		return fmt.Errorf("%s %s: %w", what, n, err)
	}
	return nil
}

// Cut blocks links. It refuses to block client links if the rules cannot identify client traffic.
func (c *Cluster) Cut(ctx context.Context, fault string, links []harness.Link) error {
	for _, n := range inject.NodesOf(
		slices.DeleteFunc(slices.Clone(links), func(l harness.Link) bool { return !l.OfClients() })) {
		if err := c.withHost("cut clients off", n, func(h *host) error {
			if len(h.network.Location.Load().Clients.SourceAddrs) == 0 {
				return errors.New("the SSH connection comes from a node, or not over IPv4")
			}
			return nil
		}); err != nil {
			return err
		}
	}
	return c.links.Cut(ctx, fault, links)
}

// Exec runs a command on a node's host, and returns its output and its exit status.
func (c *Cluster) Exec(ctx context.Context, n harness.NodeID, command []string) (output string, status int, err error) {
	err = c.withHost("run a command on", n, func(h *host) error {
		shell := inject.NewShell(h.openCommand, nil)
		defer shell.Close()
		output, err = shell.Run(ctx, "", append([]string{
			"bash", "-c", `exec "$@" 2>&1 8<&-`, "command",
		}, command...)...)
		if exit, ok := errors.AsType[*inject.ExitError](err); ok {
			output, status, err = exit.Stderr, exit.Status, nil
		}
		return err
	})
	return output, status, err
}

// Logs writes the output of the target's ssh.logs command.
func (c *Cluster) Logs(ctx context.Context, n harness.NodeID, w io.Writer) error {
	output := "no log: the target file has no command ssh.logs\n"
	err := c.withHost("logs of", n, func(*host) (err error) {
		members := map[harness.NodeID]string{}
		for _, m := range c.Nodes() {
			members[m] = c.Inside(m)
		}
		if command := c.services(n, members).Logs; len(command) > 0 {
			output, _, err = c.Exec(ctx, n, command)
		}
		return err
	})
	if err == nil {
		_, err = io.Copy(w, strings.NewReader(output))
	}
	return err
}
