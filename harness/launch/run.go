package launch

import (
	"context"

	"cartwheel/harness"
	"cartwheel/harness/cluster/layout"
	"cartwheel/harness/engine"
	"cartwheel/harness/reference/sim/wire"
	"cartwheel/harness/runner"
	"cartwheel/harness/target"
)

// A Job is all that a run needs: the test, which the run's folder keeps, and what applies to one
// execution of it.
type Job struct {
	engine.Test
	Env
}

// Env extends an [engine.Env] by what it takes to provide the store and its cluster. All fields are
// optional. A job derives the Secrets from its test, and may share its ProbeCache with jobs of
// other stores.
type Env struct {
	engine.Env
	Store      *target.Store   // replaces the test's target
	Pods       harness.Cluster // the nodes that [Kubernetes] has provided
	Kubernetes Kubernetes      // without it, a run cannot use Kubernetes

	BuiltWithOverlay bool             // this program was built with the test's overlay, which a simulation needs
	Packets          func(wire.Tally) // receives the network statistics of a simulation
	// ReferenceFlags are the flags that were given and that third-party stores lack.
	ReferenceFlags []string

	// Series makes the run of a third-party store one of several on the same nodes. NoLoad then keeps
	// the clients idle during the faults, and only with AlwaysReport does a valid run get a report.
	Series               *Series
	NoLoad, AlwaysReport bool

	// Script replaces the workload's operations and the random faults. It cannot run on Kubernetes.
	Script runner.Script
	Title  string // what the run shows, in one sentence, for its report
	// Expected lists the only kinds of anomaly that a control may show; empty: any kind.
	Expected []string

	Program string // how this program is called, for [Job.CommandLine]
	Repeat  string // replaces [Job.CommandLine] in the run's plan and its report
	// RepeatIn returns the command that repeats a run from its folder, in place of
	// [Job.CommandLine].
	RepeatIn func(dir string) string
}

// Run runs a test. [engine.ErrInvalid] and [runner.ErrRefused] mean that it did not start; any other
// error means that the harness or its cluster failed. In both cases the result holds what is known
// of the run.
func Run(ctx context.Context, j Job) (harness.Result, error) {
	j.Scripted = j.Script != nil
	if j.needsKubernetesDispatch() && !j.Scripted && j.Faults == nil { // neither can be sent to a pod
		return j.dispatchToKubernetes(ctx)
	}

	if !j.placeholderStore().Info().SharesClusters {
		j.Series = nil
	}
	j.Placement = j.Series.unlessUsed(j.Placement)

	p, err := j.resolveAfterTrialStart(ctx)
	if err != nil {
		return engine.NotStartedResult(err)
	}
	if j.Series != nil {
		return j.Series.execute(ctx, p)
	}
	return p.execute(ctx)
}

// Check validates a test without running anything.
func Check(ctx context.Context, j Job) (err error) {
	if j.needsKubernetesDispatch() {
		_, err = j.kubernetesOrder(ctx)
	} else {
		_, err = j.resolve(ctx)
	}
	return err
}

// Prepare returns the run that [Run] would execute. It may start a compose file as a trial.
func Prepare(ctx context.Context, j Job) (*engine.Run, error) {
	p, err := j.resolveAfterTrialStart(ctx)
	return p.Run, err
}

// A preparedJob has been validated, and lacks only its cluster.
type preparedJob struct {
	*engine.Run
	job   Job
	store target.Store
}

// execute does the run on its kind of cluster.
func (p preparedJob) execute(ctx context.Context) (harness.Result, error) {
	switch {
	case p.Env.ExternalNodes != nil:
		return p.runOnExternalCluster(ctx)
	case Simulated(p.Test.Cluster):
		return p.simulate(ctx)
	case p.Test.Cluster == KubernetesCluster: // only [Run] can dispatch to Kubernetes
		return engine.NotStartedResult(engine.Invalidf("%w", ErrNoKubernetes))
	}

	cluster, err := p.newDockerCluster(ctx)
	if err != nil {
		return engine.NotStartedResult(err)
	}
	if usesCompose(p.store) {
		return p.runOnComposeProject(ctx, cluster)
	}
	return p.runOnCluster(ctx, cluster, nil)
}

// runOnCluster starts the nodes, runs the clients and the faults, reads every key, checks the
// history and writes the report. Commands for nodes without containers run on this machine.
func (p preparedJob) runOnCluster(ctx context.Context, c harness.Cluster, prepare []string) (harness.Result, error) {
	for _, line := range layout.Describe(harness.LayoutOf(c)) {
		p.Notef("%s", line)
	}

	shell := p.job.shell(c)
	if local, ok := shell.(*localShell); ok {
		defer local.Close()
	}

	p.useShell(shell)
	p.Session.OwnsNodes = !p.job.hasExternalNodes()
	if err := p.checkRepairCanRun(p.Session.Shell); err != nil {
		return engine.NotStartedResult(err)
	}

	p.job.Series.prepareForLaterFaults(p, c)
	return p.ExecuteOn(ctx, c, prepare)
}
