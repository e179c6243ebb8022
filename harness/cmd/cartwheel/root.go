package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"cartwheel/harness"
	"cartwheel/harness/cluster/docker"
	"cartwheel/harness/engine"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/launch"
	"cartwheel/harness/launch/kubernetes"
	"cartwheel/harness/launch/runflags"
	"cartwheel/harness/runner"
	"cartwheel/harness/search/program"
	"cartwheel/internal/interrupt"
	"cartwheel/internal/output"
	"cartwheel/internal/plaintext"
	"cartwheel/internal/screen"
	"cartwheel/internal/secret"
	"cartwheel/internal/storeerror"
	"cartwheel/store/build"
	"cartwheel/store/manual"
	"cartwheel/workloads/custom"
)

// Exit codes of every command.
const (
	exitValid   = program.ExitValid
	exitInvalid = program.ExitInvalid
	exitUnknown = program.ExitUnknown
	exitUsage   = program.ExitUsage
	exitFailed  = program.ExitFailed
)

// An app is what all commands share. Results go to out, progress and errors to err.
type app struct {
	lookupEnv func(string) (string, bool) // reads environment variables
	out       io.Writer
	err       io.Writer
	verdict   harness.Verdict    // set by commands that check a history
	ci        ciOutput           // set by those that also write results for CI systems
	k8s       kubernetes.Options // set by those that use Kubernetes
	verbose   bool               // print the whole result, and not only one screen

	showMeasurements bool // print measurements for benchmarks
}

// errUsage marks wrong arguments.
var errUsage = program.ErrUsage

// errorPrefixStripper strips the prefixes of sentinel errors that only select the exit code,
// leaving the cause.
var errorPrefixStripper = strings.NewReplacer(errUsage.Error()+": ", "", engine.ErrInvalid.Error()+": ", "")

// run runs one command and returns the exit code. If the verdict is invalid, the exit code says so
// even if the harness failed, too: a bug that was found matters more.
func run(ctx context.Context, args []string, lookup func(string) (string, bool), out, stderr io.Writer) int {
	a := &app{lookupEnv: lookup, out: screen.Plain(out, lookup), err: screen.Plain(stderr, lookup)}
	root := a.rootCommand()
	root.SetArgs(args)
	c, err := root.ExecuteContextC(ctx)
	skip := errors.Is(err, errSkip)

	err = secret.Error(err, secret.FindInArguments(args).Mask)
	if failure, ok := errors.AsType[custom.GreetingError](err); ok {
		a.print("UNKNOWN: %v", failure)
		a.verdict, err = harness.Worst(a.verdict, harness.Unknown), nil
	}
	if err != nil {
		a.progressf("error: %s", plaintext.EscapeAndIndent(errorPrefixStripper.Replace(err.Error()), "  "))
	}

	switch {
	case a.verdict == harness.Invalid:
		return exitInvalid
	case skip:
		return exitBisectSkip
	case storeerror.IsMarkedMismatch(err) && a.verdict == harness.Unknown:
		return exitUnknown // the client cannot read the store's answers
	case errors.Is(err, errUsage), errors.Is(err, engine.ErrInvalid), storeerror.IsMarkedMismatch(err),
		errors.Is(err, runner.ErrRefused), errors.Is(err, runner.ErrStored), errors.Is(err, output.ErrRefused):
		if (readsStoredRun(c) || c.Flags().Changed("save")) && errors.Is(err, fs.ErrNotExist) {
			a.progressf("name a folder that \"cartwheel test\" has written; the newest is results/latest. " +
				"After a hunt, name one of the folders in results/latest/runs")
		}
		a.progressf("see: %s --help", c.CommandPath())
		return exitUsage
	case ctx.Err() != nil && a.verdict == harness.Unknown:
		return exitUnknown // interrupted, as the user wanted
	case errors.As(err, new(engine.NotStartedError)) && !errors.Is(err, docker.ErrNoEngine):
		return exitUnknown
	case err != nil:
		return exitFailed
	case a.verdict == harness.Unknown:
		return exitUnknown
	}
	return exitValid
}

// readsStoredRun reports whether a command reads a stored run.
func readsStoredRun(c *cobra.Command) bool {
	return slices.Contains([]string{"check", "replay", "shrink", "export"}, c.Name())
}

// injectsFaults reports whether a command may have faults to heal.
func injectsFaults(c *cobra.Command) bool {
	return slices.Contains([]string{"test", "hunt", "replay", "shrink", "regress", "findings", "mutants"}, c.Name())
}

func (a *app) rootCommand() *cobra.Command {
	root := &cobra.Command{
		Use:   "cartwheel",
		Short: "Test a distributed store with fault injection",
		Long: `Cartwheel is a Jepsen-style fault-injection harness. It starts a cluster, runs concurrent clients
while it injects faults, records every operation, and checks the history against the store's
consistency model.

To test your store, run these commands in its repository. Each prints the next step.

  cartwheel init                # writes cartwheel.yaml; review it
  cartwheel client check        # checks that requests reach your store
  cartwheel test                # one run, under partitions
  cartwheel hunt --budget 10m   # many runs, with all kinds of fault

To try cartwheel without a store or Docker, run "cartwheel test --cluster sim". It tests the
included reference store in deterministic simulation.

Exit codes: 0 valid, 1 invalid (the store violated a claim), 2 unknown (the run is inconclusive),
254 wrong usage, 255 the harness itself failed.

Flags can also be set by environment variables, such as --time by CARTWHEEL_TIME. A hunt in
simulation and "client check --at" ignore the variables that describe a store's nodes. With NO_COLOR
or CI set, a terminal gets the same plain lines as a log.`,
		Version:       build.Version(),
		SilenceUsage:  true,
		SilenceErrors: true,

		SuggestionsMinimumDistance: 2,
		Args: func(c *cobra.Command, args []string) error {
			if len(args) == 0 {
				return nil
			}
			similar := story.With("; try ", strings.Join(c.SuggestionsFor(args[0]), " or "))
			return fmt.Errorf("%w: there is no command %q%s", errUsage, args[0], similar)
		},
		RunE: func(c *cobra.Command, _ []string) error { return c.Help() },
		PersistentPreRunE: func(c *cobra.Command, args []string) error {
			if err := refuseEmptyStoreFlags(c.Flags()); err != nil {
				return err
			}
			if injectsFaults(c) {
				interrupt.SurviveClosedOutput()
			}

			err := a.setFlagsFromEnv(c.Flags(), func(f *pflag.Flag) bool {
				_, typed := f.Annotations[runflags.CommandLineOnly]
				return !typed
			})
			githubSummary, _ := a.lookupEnv("GITHUB_STEP_SUMMARY")
			return errors.Join(err, refuseSharedOutputFile(c.Flags()), a.ci.check(args, githubSummary))
		},
		CompletionOptions: cobra.CompletionOptions{HiddenDefaultCmd: true},
	}

	root.SetVersionTemplate(build.Template)
	root.SetUsageFunc(printUsage)
	root.PersistentFlags().BoolVar(&a.showMeasurements, "figures", false,
		`print measurements for benchmarks, as lines "figure NAME VALUE UNIT"`)
	root.SetOut(a.out)
	root.SetErr(a.err)
	root.SetFlagErrorFunc(func(_ *cobra.Command, err error) error {
		return fmt.Errorf("%w: %w", errUsage, err)
	})
	root.AddCommand(a.initCommand(),
		a.testCommand(), a.targetsCommand(), a.clientCommand(), a.checkCommand(),
		a.linearizeChildCommand(), a.exportCommand(), a.mutantsCommand(), a.anomalyCommand(),
		a.paperCommand(), a.shrinkCommand(), a.simCommand(),
		a.huntCommand(), a.replayCommand(), a.regressCommand(), a.serveCommand(),
		a.findingsCommand(), a.doctorCommand(),
		a.imagesCommand(), a.cleanCommand(), a.versionCommand(), a.inPodCommand())

	addHelpFlags(root)
	setDeveloperHelpHidden(root, true)
	manual.Add(root)
	return root
}

// withUsageError turns the error of an argument check into a usage error that says what the command
// takes.
func withUsageError(check cobra.PositionalArgs) cobra.PositionalArgs {
	return func(c *cobra.Command, args []string) error {
		err := check(c, args)
		_, takes, takesArgs := strings.Cut(c.Use, " ")
		switch {
		case err == nil:
			return nil
		case takesArgs:
			return fmt.Errorf("%w: %s takes %s, got %s",
				errUsage, c.Name(), takes, story.Count(len(args), "argument", "arguments"))
		}
		return fmt.Errorf("%w: %w", errUsage, err)
	}
}

// setFlagsFromEnv sets the wanted flags that were not given from variables named CARTWHEEL_NAME.
func (a *app) setFlagsFromEnv(flags *pflag.FlagSet, wanted func(*pflag.Flag) bool) error {
	var errs []error
	flags.VisitAll(func(f *pflag.Flag) {
		name := "CARTWHEEL_" + strings.ToUpper(strings.ReplaceAll(f.Name, "-", "_"))
		value, ok := a.lookupEnv(name)
		if f.Changed || !wanted(f) || !ok || value == "" || f.Name == "help" || f.Name == "version" {
			return
		}
		if err := flags.Set(f.Name, value); err != nil {
			errs = append(errs, fmt.Errorf("%w: %s: %w", errUsage, name, err))
		}
	})
	return errors.Join(errs...)
}

// newEnv returns what the runs of all commands share.
func (a *app) newEnv() launch.Env {
	return launch.Env{Program: programName(os.Args[0]), Kubernetes: a.k8s.Run}
}

// progressf prints progress to standard error. It ignores errors: a closed terminal must not end a
// run.
func (a *app) progressf(format string, args ...any) {
	_, _ = fmt.Fprintf(plaintext.NewEscapingWriter(a.err), format+"\n", args...)
}

// print writes a result to standard output.
func (a *app) print(format string, args ...any) {
	_, _ = fmt.Fprintf(plaintext.NewEscapingWriter(a.out), format+"\n", args...)
}

// printMeasurement prints a measurement as "figure NAME VALUE UNIT", if --figures is set.
func (a *app) printMeasurement(format string, args ...any) {
	if a.showMeasurements {
		a.print("figure "+format, args...)
	}
}

// newLogger returns the harness's logger, which writes to w.
func newLogger(w io.Writer, verbose bool) *slog.Logger {
	level := slog.LevelWarn
	if verbose {
		level = slog.LevelInfo
	}
	return slog.New(slog.NewTextHandler(plaintext.NewEscapingWriter(w), &slog.HandlerOptions{Level: level}))
}
