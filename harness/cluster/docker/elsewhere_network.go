package docker

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/netip"
	"slices"

	"cartwheel/harness"
)

// A Site is the network namespace of a node that is on no engine.
type Site struct {
	Address netip.Addr // IPv4
	// Shell runs in the namespace with NET_ADMIN and NET_RAW, in an image of [ToolsImage].
	Shell Shell
}

// NetworkOptions describe the nodes n1, n2, ... of a [Network], and their clients.
type NetworkOptions struct {
	Sites           []Site     // at least one
	Port, AdminPort int        // as in [Options]
	Clients         netip.Addr // from which clients come
	// Knock attempts to connect to host:port from there, and soon gives up.
	Knock  func(ctx context.Context, address string)
	Logger *slog.Logger // default discards
}

// A Network cuts, shapes and probes the links of nodes that run elsewhere, as a [Cluster] does with
// its own. It is safe for concurrent use.
type Network struct {
	harness.Partitioner
	harness.Shaper
	cluster *Cluster
	door    door
}

// ToolsImage makes the host image with the shaper in it, and returns its name.
func ToolsImage(ctx context.Context, log *slog.Logger) (string, error) {
	host, err := HostImage(ctx, "", log)
	if err != nil {
		return "", err
	}
	return ProgramImage(ctx, host, Build{Package: "./harness/cmd/shaper"})
}

// RemoveRulesScript returns a script for bash that takes our rules out of its network namespace.
func RemoveRulesScript() string { return "set -- remove\n" + rulesScript }

// NewNetwork installs rules at all sites. They stay until [RemoveRulesScript] runs there.
func NewNetwork(ctx context.Context, o NetworkOptions) (*Network, error) {
	execute := func(stdin string, command ...string) (string, error) {
		return o.Sites[0].Shell.shell.run(ctx, stdin, command...)
	}
	k, err := tryRules(execute, func() error {
		_, err := execute("", "/shaper", "probe")
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("try the packet filter: %w", err)
	}
	c := newCluster(Options{Nodes: len(o.Sites), Logger: o.Logger}.withDefaults())
	c.look.Do(func() { c.canShape = k.shapes() })
	r := &running{backend: k.backend, knocker: o.Knock, pods: map[harness.NodeID]*pod{}}
	c.now = r
	w := &Network{c, c, c, door{[]netip.Addr{o.Clients}, o.Port, o.AdminPort}}
	for i, n := range c.nodes {
		r.pods[n] = w.podAt(o.Sites[i])
	}
	return w, each(c.nodes, func(n harness.NodeID) error { return w.install(ctx, r, n, "") })
}

func (w *Network) podAt(s Site) *pod {
	p := &pod{shell: s.Shell.shell}
	p.at.Store(&place{
		ways: []way{{address: s.Address}}, door: w.door,
		clients: netip.AddrPortFrom(s.Address, uint16(w.door.port)).String(),
	})
	return p
}

// install gives a node its rules, which go on from the saved counts.
func (w *Network) install(ctx context.Context, r *running, n harness.NodeID, counts string) error {
	backend, err := r.pod(n).install(ctx, counts+"\n"+w.cluster.rulesOf(r, n))
	if err == nil && backend != r.backend {
		err = fmt.Errorf("its packet filter is %s, that of the others is %s", backend, r.backend)
	}
	return wrap(err, "rules of %s", n)
}

// Move follows a node to another site, with all faults that are in force and their counts. After
// an error it can be called again.
func (w *Network) Move(ctx context.Context, n harness.NodeID, to Site) error {
	c := w.cluster
	if err := lock(ctx, c.rules); err != nil {
		return err
	}
	defer unlock(c.rules)
	r, old, err := c.pod(n)
	if err != nil {
		return err
	}
	counts, err := Shell{old.shell}.Script(ctx, rulesScript, "save", r.backend)
	if err != nil {
		c.opts.Logger.Warn("counts of a node's packets were lost", "node", n, "err", err)
	}
	old.hangUp()
	r.mu.Lock()
	for _, p := range r.pods {
		if p.address() == to.Address { // it has ended, and its address was given away
			p.at.Store(p.at.Load().nowhere())
		}
	}
	r.pods[n] = w.podAt(to)
	r.mu.Unlock()
	return errors.Join(w.install(ctx, r, n, counts), c.reshape(ctx, r, slices.Clone(c.nodes)))
}

// Close ends the shells and shapers of all sites. It may be called again.
func (w *Network) Close() {
	c := w.cluster
	c.rules <- struct{}{}
	defer unlock(c.rules)
	c.mu.Lock()
	r := c.now
	c.now = nil
	c.mu.Unlock()
	if r != nil {
		hangUp(r.pods)
	}
}
