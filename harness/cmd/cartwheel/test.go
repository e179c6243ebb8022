package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"cartwheel/harness"
	"cartwheel/harness/cluster/docker"
	"cartwheel/harness/lab/mutants"
	"cartwheel/harness/launch"
	"cartwheel/harness/launch/runflags"
	"cartwheel/harness/reference"
	"cartwheel/harness/report"
	"cartwheel/harness/report/progress"
	"cartwheel/harness/runner"
	"cartwheel/harness/search/program"
	"cartwheel/internal/interrupt"
	"cartwheel/internal/plaintext"
	"cartwheel/internal/screen"
	"cartwheel/workloads/kv"
)

func (a *app) testCommand() *cobra.Command {
	j := launch.Job{Env: a.newEnv()}
	var count int
	var mutant string
	c := &cobra.Command{
		Use:   "test",
		Short: "Run a workload against a store, inject faults, and check the history",
		Long: `Starts a cluster and runs concurrent clients against it (the workload) while the nemesis injects
faults. Then it heals all faults, reads the final state from every node, and checks the recorded
history against the store's consistency model. The report is written to results/latest.

--target chooses the store: your own, described in a YAML file (docs/reference/TARGET-FILES.md), or
one that "cartwheel targets" lists. The default is cartwheel.yaml in the working directory, or in a
folder above it. Without that file, or with --cluster sim, it is the reference store, a Dynamo-style
store that is part of this project.

` + workloadsHelp() + `

Press Ctrl-C once to end the load early: the run heals its faults, waits for the store, reads the
final state and checks it. Press it again to skip the final reads. A third Ctrl-C quits at once;
"cartwheel clean" then removes what is left.`,
		Example: `  cartwheel test --workload set
  cartwheel test --target etcd --workload register --nemesis partition,kill
  cartwheel test --compose compose.yaml --client ./client.py --nemesis partition,power
  cartwheel test --attach my-compose-project --client ./client.py --nemesis partition,pause
  cartwheel test --attach k8s:shop/statefulset/etcd --target etcd --nemesis partition,kill
  cartwheel test --nodes-at n1=10.0.0.1:6379,n2=10.0.0.2:6379 --target redis --nemesis none

  cartwheel test --target cartwheel --workload cart --time 30s      # the reference store
  cartwheel test --cluster sim --workload register --seed 7         # simulated, without Docker
  cartwheel test --schedule results/latest/schedule.json --seed 7   # the same faults again`,
		Args: withUsageError(func(c *cobra.Command, args []string) error {
			if len(args) == 1 && j.Capture == docker.CaptureAll {
				return fmt.Errorf("write the filter after a =, as in --capture='%s'", args[0])
			}
			return cobra.NoArgs(c, args)
		}),
		RunE: func(c *cobra.Command, _ []string) (err error) {
			defer func() { err = errors.Join(err, a.writeCIFiles()) }()

			if c.Flags().Changed("capture") && j.Capture == "" {
				return fmt.Errorf("%w: --capture= needs a filter: leave the = out to record all packets", errUsage)
			}
			if err := refuseZeroFlags(c.Flags(), "count"); err != nil {
				return err
			}
			if choosesReferenceStore := launch.Simulated(j.Cluster) || mutant+j.Overlay != ""; !choosesReferenceStore {
				if err := useDefaultTargetFile(c.Flags(), j.Client != ""); err != nil {
					return err
				}
			}
			runflags.SetDependentDefaults(c.Flags(), &j)

			switch {
			case count > 1 && mutant != "":
				return fmt.Errorf("%w: --count cannot be combined with --mutant; use \"cartwheel mutants\"", errUsage)
			case count > 1:
				return a.repeatTest(c, j, count)
			case mutant != "":
				return a.testMutant(c, j, mutant)
			case j.Overlay != "" && launch.Simulated(j.Cluster) && !j.BuiltWithOverlay:
				return a.testMutantInSimulation(c.Context(), j, program.Bug{Overlay: j.Overlay})
			}
			return a.runTest(c, j)
		},
	}

	f := c.Flags()
	runflags.AddTestFlags(f, &j)
	f.StringVar(&mutant, "mutant", "", mutantUsage)
	addBuiltBugFlags(f, &j)
	f.IntVar(&count, "count", 1, "repeat the run this many times, and print how often it fails")
	a.addVerboseFlag(f, "; also the harness's log")
	a.ci.addFlags(f)
	a.k8s.Flags(f)
	return c
}

// workloadsHelp lists the workloads that most people want.
func workloadsHelp() string {
	var b strings.Builder
	b.WriteString("Workloads for third-party stores:\n" + formatColumns(kv.Names()))
	b.WriteString("  or a program of your own, such as ./my.py (docs/guides/EXTEND.md)\n")
	b.WriteString("\nWorkloads for the reference store:\n")
	for _, w := range reference.MainWorkloads() {
		fmt.Fprintf(&b, "  %-15s %s\n", w.Name, w.Question)
	}
	b.WriteString(`"cartwheel targets cartwheel" lists its other workloads and its settings.`)
	return b.String()
}

// formatColumns lists names in indented lines.
func formatColumns(names []string) (text string) {
	for line := range slices.Chunk(names, 6) {
		text += "  " + strings.Join(line, "  ") + "\n"
	}
	return text
}

// programName returns the program name to use in printed commands: the one it was started with.
// For the temporary binaries of "go run" and "go test" it returns "", which means bin/cartwheel.
func programName(called string) string {
	if strings.Contains(called, "/go-build") || strings.HasSuffix(called, ".test") {
		return ""
	}
	return called
}

// testMutant runs a test with a bug in the store. In containers the bug is in the store's image.
// In a simulation the store is part of this program, which is therefore built again.
func (a *app) testMutant(c *cobra.Command, j launch.Job, mutant string) error {
	p := program.Bug{Mutant: mutant}
	if j.Overlay != "" || j.Image != "" {
		return fmt.Errorf("%w: --mutant cannot be combined with --overlay or --image", errUsage)
	}
	if launch.Simulated(j.Cluster) {
		return a.testMutantInSimulation(c.Context(), j, p)
	}

	return mutants.WithCheckout(c.Context(), func(checkout *mutants.Checkout) (err error) {
		if j.Overlay, err = checkout.Overlay(p); err != nil {
			return err
		}
		j.Mutant = mutant
		return a.runTest(c, j)
	})
}

// testMutantInSimulation runs a simulation in a build of this program that has the bug.
func (a *app) testMutantInSimulation(ctx context.Context, j launch.Job, p program.Bug) error {
	return a.rebuildAndRunWithBug(ctx, p, slices.Concat(j.Arguments(), p.IdentifyingFlags(), a.ci.arguments(),
		[]string{"--results", j.Results, "--verbose=" + strconv.FormatBool(a.verbose)})...)
}

// refuseZeroFlags is [runflags.RefuseZero] as a usage error.
func refuseZeroFlags(flags *pflag.FlagSet, names ...string) error {
	if err := runflags.RefuseZero(flags, names...); err != nil {
		return fmt.Errorf("%w: %w", errUsage, err)
	}
	return nil
}

// runTest prints the seed and the plan first, and the verdict with the path of the report last.
func (a *app) runTest(c *cobra.Command, j launch.Job) error {
	if err := launch.Check(c.Context(), j); err != nil {
		return err
	}
	if _, err := fmt.Fprintf(a.out, "SEED %d\n", j.Seed); interrupt.IgnoreClosedOutput(err) != nil {
		return fmt.Errorf("print the seed: %w", err)
	}

	d := progress.NewDisplay(screen.New(a.err), time.Now)
	note := func(text string) { fmt.Fprintln(d, plaintext.EscapeAndIndent("  "+text, "  | ")) }
	ctx, control := interrupt.ForRun(c.Context())
	defer control.Stop(nil)

	var runDir atomic.Value
	stopFollowing := onInterrupt(c.Context(), func() {
		note(interruptNote)
		dir, _ := runDir.Load().(string)
		if known, err := runner.Stored(dir); dir != "" && err == nil {
			_ = writeFileIfNamed(a.ci.junit, report.JUnitKind.WriteNamed, report.WriteJUnit,
				append(slices.Clip(a.ci.results), known))
		}
	})

	var printErr error
	j.Planned = func(p harness.Plan, dir string) {
		runDir.Store(dir)
		printErr = interrupt.IgnoreClosedOutput(d.PrintAbove(func() error { return a.printPlan(p, dir) }))
	}
	j.Progress = progress.NewCallback(report.DescribeFault, note, func(line string, block ...string) {
		d.Status("", line, block...)
	})
	j.Note = note
	j.Logger = newLogger(d, a.verbose)
	res, err := launch.Run(ctx, j)

	stopFollowing()
	d.Close()
	a.verdict = res.Verdict
	if err != nil && len(res.Plan.Nodes) == 0 {
		return err // there was no run
	}
	return errors.Join(err, printErr, a.printAndRecordResult(res, a.nextStepsAfterTest(c.Flags(), res)...))
}

func (a *app) printPlan(p harness.Plan, dir string) error {
	if err := report.WritePlan(a.out, p); err != nil {
		return err
	}
	_, err := fmt.Fprintf(a.out, "results: %s\n", dir)
	return err
}
