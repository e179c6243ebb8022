package suite

import (
	"cmp"
	"context"
	"errors"
	"io"
	"log/slog"
	"path/filepath"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/cluster/sim/wire"
	"cartwheel/harness/report"
	"cartwheel/harness/runner"
	"cartwheel/harness/target"
	"cartwheel/internal/engine"
	"cartwheel/internal/text/secret"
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
}

// Run runs a test. ErrConfig and [runner.ErrRefused] mean that it did not start; any other error
// means that the harness or its cluster failed. In both cases the result holds what is known of the
// run.
func Run(ctx context.Context, k Config, h Hooks) (harness.Result, error) {
	return k.toJob().run(ctx, h)
}

// Check validates the settings without running anything.
func Check(k Config) (err error) {
	if j := k.toJob(); j.needsKubernetesDispatch() {
		_, err = j.kubernetesOrder(context.Background())
	} else {
		_, err = j.resolve(context.Background(), Hooks{})
	}
	return err
}

func (j job) run(ctx context.Context, h Hooks) (harness.Result, error) {
	if j.Scripted = h.Script != nil; j.needsKubernetesDispatch() && !j.Scripted {
		return j.dispatchToKubernetes(ctx, h)
	}
	p, err := j.resolveAfterTrialStart(ctx, h)
	if err != nil {
		return engine.NotStartedResult(err)
	}
	return p.execute(ctx)
}

// A preparedJob has been validated, and lacks only its cluster.
type preparedJob struct {
	*engine.Run
	job   job
	store target.Store
	hooks Hooks

	rounds *Rounds // nil for a run on its own
}

// resolve validates a job and resolves its names. In the resulting test, secrets are replaced by
// references.
func (j job) resolve(ctx context.Context, h Hooks) (p preparedJob, err error) {
	secrets, err := j.secrets()
	if err := errors.Join(j.flagsErr, err); err != nil {
		return p, err
	}
	defer func() { err = secret.Error(err, secrets.Mask) }()

	j.Where = j.storeLocation()
	store, err := j.withSecretValues(secrets).resolveTarget()
	if err != nil {
		err = engine.Invalidf("%w", err)
	}

	ferr := addTargetFileSecrets(secrets, store)
	j, cerr := j.withSecretReferences(secrets, store.Settings)
	if err == nil {
		err = errors.Join(ferr, j.checkUpgrade(store))
	}
	if err := errors.Join(err, cerr); err != nil {
		return p, err
	}
	if store.Untried && h.Note != nil {
		h.Note(store.Name + " is experimental: it has never run against a real server, so a " +
			"failure may be in its recipe or its client")
	}

	env := engine.Env{
		Faults:      j.faults,
		Secrets:     secrets,
		ResultsDir:  j.results,
		KeepCluster: j.keep,
		OnPlanned:   h.Planned,
		Progress:    h.Progress,
		Journal:     h.Journal,
		Logger:      h.Logger,
		Note:        h.Note,
		Command: func(t engine.Test) string {
			return cmp.Or(h.Repeat, job{Test: t, Made: j.Made, program: j.program}.commandLine())
		},
	}

	if env.Store, err = j.newEngineStore(store, secrets); err != nil {
		return p, err
	}

	started, err := j.installWorkloadProgram(ctx, &env, store)
	if err != nil {
		return p, err
	}
	if env.ExternalCluster, err = j.attachCluster(ctx, store, h.Logger); err != nil {
		return p, err
	}
	if j.needsComposeTrialStart(store) {
		j.Schedule = "" // it is read after the trial, which may rename the nodes
	}

	run, err := engine.PrepareRun(ctx, j.Test, env)
	if env.ExternalCluster == nil {
		err = errors.Join(j.checkStartable(store), err)
	}
	if err != nil {
		return p, err
	}

	started(run)
	run.Options.Script = h.Script
	p = preparedJob{Run: run, job: j, store: store, hooks: h}
	if terms := &run.Options.Workload.Terms; terms.Settings != nil {
		terms.Settings, run.Env.WriteExtraFiles = p.redactedSettings(terms.Settings), p.writeStorePage
	}
	return p, nil
}

// writeStorePage writes the page about the store, if anything is known of it.
func (p preparedJob) writeStorePage(dir string, res harness.Result) error {
	s, name := p.store, p.Test.Target
	if s.Doc == "" && len(s.Settings) == 0 && len(s.Published) == 0 {
		return nil
	}
	if name != "" {
		name = Quoted(name)
	}
	s.Settings = settingsWithoutSecrets(s.Settings)
	return report.WriteStore(dir, s, name, res.Plan.Terms)
}

// CheckStored checks a stored run again, given its folder or a history file. It uses the named workload,
// or else that of the stored plan. An excerpt of a third-party store's run, such as its
// core-1.jsonl, is checked against that run's consistency model. The result's folder is the one
// that holds the history. A workload program runs only if it is named, or if this user started the
// stored run on this machine.
func CheckStored(
	ctx context.Context, path, workload string, budget time.Duration,
) (harness.Result, []harness.Op, error) {
	return runner.CheckDir(ctx, path, StoredWorkload(ctx, path, workload), budget)
}

// StoredWorkload returns the function with which [CheckStored] finds the workload of a stored run.
func StoredWorkload(ctx context.Context, path, workload string) func(harness.Plan) (harness.Workload, error) {
	return func(p harness.Plan) (harness.Workload, error) {
		if !p.ThirdParty() { // an excerpt has no plan of its own
			whole, err := runner.Stored(filepath.Dir(path))
			if err == nil && whole.Plan.ThirdParty() {
				p.Workload, p.Terms = whole.Plan.Workload, whole.Plan.Terms
			}
		}
		name, store := cmp.Or(workload, p.Workload), placeholderStoreForPlan(p)
		switch {
		case store.IsProgram(name):
			return storedProgramWorkload(ctx, path, workload, p)
		case name == "":
			return harness.Workload{}, engine.Invalidf("no plan is stored beside the history: name its workload")
		}
		return store.WorkloadForStoredRun(name, p)
	}
}
