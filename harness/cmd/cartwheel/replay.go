package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"runtime"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"cartwheel/harness"
	"cartwheel/harness/launch"
	"cartwheel/harness/launch/option"
	"cartwheel/harness/runner"
	"cartwheel/harness/search"
	"cartwheel/harness/search/program"
	"cartwheel/harness/search/replay"
)

// errHistoryDiffers means that a simulated run gave another history than before.
var errHistoryDiffers = errors.New("the replay differs")

func (a *app) replayCommand() *cobra.Command {
	r := replay.Options{Env: a.newEnv()}
	var s search.Settings
	var p program.Bug
	var ofSeed []string
	c := &cobra.Command{
		Use:   "replay FOLDER",
		Short: "Repeat a stored run",
		Long: `Repeats a stored run with the same settings, seed and faults. The faults come from schedule.json
in the folder, which you may edit.

A simulated run must give the same history again, byte for byte; otherwise the first different
line is printed. A run in Docker repeats operations and faults, but not their timing, so only its
verdict counts.

The exit code is the verdict of the new run, or 255 if a simulated run gave another history.`,
		Example: `  cartwheel replay results/latest
  cartwheel replay --cluster sim results/latest   # simulate a run that was in Docker`,
		Args: withUsageError(cobra.ExactArgs(1)),
		RunE: func(c *cobra.Command, args []string) error {
			r.Note = func(text string) { a.progressf("  %s", text) }
			r.Logger = newLogger(a.err, a.verbose)
			seed, isSeed := parseSeed(args[0])
			for _, name := range ofSeed {
				if !isSeed && c.Flags().Changed(name) {
					return fmt.Errorf("%w: --%s works only with a seed; a folder has its own settings", errUsage, name)
				}
			}

			if isSeed && (r.Cluster != "" && !launch.Simulated(r.Cluster) || r.Image != "") {
				return fmt.Errorf("%w: a seed runs only on the simulated cluster", errUsage)
			}
			if store := thirdPartyStoreName(args[0]); p.IsSet() && !isSeed && store != "" {
				return bugInThirdPartyStoreError(p, store)
			}

			if p.IsSet() && (isSeed || replaysInSimulation(args[0], r.Cluster)) {
				again := []string{
					"replay", "--results", r.Results, "--cluster", r.Cluster,
					"--verbose=" + strconv.FormatBool(a.verbose),
				}
				if isSeed {
					again = append(again, simSettingsArgs(c.Flags())...)
				}
				return a.rebuildAndRunWithBug(c.Context(), p, append(again, "--", args[0])...)
			}

			if isSeed {
				return a.runSeedTwiceAndCompare(c.Context(), s, seed, r)
			}
			r.Path, r.Overlay = args[0], p.Overlay
			return a.replayFolder(c.Context(), r)
		},
	}

	f := c.Flags()
	a.k8s.Flags(f)
	ofSeed = addSimSettingsFlags(f, &s, option.Sim)
	f.StringVar(&r.Cluster, "cluster", "",
		"where to repeat it: "+strings.Join(launch.Clusters(), ", ")+" (default: where it ran before)")
	f.StringVar(&r.Results, "results", "results", "folder for results")
	f.StringVar(&r.Image, "image", "",
		"container image of the store (default: that of the run; the reference store is rebuilt)")
	addBugFlags(f, &p)
	a.addVerboseFlag(f, "; also the harness's log")
	return c
}

// parseSeed parses a seed. The name of an existing folder is not a seed.
func parseSeed(arg string) (uint64, bool) {
	seed, err := strconv.ParseUint(arg, 10, 64)
	if err != nil {
		return 0, false
	}
	_, err = os.Stat(arg)
	return seed, err != nil
}

// replaysInSimulation reports whether the run of a folder will be repeated in a simulation.
func replaysInSimulation(dir, cluster string) bool {
	if cluster == "" {
		stored, _ := runner.Stored(dir) // errors are reported when the run is replayed
		cluster = stored.Plan.Backend
	}
	return launch.Simulated(cluster)
}

// replayFolder repeats the run of a folder.
func (a *app) replayFolder(ctx context.Context, r replay.Options) error {
	out, err := replay.Run(ctx, r)
	if err != nil {
		return err
	}

	stored := fmt.Sprintf("stored: %s, seed %d, on the %s cluster",
		strings.ToUpper(out.Stored.VerdictText(out.Verdict)), out.Stored.Seed, out.Stored.Backend)
	var comparison string
	switch {
	case out.Exact() || out.Inexact != "" && out.Difference == "":
		comparison = fmt.Sprintf("EQUAL: the history is the same byte for byte, %d lines", out.Lines)
	case out.Inexact != "" && a.verbose:
		comparison = "not compared: " + out.Inexact + "; the histories diverge at " + out.Difference
	case out.Inexact != "":
		comparison = "not compared: " + out.Inexact
	default:
		why := "two runs of this build differ as well: the simulation is not deterministic, " +
			"which is a bug in it or in the store"
		if out.Repeats {
			why = "this build is deterministic, so the stored run came from a build with other " +
				"source or with a seeded bug (--mutant, --overlay)"
		}
		return errors.Join(a.printResult(out.Result, []string{stored, "DIFFERENT at " + out.Difference}),
			fmt.Errorf("%w: %s", errHistoryDiffers, why))
	}

	a.verdict = out.Result.Verdict
	return a.printResult(out.Result, []string{stored, comparison})
}

// runSeedTwiceAndCompare runs a seed twice, the second time with another GOMAXPROCS, and compares
// the histories.
func (a *app) runSeedTwiceAndCompare(ctx context.Context, s search.Settings, seed uint64, r replay.Options) error {
	if err := s.Prepare(ctx, 0); err != nil {
		return err
	}

	runOnce := func(results string, procs int) (harness.Result, []byte, error) {
		defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(procs))
		j := s.JobForSeed(seed)
		var got bytes.Buffer
		j.Env = r.Env
		j.Results, j.Journal = results, &got
		res, err := launch.Run(ctx, j)
		return res, got.Bytes(), err
	}

	res, first, err := runOnce(r.Results, runtime.GOMAXPROCS(0))
	if err != nil {
		a.verdict = res.Verdict
		return err
	}

	_, second, err := runOnce("", 1+runtime.GOMAXPROCS(0)%4)
	if err != nil {
		a.verdict = res.Verdict
		return errors.Join(a.printResult(res, nil), err)
	}

	comparison := fmt.Sprintf("EQUAL: two runs gave the same history byte for byte, %d lines",
		bytes.Count(first, []byte("\n")))
	if !launch.IsDeterministic(s.JobForSeed(seed).Cluster) {
		comparison = "not compared: with --ties the order of simultaneous events is not deterministic"
	} else if d := replay.Difference(first, second); d != "" {
		return errors.Join(a.printResult(res, []string{"DIFFERENT at " + d}),
			fmt.Errorf("%w: two runs of seed %d are not the same, which is a bug in the "+
				"simulation or in the store", errHistoryDiffers, seed))
	}

	a.verdict = res.Verdict
	return a.printResult(res, []string{comparison})
}
