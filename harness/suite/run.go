package suite

import (
	"cmp"
	"context"
	"io"
	"log/slog"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/bridge"
	"cartwheel/harness/engine"
	"cartwheel/harness/launch"
	"cartwheel/harness/reference/sim/wire"
	"cartwheel/harness/runner"
	"cartwheel/harness/target"
	"cartwheel/harness/target/rules"
)

// Hooks receive the progress of a run. All are optional.
type Hooks struct {
	Planned  func(p harness.Plan, dir string) // before anything starts
	Progress func(p runner.Progress)          // about twice a second; never concurrently
	Note     func(text string)                // reports setup steps, such as image builds
	Logger   *slog.Logger                     // default discards
	// receives the lines of the history as they are written
	Journal io.Writer
	Packets func(wire.Tally) // simulation only: network statistics

	// Script replaces the workload's operations and the random faults. It cannot run on Kubernetes.
	Script runner.Script
	// Repeat replaces [Config.Command] in the run's plan and its report.
	Repeat string
	Title  string // what the run shows, in one sentence, for its report
	// Expected lists the only kinds of anomaly that a control may show; empty: any kind.
	Expected []string
}

// Run runs a test. ErrConfig and [runner.ErrRefused] mean that it did not start; any other error
// means that the harness or its cluster failed. In both cases the result holds what is known of the
// run.
func Run(ctx context.Context, k Config, h Hooks) (harness.Result, error) {
	t, env, err := k.toTest(h)
	if err != nil {
		return engine.NotStartedResult(err)
	}
	return launch.Run(ctx, t, env)
}

// Check validates the settings without running anything.
func Check(k Config) error {
	t, env, err := k.toTest(Hooks{})
	if err != nil {
		return err
	}
	return launch.Check(context.Background(), t, env)
}

// The results of [Survey].
type (
	// An Offer lists the workloads and faults that a search can choose from on one target.
	Offer = launch.Offer
	// Traits are the fields of a [harness.Workload] that a search needs.
	Traits = launch.Traits
	// A FaultChoice is a kind of fault with the named faults that are possible.
	FaultChoice = launch.FaultChoice
)

// Survey finds out which workloads and faults a target supports. It builds images, and may start a
// compose file as a trial. The workload "all" stands for every supported one. Config.Nemesis limits
// the faults. Naming an unsupported workload or fault is an error.
func Survey(ctx context.Context, k Config, workloads []string, h Hooks) (Offer, error) {
	t, env, err := k.toTest(h)
	if err != nil {
		return Offer{}, err
	}
	return launch.Survey(ctx, t, env, workloads)
}

// BuildStore builds or pulls the images on which a run would start its nodes. It returns the store
// and the image of its nodes. Like [Survey], it may start a compose file as a trial.
func BuildStore(ctx context.Context, k Config, h Hooks) (_ target.Store, image string, err error) {
	t, env, err := k.toTest(h)
	if err != nil {
		return target.Store{}, "", err
	}
	return launch.BuildStore(ctx, t, env)
}

// WithClient starts the store of a test, and stops it again after a call of try in place of the
// load. try gets what package rules needs to check the store's client at the first node.
func WithClient(
	ctx context.Context, k Config, h Hooks, try func(context.Context, bridge.Options, bridge.Hello, rules.Claims) error,
) error {
	t, env, err := k.toTest(h)
	if err != nil {
		return err
	}
	return launch.WithClient(ctx, t, env, try)
}

// Hosts returns the cluster that a test with [Config.SSH] would run on, without starting it, and its
// store. The test need not name a store.
func Hosts(ctx context.Context, k Config) (_ harness.Cluster, store target.Store, err error) {
	t, env, err := k.toTest(Hooks{})
	if err != nil {
		return nil, store, err
	}
	return launch.Hosts(ctx, t, env)
}

// CheckStored checks a stored run again, given its folder or a history file. It uses the named workload,
// or else that of the stored plan. An excerpt of a third-party store's run, such as its
// core-1.jsonl, is checked against that run's consistency model. The result's folder is the one
// that holds the history. A workload program runs only if it is named, or if this user started the
// stored run on this machine.
func CheckStored(
	ctx context.Context, path, workload string, budget time.Duration,
) (harness.Result, []harness.Op, error) {
	res, h, err := runner.CheckDir(ctx, path, StoredWorkload(ctx, path, workload), budget)
	defer h.Close()

	lines, loadErr := h.All()
	return res, lines, cmp.Or(err, loadErr)
}

// StoredWorkload returns the function with which [CheckStored] finds the workload of a stored run.
func StoredWorkload(ctx context.Context, path, workload string) func(harness.Plan) (harness.Workload, error) {
	return launch.StoredWorkload(ctx, path, workload)
}
