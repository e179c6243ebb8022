package suite

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/cluster/docker"
	"cartwheel/harness/cluster/sim"
	"cartwheel/harness/runner"
	"cartwheel/harness/target"
	"cartwheel/internal/cluster/ssh"
	"cartwheel/internal/engine"
	"cartwheel/internal/runname"
	"cartwheel/internal/target/thirdparty"
	"cartwheel/internal/text/secret"
)

// simTiesRoundingUnit is the unit to which sim-ties rounds arrival times, so that packets often
// arrive simultaneously. Their latency is 0.5 to 5 ms.
const simTiesRoundingUnit = 2 * time.Millisecond

// Tier returns the cluster name of a simulation tier: the default one, the one with real gRPC on
// the simulated network, or the one in which messages arrive simultaneously.
func Tier(grpc, ties bool) (string, error) {
	switch {
	case grpc && ties:
		return "", engine.Invalidf("--grpc and --ties cannot be combined")
	case grpc:
		return sim.WorldGRPC, nil
	case ties:
		return sim.WorldTies, nil
	}
	return sim.World, nil
}

// Exact reports whether runs on the named cluster are deterministic for a given seed.
func Exact(cluster string) bool { return cluster == sim.World || cluster == sim.WorldGRPC }

// Simulated reports whether the named cluster or backend is a simulation.
func Simulated(cluster string) bool {
	return cluster == sim.World || cluster == sim.WorldGRPC || cluster == sim.WorldTies
}

// Clusters lists the names that Config.Cluster may have.
func Clusters() []string {
	return []string{"docker", sim.World, sim.WorldGRPC, sim.WorldTies, WorldKubernetes}
}

// Reach returns nil if the named cluster is available on this machine. Otherwise the error explains
// how to get it.
func Reach(ctx context.Context, cluster string) error {
	if cluster == "docker" {
		return docker.Reachable(ctx)
	}
	return nil
}

// checkStartable returns nil if a run can start the store on the job's kind of cluster.
func (j job) checkStartable(s target.Store) error {
	switch {
	case j.Cluster != "" && !slices.Contains(Clusters(), j.Cluster):
		return engine.Invalidf("there is no cluster %q, only %s", j.Cluster, strings.Join(Clusters(), ", "))
	case Simulated(j.Cluster) && s.Simulate == nil:
		return engine.Invalidf("%s cannot be simulated: use --cluster docker", s.Name)
	case !Simulated(j.Cluster) && s.Pods == nil:
		return engine.Invalidf("%s has no image to start: attach to running containers (--attach), "+
			"name its hosts (--ssh), or give the addresses of its nodes (--nodes-at)", s.Name)
	}
	return nil
}

// execute does the run on its kind of cluster.
func (p preparedJob) execute(ctx context.Context) (harness.Result, error) {
	switch {
	case p.Env.ExternalCluster != nil:
		if p.job.attachesToPods() {
			p.Options.FaultLimit = podsFaultLimit
		}
		if hosts, ok := p.Env.ExternalCluster.(*ssh.Cluster); ok {
			hosts.SetServiceCommands(p.store.Services(thirdparty.TemplateSettings(p.Session.Terms)))
		}
		return p.runOnCluster(ctx, p.Env.ExternalCluster, p.store.Prepare)
	case Simulated(p.Test.Cluster):
		return p.simulate(ctx)
	case p.Test.Cluster == WorldKubernetes: // only [job.run] can dispatch to Kubernetes
		return engine.NotStartedResult(engine.Invalidf("%w", errNoKubernetes))
	}
	return p.runInDocker(ctx)
}

// imageNoteAfter is longer than it takes to find that an image is up to date.
const imageNoteAfter = 5 * time.Second

// ensureStoreImage returns the store's image or the one that is given, and pulls or builds it if
// necessary. Only a long wait gets a note.
func (p preparedJob) ensureStoreImage(ctx context.Context) (string, error) {
	given := p.Test.Image
	noted := make(chan struct{})
	timer := time.AfterFunc(imageNoteAfter, func() {
		defer close(noted)
		if given != "" {
			p.Notef("pulling %s", given)
		} else {
			p.Notef("waiting for the store's image, which is pulled or built only once")
		}
	})
	defer func() {
		if !timer.Stop() {
			<-noted
		}
	}()

	if given != "" {
		return given, docker.Pull(ctx, given)
	}
	return p.store.Pods.Image(ctx, docker.Build{Overlay: p.Test.Overlay, Logger: p.hooks.Logger})
}

// ensureToolsImage builds the sidecars' image, so that it does not count for the start of a cluster.
func (p preparedJob) ensureToolsImage(ctx context.Context) (string, error) {
	if exists, err := docker.HasHostImage(ctx, ""); err == nil && !exists {
		p.Notef("building the image of the nodes' hosts: this happens once and takes a minute or a few")
	}
	return docker.ToolsImage(ctx, p.hooks.Logger)
}

// runInDocker gets the store's image, and does the run in new containers.
func (p preparedJob) runInDocker(ctx context.Context) (harness.Result, error) {
	k, h := p.Test, p.hooks
	image, err := p.ensureStoreImage(ctx)
	if err != nil {
		return engine.NotStartedResult(secret.Error(err, p.Env.Secrets.Mask))
	}
	if version := p.store.Pods.Version; version != nil {
		if p.Options.Workload.Terms.Version, err = version(ctx, image); err != nil {
			return engine.NotStartedResult(err)
		}
	}

	tools, err := p.ensureToolsImage(ctx)
	if err != nil {
		return engine.NotStartedResult(err)
	}
	if err := docker.CheckCapture(ctx, tools, k.Capture, p.Nodes); errors.Is(err, docker.ErrFilter) {
		return engine.NotStartedResult(engine.Invalidf("capture: %w", err))
	} else if err != nil {
		return engine.NotStartedResult(err)
	}

	pods := p.store.Pods.Options(p.Session)
	pods.Run, pods.Nodes, pods.Image = runname.Unique(), k.Nodes, image
	p.Test.Placement = cmp.Or(k.Placement, engine.Placement(p.Session.Terms.Prefix))
	pods.Capture, pods.Logger, pods.Network = k.Capture, h.Logger, p.Test.Placement.Network()
	if pods.Project != nil {
		pods.Project.Note = p.printMaskedNote
		for _, note := range pods.Project.Notes {
			p.Notef("%s", note)
		}
	}
	if err := p.configureOldVersionStart(ctx, &pods); err != nil {
		return engine.NotStartedResult(err)
	}

	cluster, err := docker.Pods(pods)
	if err != nil {
		return engine.NotStartedResult(err)
	}
	if pods.Project != nil {
		return p.runOnComposeProject(ctx, cluster)
	}
	return p.runOnCluster(ctx, cluster, nil)
}

// simulate executes the run in one process and in virtual time. It checks the history outside the
// simulation, so that the checkers' time budgets are in real time.
func (p preparedJob) simulate(ctx context.Context) (harness.Result, error) {
	k, h, o := p.Test, p.hooks, p.Options
	if k.Image != "" || k.Overlay != "" && !p.job.built || p.job.keep {
		return engine.NotStartedResult(
			engine.Invalidf("the simulated cluster does not support an image, an overlay or --keep"))
	}

	tier := sim.Options{Nodes: k.Nodes, Seed: k.Seed, GRPC: k.Cluster == sim.WorldGRPC}
	if k.Cluster == sim.WorldTies {
		tier.Wire.Round = simTiesRoundingUnit
	}

	fresh, reached := p.store.Simulate(tier, o.Workload.Store)
	o.Target, o.Started = reached, time.Now()
	rec, err := sim.Play(ctx, fresh, o)
	if rec == nil {
		return engine.NotStartedResult(err)
	}
	if h.Packets != nil {
		h.Packets(rec.Tally)
	}

	res, cerr := runner.Conclude(p.WithReportWriter(ctx), o, rec.Recording)
	return res, errors.Join(err, cerr)
}
