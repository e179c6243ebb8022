package launch

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/cluster/docker"
	"cartwheel/harness/engine"
	"cartwheel/harness/reference"
	"cartwheel/harness/reference/sim"
	"cartwheel/harness/runner"
	"cartwheel/harness/target"
	"cartwheel/internal/runname"
	"cartwheel/internal/secret"
)

// simTiesRoundingUnit is the unit to which sim-ties rounds arrival times, so that packets often
// arrive simultaneously. Their latency is 0.5 to 5 ms.
const simTiesRoundingUnit = 2 * time.Millisecond

// Simulated reports whether the named cluster or backend is a simulation.
func Simulated(cluster string) bool {
	return cluster == sim.Backend || cluster == sim.BackendGRPC || cluster == sim.BackendTies
}

// IsDeterministic reports whether a seed always gives the same history on the named cluster.
func IsDeterministic(cluster string) bool {
	return cluster == sim.Backend || cluster == sim.BackendGRPC
}

// Clusters lists the names that a test's cluster may have.
func Clusters() []string {
	return []string{"docker", sim.Backend, sim.BackendGRPC, sim.BackendTies, KubernetesCluster}
}

// checkStartable returns nil if a run can start the store on the job's kind of cluster.
func (j Job) checkStartable(s target.Store) error {
	switch {
	case j.Cluster != "" && !slices.Contains(Clusters(), j.Cluster):
		return engine.Invalidf("there is no cluster %q, only %s", j.Cluster, strings.Join(Clusters(), ", "))
	case Simulated(j.Cluster) && !j.placeholderStore().Info().CanSimulate && !j.simulatesTargetFile(s):
		return engine.Invalidf("%s cannot be simulated: use --cluster docker", s.Name)
	case !Simulated(j.Cluster) && s.Pods == nil:
		return engine.Invalidf("%s has no image to start: attach to running containers (--attach), "+
			"name its hosts (--ssh), or give the addresses of its nodes (--nodes-at)", s.Name)
	}
	return nil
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
	return p.store.Pods.Image(ctx, docker.Build{Overlay: p.Test.Overlay, Logger: p.job.Logger})
}

// ensureToolsImage builds the sidecars' image, so that it does not count for the start of a cluster.
func (p preparedJob) ensureToolsImage(ctx context.Context) (string, error) {
	if exists, err := docker.HasHostImage(ctx, ""); err == nil && !exists {
		p.Notef("building the image of the nodes' hosts: this happens once and takes a minute or a few")
	}
	return docker.ToolsImage(ctx, p.job.Logger)
}

// newDockerCluster gets the images, and returns a cluster of containers that has not been started.
func (p preparedJob) newDockerCluster(ctx context.Context) (harness.Cluster, error) {
	k := p.Test
	image, err := p.ensureStoreImage(ctx)
	if err != nil {
		return nil, secret.Error(err, p.Env.Secrets.Mask)
	}
	if version := p.store.Pods.Version; version != nil {
		if p.Options.Workload.Terms.Version, err = version(ctx, image); err != nil {
			return nil, err
		}
	}

	tools, err := p.ensureToolsImage(ctx)
	if err != nil {
		return nil, err
	}
	if err := docker.CheckCapture(ctx, tools, k.Capture, p.Nodes); errors.Is(err, docker.ErrFilter) {
		return nil, engine.Invalidf("capture: %w", err)
	} else if err != nil {
		return nil, err
	}

	pods := p.store.Pods.Options(p.Session)
	pods.Run, pods.Nodes, pods.Image, pods.Keep = runname.Unique(), k.Nodes, image, p.job.Keep
	p.Test.Placement = cmp.Or(k.Placement, engine.Placement(p.Session.Terms.Prefix))
	pods.Capture, pods.Logger, pods.Network = k.Capture, p.job.Logger, p.Test.Placement.Network()
	if pods.Project != nil {
		pods.Project.Note = p.printMaskedNote
		for _, note := range pods.Project.Notes {
			p.Notef("%s", note)
		}
	}
	if err := p.configureOldVersionStart(ctx, &pods); err != nil {
		return nil, err
	}
	return docker.Pods(pods)
}

// simulate executes the run in one process and in virtual time. It checks the history outside the
// simulation, so that the checkers' time budgets are in real time.
func (p preparedJob) simulate(ctx context.Context) (harness.Result, error) {
	k, o := p.Test, p.Options
	if k.Image != "" || k.Overlay != "" && !p.job.BuiltWithOverlay || p.job.Keep {
		return engine.NotStartedResult(
			engine.Invalidf("the simulated cluster does not support an image, an overlay or --keep"))
	}

	tier := sim.Options{Nodes: k.Nodes, Seed: k.Seed, GRPC: k.Cluster == sim.BackendGRPC}
	if k.Cluster == sim.BackendTies {
		tier.Wire.RoundArrivalsTo = simTiesRoundingUnit
	}

	fresh, reached, err := p.simulation(tier)
	if err != nil {
		return engine.NotStartedResult(err)
	}

	o.Target, o.Started = reached, time.Now()
	rec, err := sim.Run(ctx, fresh, o)
	if rec == nil {
		return engine.NotStartedResult(err)
	}
	if p.job.Packets != nil {
		p.job.Packets(rec.Tally)
	}

	res, cerr := runner.Conclude(ctx, o, rec.Recording)
	return res, errors.Join(err, cerr)
}

// simulation returns a function that makes the cluster of the run, and the target that connects to it.
func (p preparedJob) simulation(tier sim.Options) (func() (*sim.Cluster, error), harness.Target, error) {
	if t, ok := p.store.Protocol.(*simulatedTarget); ok {
		return p.simulationOfTargetFile(tier, t)
	}
	newCluster, reached := reference.Simulate(tier, p.Options.Workload.Store)
	return newCluster, reached, nil
}
