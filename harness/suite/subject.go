package suite

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/bridge"
	"cartwheel/harness/cluster/docker"
	"cartwheel/harness/cluster/fixed"
	"cartwheel/harness/runner"
	"cartwheel/harness/target"
	"cartwheel/internal/secret"
	"cartwheel/workloads/kv"
)

// A subject is what a run is about: a store, and the nodes where they are there already.
type subject struct {
	store   target.Store
	run     target.Run
	there   harness.Cluster // nodes that run without our doing; nil: the run starts its own
	started bool            // there has since been set to nodes that the run starts
	secrets secret.Set
}

// ownStore reports whether the knobs leave everything about the store as it is by default.
func (k Knobs) ownStore() bool {
	return k.Store == nil && (k.Target == "" || k.Target == target.OwnName) && k.Client == "" &&
		k.Attach == "" && k.NodesAt == "" && k.There == nil
}

// subject finds the store that the knobs name, and its nodes if somebody else runs them. It changes
// nothing.
func (k Knobs) subject(ctx context.Context, log *slog.Logger) (s subject, err error) {
	if s.store, err = k.store(); err != nil {
		return s, fmt.Errorf("%w: %w", ErrKnobs, err)
	}
	switch {
	case k.Attach != "" && k.NodesAt != "":
		return s, fmt.Errorf("%w: nodes are attached to, or at addresses, but not both", ErrKnobs)
	case Simulated(k.Cluster) && (k.Attach != "" || k.NodesAt != ""):
		return s, fmt.Errorf("%w: nodes that run already are not simulated: leave --cluster out",
			ErrKnobs)
	case k.pods != nil:
		s.there = k.pods
	case k.attachesToPods():
		err = errNoKubernetes
	case k.Attach != "":
		s.there, err = docker.Attach(ctx, docker.Attachment{
			Run: runName(), At: listed(k.Attach), Port: cmp.Or(k.Port, s.store.Port),
			Capture: k.Capture, Logger: log,
		})
	case k.NodesAt != "":
		s.there, err = nodesAt(k.NodesAt)
	case k.There != nil:
		s.there = k.There
	}
	if errors.Is(err, docker.ErrNoEngine) {
		return s, err
	} else if err != nil {
		return s, fmt.Errorf("%w: %w", ErrKnobs, err)
	}
	return s, nil
}

func (k Knobs) store() (target.Store, error) {
	var s target.Store
	var err error
	switch {
	case k.Store != nil:
		s = *k.Store
	case k.Target == "" && !k.ownStore():
		if k.Client == "" {
			return s, errors.New(
				"who talks to these nodes? Name a client (--client ./client.py) or a store that is known (--target etcd)")
		}
		s = target.Store{Name: "the store", Least: 1}
		if k.Attach != "" && !strings.Contains(k.Attach, ",") {
			s.Name = k.Attach
		}
	default:
		name := cmp.Or(k.Target, target.OwnName)
		if k.byFile() && k.Dir != "" && !filepath.IsAbs(name) {
			name = filepath.Join(k.Dir, name)
		}
		if s, err = target.Named(name); err != nil {
			return s, err
		}
	}
	if k.Attach != "" {
		s = s.Attached()
	}
	if k.Client != "" {
		words, err := bridge.Split(k.Client)
		if err != nil {
			return s, fmt.Errorf("client: %w", err)
		}
		s.Protocol, s.Connect, s.Copies = target.Program(words, k.Dir), nil, 0
	}
	return s.WithCommands(k.Ready, k.Quiescent)
}

// nodesAt reads "n1=HOST:PORT,n2=HOST:PORT".
func nodesAt(list string) (harness.Cluster, error) {
	at := make(map[harness.NodeID]string)
	for part := range strings.SplitSeq(list, ",") {
		name, address, ok := strings.Cut(strings.TrimSpace(part), "=")
		if !ok {
			return nil, fmt.Errorf("nodes at %q: write NAME=HOST:PORT, with commas between", part)
		}
		_, port, err := net.SplitHostPort(address)
		if err != nil {
			return nil, fmt.Errorf("nodes at %q: %w", part, err)
		}
		if n, err := strconv.Atoi(port); err != nil || n < 1 || n > 65535 {
			return nil, fmt.Errorf("nodes at %q: port %q is none from 1 to 65535", part, port)
		}
		if name == "" || at[harness.NodeID(name)] != "" {
			return nil, fmt.Errorf("nodes at %q: each node has a name of its own", part)
		}
		at[harness.NodeID(name)] = address
	}
	return fixed.New(at), nil
}

// terms are on what the store is taken at its word.
func (s subject) terms(ctx context.Context, k Knobs) (harness.Terms, error) {
	t := harness.Terms{
		Promise:  harness.Promise(k.Promises),
		Settings: target.Defaults(s.store.Settings),
	}
	for _, setting := range listed(k.Settings) {
		name, value, ok := strings.Cut(setting, "=")
		value = s.secrets.Reveal(value)
		i := slices.IndexFunc(s.store.Settings, func(o target.Setting) bool {
			return o.Name == name
		})
		switch {
		case !ok:
			return t, fmt.Errorf("%w: setting %q: write NAME=VALUE", ErrKnobs, setting)
		case i < 0 && k.Client == "":
			return t, fmt.Errorf("%w: %s has no setting %q%s", ErrKnobs, s.store.Name, name,
				s.settable())
		case i >= 0 && !s.store.Settings[i].Allows(value):
			return t, fmt.Errorf("%w: setting %s: %q is none of %s", ErrKnobs, name, value,
				strings.Join(s.store.Settings[i].Values, ", "))
		}
		t.Settings[name] = value
	}
	if k.Promises != "" {
		if _, err := harness.ParsePromise(k.Promises); err != nil {
			return t, fmt.Errorf("%w: %w", ErrKnobs, err)
		}
	}
	able, err := s.store.Protocol.Able(ctx, s.hello(k, t))
	if err != nil {
		return t, fmt.Errorf("%w: client: %w", ErrKnobs, err)
	}
	t.Abilities = able
	t.Promise = cmp.Or(t.Promise, usualPromise(s.store, able))
	t.Prefix = "cw" + strconv.FormatInt(time.Now().UnixMilli(), 36) + "-"
	return t, nil
}

// usualPromise is what a store is held to unless somebody says otherwise.
func usualPromise(s target.Store, able harness.Abilities) harness.Promise {
	switch {
	case s.Promise != "":
		return s.Promise
	case able.Contexts:
		return harness.SiblingsKept
	}
	return harness.EventuallyOne
}

func (s subject) settable() string {
	if len(s.store.Settings) == 0 {
		return ""
	}
	var all []string
	for _, o := range s.store.Settings {
		all = append(all, o.Name+"="+strings.Join(o.Values, "|"))
	}
	return ", only " + strings.Join(all, ", ")
}

// nodes are those that are there, or that a run is to start.
func (s subject) nodes(k Knobs) []harness.NodeID {
	if s.there != nil {
		return s.there.Nodes()
	}
	return Nodes(k.Nodes)
}

// hello is what a client is told that is asked what it can do. Nodes that are not there yet have an
// address where nobody listens.
func (s subject) hello(k Knobs, t harness.Terms) target.Hello {
	h := target.Hello{
		Workload: k.Workload, Settings: t.Settings,
		Nodes: make(map[harness.NodeID]string),
	}
	nodes := s.nodes(k)
	for _, n := range nodes {
		h.Nodes[n] = "127.0.0.1:9"
		if s.there != nil {
			h.Nodes[n] = cmp.Or(s.there.Address(n), h.Nodes[n])
		}
	}
	h.Node = nodes[0]
	h.Address = h.Nodes[h.Node]
	return h
}

// workload finds what clients do with the store, and who judges it.
func (s *subject) workload(ctx context.Context, k Knobs) (harness.Workload, error) {
	if s.store.Copies > 0 {
		return Workload(k.Workload)
	}
	t, err := s.terms(ctx, k)
	if err != nil {
		return harness.Workload{}, err
	}
	w, err := kv.New(k.Workload, t)
	if err != nil {
		return w, fmt.Errorf("%w: %s: %w", ErrKnobs, s.store.Name, err)
	}
	return w, nil
}

// inPlace plays a run on nodes that are there already.
func inPlace(ctx context.Context, s subject, k Knobs, h Hooks, o runner.Options) (harness.Result,
	error,
) {
	if err := possibleOn(s.there, o.Schedule); err != nil {
		return failed(err)
	}
	waiting, giveUp := context.WithCancel(ctx)
	defer giveUp()
	p := &patience{note: h.note, giveUp: giveUp}
	if !s.started {
		p.prepare = s.store.Prepare
	}
	s.run.Waiting = p.waiting
	o.Cluster, o.Target = s.there, s.target(k)
	o.StallAfter, o.Overtime, o.PreviewEvery = stallAfter, overtime, previewEvery
	if k.attachesToPods() {
		o.FaultLimit = podsFaultLimit
	}
	res, err := runner.Run(waiting, o)
	if e := (*target.NotReady)(nil); errors.As(err, &e) && !errors.Is(err, docker.ErrEnded) {
		if res.Dir != "" {
			err = fmt.Errorf("%w; %s", err, lastWords(res.Dir, e.Node))
		}
		if ctx.Err() == nil {
			err = fmt.Errorf("%w%s", err, p.advice(o.StartLimit))
		}
	}
	return res, err
}

// runName is unique among live runs: two of one instant on one machine differ in their process.
func runName() string {
	return fmt.Sprintf("%s-%d", time.Now().UTC().Format("20060102T150405.000"), os.Getpid())
}

// world is where the run is played.
func (s subject) world(k Knobs) (world, error) {
	if s.there != nil {
		return inPlace, nil
	}
	play, err := find("cluster", k.Cluster, worlds())
	switch {
	case err != nil:
		return nil, err
	case Simulated(k.Cluster) && s.store.Simulate == nil:
		return nil, fmt.Errorf("%w: %s cannot be simulated: use --cluster docker", ErrKnobs,
			s.store.Name)
	case !Simulated(k.Cluster) && s.store.Pods == nil:
		return nil, fmt.Errorf(
			"%w: nobody knows how to start %s: attach to its containers (--attach), or say where its nodes are (--nodes-at)", ErrKnobs, s.store.Name)
	}
	return play, nil
}
