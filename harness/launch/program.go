package launch

import (
	"cmp"
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/engine"
	"cartwheel/harness/target/thirdparty"
	"cartwheel/internal/plaintext"
	"cartwheel/internal/secret"
	"cartwheel/workloads/custom"
)

func (j Job) hasWorkloadProgram() bool { return j.placeholderStore().IsProgram(j.Workload) }

// installWorkloadProgram installs the job's workload program, if it has one, in the store. Call
// started with the prepared run to connect the program's log and sign the run's folder.
func (j *Job) installWorkloadProgram(
	ctx context.Context, s *engine.Store, secrets secret.Set,
) (started func(*engine.Run), err error) {
	store, thirdParty := (*s).(thirdparty.Store)
	switch {
	case !j.hasWorkloadProgram():
		return func(*engine.Run) {}, nil
	case !thirdParty:
		return nil, engine.Invalidf("a workload program needs a third-party store (--target), " +
			"or a client program (--client)")
	}

	p, err := readWorkloadGreeting(ctx, j.Workload, j.Dir, secrets,
		cmp.Or(j.Model, store.Model, harness.EventuallyOne))
	if err != nil {
		return nil, err
	}

	own := p.Workload(ctx)
	store.CustomWorkload, j.Name = &own, cmp.Or(j.Name, own.Name)
	*s = store
	return func(run *engine.Run) {
		p.Stderr = run.Session.Stderr
		planned := run.Options.Planned
		run.Options.Planned = func(plan harness.Plan, dir string) {
			if planned(plan, dir); dir == "" {
				return
			}
			if err := custom.SignPlan(dir, plan); err != nil {
				run.Notef("to check this run again you will have to pass --workload: %v", err)
			}
		}
	}, nil
}

func readWorkloadGreeting(
	ctx context.Context, command, dir string, secrets secret.Set, model harness.ConsistencyModel,
) (*custom.Program, error) {
	model, err := harness.ParseConsistencyModel(string(model)) // the program gets our name, not an alias
	if err != nil {
		return nil, engine.Invalidf("%w", err)
	}
	p, err := custom.ReadProgramGreeting(ctx, command, dir, secrets, model)
	if err != nil && !errors.As(err, new(custom.GreetingError)) {
		err = engine.Invalidf("%w", err)
	}
	return p, err
}

// storedProgramWorkload returns the workload with which a stored history is checked: the program
// that the user has named, or else that of the plan, if the user started it.
func storedProgramWorkload(ctx context.Context, path, named string, p harness.Plan) (w harness.Workload, err error) {
	if info, err := os.Stat(path); err == nil && !info.IsDir() {
		path = filepath.Dir(path)
	}

	command, dir := named, ""
	switch {
	case named != "":
	case strings.HasSuffix(p.Workload, custom.GoCheckerSuffix):
		return w, engine.Invalidf("the checker of this run is part of a Go test; " +
			"to use another one, name it with --workload")
	case !custom.IsPlanSigned(path, p):
		return w, engine.Invalidf("the run's workload is a program, and you did not start this "+
			"run on this machine. To execute the program, read it first and then pass "+
			"--workload %s", plaintext.ShellWord(p.Workload))
	default:
		command, dir = p.Workload, p.Terms.Where.Dir
		if err := custom.CheckExecutable(command, dir); err != nil {
			return w, engine.Invalidf("%w, or name it with --workload", err)
		}
	}

	secrets := secret.FromEnvironment()
	if err := secrets.Load(os.LookupEnv, command); err != nil {
		return w, engine.Invalidf("%w", err)
	}

	command = rewriteCommandLine(command, func(words []string) []string {
		return secrets.Command("workload", words)
	})
	program, err := readWorkloadGreeting(ctx, command, dir, secrets, cmp.Or(p.Terms.Model, harness.EventuallyOne))
	if err != nil {
		return w, err
	}

	own := program.Workload(ctx)
	own.RequiredFunctions = nil // no client will run
	return own.New(p.Terms)
}
