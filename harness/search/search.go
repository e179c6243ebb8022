package search

import (
	"context"
	"fmt"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"cartwheel/harness/engine"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/launch"
	"cartwheel/harness/reference"
	"cartwheel/harness/reference/sim"
	"cartwheel/harness/search/campaign"
	"cartwheel/harness/search/hunt/result"
	"cartwheel/harness/search/program"
)

// Settings determine which test each seed runs.
type Settings struct {
	Job       launch.Job
	GRPC      bool     // with real gRPC
	Ties      bool     // with messages that arrive at the same instant
	Workloads []string // a seed uses the workload with the index seed mod len

	variants []targetVariant // of the target file, if there is one
}

// A Search runs many seeds on the simulated cluster.
type Search struct {
	Settings
	WorkerFlags   []string // the settings as arguments, for workers
	First         uint64
	Seeds         int
	Workers       int
	SeedTimeLimit time.Duration // real time for one seed
	Bug           program.Bug
	Program       string // the binary that workers run; default: the running binary
	Verbose       bool
	KeepGoing     bool
	UnknownOK     bool // unknown seeds do not make the verdict unknown

	ShrinkDir string // workers shrink their seeds, and keep their files in this folder

	Progressf, Print func(format string, args ...any) // a line of progress, and a line of results
	ReportMetric     func(format string, args ...any) // a measurement for benchmarks: name, value, unit
}

// Prepare finds out what a target file offers, and validates the test of one seed per workload. It must
// precede [Settings.JobForSeed].
func (s *Settings) Prepare(ctx context.Context, first uint64) (err error) {
	if len(s.Workloads) == 0 {
		return fmt.Errorf("%w: no workload", program.ErrUsage)
	}
	if s.GRPC && s.Ties {
		return engine.Invalidf("--grpc and --ties cannot be combined")
	}
	if s.hasTargetFile() {
		if s.variants, err = s.surveyTargetFile(ctx); err != nil {
			return err
		}
	}

	for seed := range campaign.Range(first, len(s.Workloads)) {
		if err := launch.Check(ctx, s.JobForSeed(seed)); err != nil {
			return err
		}
	}
	return nil
}

func (s Settings) cluster() string {
	switch {
	case s.GRPC:
		return sim.BackendGRPC
	case s.Ties:
		return sim.BackendTies
	}
	return sim.Backend
}

func (s Settings) varies() bool { return slices.Contains(s.Job.Settings, reference.Vary+"=true") }

// When settings vary, one seed in grpcEvery uses real gRPC, which takes twice as long.
const grpcEvery = 8

// JobForSeed returns the job of a seed.
func (s Settings) JobForSeed(seed uint64) launch.Job {
	if s.hasTargetFile() {
		return s.jobOfTargetFile(seed)
	}

	j := s.Job
	j.Cluster = s.cluster()
	j.Seed, j.Workload = seed, s.Workloads[seed%uint64(len(s.Workloads))]
	if j.Workload == "all" {
		j.Workload = reference.RandomWorkload(seed)
	}
	if s.varies() && j.Nemesis == engine.AllNemeses {
		if j.Nemesis = reference.RandomNemeses(seed, j.Workload); j.Nodes > 0 {
			j.Nemesis = reference.NemesesForClusterSize(j.Nemesis, j.Nodes)
		}
	}
	if s.varies() && j.Cluster == sim.Backend && seed%grpcEvery == grpcEvery-1 {
		j.Cluster = sim.BackendGRPC
	}
	return j
}

// The default time limit is ample for a run of up to ordinaryRunOps operations and
// ordinaryRunNodeSeconds of run time summed over all nodes.
const ordinaryRunOps, ordinaryRunNodeSeconds = 1000, 300

// ScaleTimeLimit scales usual, the real-time limit for a run of ordinary size, up to the size of
// test t.
func ScaleTimeLimit(t engine.Test, usual time.Duration) time.Duration {
	size := t.Time.Seconds() * max(t.Rate/ordinaryRunOps, float64(t.Nodes)/ordinaryRunNodeSeconds)
	return max(usual, time.Duration(float64(usual)*min(size, 1000)).Round(time.Second))
}

// repeatCommand returns the command line that repeats a seed. With --ties it repeats the load and
// the faults, but not the order of events.
func (s Search) repeatCommand(seed uint64) string {
	j := s.JobForSeed(seed)
	j.Mutant, j.Overlay = s.Bug.Mutant, s.Bug.Overlay
	return j.CommandLine()
}

func (s Search) verdictRules() result.Rules {
	r := result.Rules{UnknownOK: s.UnknownOK}
	if slices.Contains(s.Workloads, "all") {
		r.SeedsPerEventMin = result.SeedsPerEventOfAllWorkloads
	}
	return r
}

// PrintPlan says which seeds are about to run.
func (s Search) PrintPlan(first uint64, count int) {
	if s.Ties && !hasRaceDetector() {
		s.Progressf("this build has no race detector, which sees most of what --ties can show: use make test NAME=ties")
	}
	s.Progressf("%s from %d, %v each; workloads: %s; faults: %s",
		formatSeedCount(count), first, s.Job.Time, strings.Join(s.Workloads, " and "), s.Job.Nemesis)
}

func formatSeedCount(n int) string { return story.Count(n, "seed", "seeds") }

// hasRaceDetector reports whether this program was built with the race detector.
func hasRaceDetector() bool {
	info, ok := debug.ReadBuildInfo()
	return ok && slices.Contains(info.Settings, debug.BuildSetting{Key: "-race", Value: "true"})
}
