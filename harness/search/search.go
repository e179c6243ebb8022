package search

import (
	"fmt"
	"runtime/debug"
	"slices"
	"strings"
	"time"

	"cartwheel/harness/finding/story"
	"cartwheel/harness/reference/sim"
	"cartwheel/harness/search/hunt"
	"cartwheel/harness/search/program"
	"cartwheel/harness/suite"
)

// Settings determine which test each seed runs.
type Settings struct {
	Config    suite.Config
	GRPC      bool     // with real gRPC
	Ties      bool     // with messages that arrive at the same instant
	Workloads []string // a seed uses the workload with the index seed mod len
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

// Check validates the test of one seed per workload.
func (s Settings) Check(first uint64) error {
	if len(s.Workloads) == 0 {
		return fmt.Errorf("%w: no workload", program.ErrUsage)
	}
	if _, err := suite.Tier(s.GRPC, s.Ties); err != nil {
		return err
	}
	for seed := range hunt.SeedRange(first, len(s.Workloads)) {
		if err := suite.Check(s.TestForSeed(seed)); err != nil {
			return err
		}
	}
	return nil
}

// When settings vary, one seed in grpcEvery uses real gRPC, which takes twice as long.
const grpcEvery = 8

// TestForSeed returns the test of a seed.
func (s Settings) TestForSeed(seed uint64) suite.Config {
	k := s.Config
	k.Cluster, _ = suite.Tier(s.GRPC, s.Ties) // Check has already validated these flags
	k.Seed, k.Workload = seed, s.Workloads[seed%uint64(len(s.Workloads))]
	if k.Workload == "all" {
		k.Workload = suite.Crowd(seed)
	}
	if k.Vary && k.Nemesis == suite.AllNemeses {
		if k.Nemesis = suite.Swarm(seed, k.Workload); k.Nodes > 0 {
			k.Nemesis = suite.Fitting(k.Nemesis, k.Nodes)
		}
	}
	if k.Vary && k.Cluster == sim.World && seed%grpcEvery == grpcEvery-1 {
		k.Cluster = sim.WorldGRPC
	}
	return k
}

// The default time limit is ample for a run of up to ordinaryRunOps operations and
// ordinaryRunNodeSeconds of run time summed over all nodes.
const ordinaryRunOps, ordinaryRunNodeSeconds = 1000, 300

// ScaleTimeLimit scales usual, the real-time limit for a run of ordinary size, up to the size of
// test k.
func ScaleTimeLimit(k suite.Config, usual time.Duration) time.Duration {
	size := k.Time.Seconds() * max(k.Rate/ordinaryRunOps, float64(k.Nodes)/ordinaryRunNodeSeconds)
	return max(usual, time.Duration(float64(usual)*min(size, 1000)).Round(time.Second))
}

// repeatCommand returns the command line that repeats a seed. With --ties it repeats the load and
// the faults, but not the order of events.
func (s Search) repeatCommand(seed uint64) string {
	k := s.TestForSeed(seed)
	k.Mutant, k.Overlay = s.Bug.Mutant, s.Bug.Overlay
	return k.Command()
}

// SeedsPerEventMin is the value of hunt.Rules.Least for a search over all workloads. In such a
// search only a few seeds run each workload, so all of those seeds may lack a required event by
// chance.
const SeedsPerEventMin = 5

func (s Search) verdictRules() hunt.Rules {
	r := hunt.Rules{UnknownOK: s.UnknownOK}
	if slices.Contains(s.Workloads, "all") {
		r.Least = SeedsPerEventMin
	}
	return r
}

// PrintPlan says which seeds are about to run.
func (s Search) PrintPlan(first uint64, count int) {
	if s.Ties && !hasRaceDetector() {
		s.Progressf("this build has no race detector, which sees most of what --ties can show: use make test-ties")
	}
	s.Progressf("%s from %d, %v each; workloads: %s; faults: %s",
		formatSeedCount(count), first, s.Config.Time, strings.Join(s.Workloads, " and "), s.Config.Nemesis)
}

func formatSeedCount(n int) string { return story.Count(n, "seed", "seeds") }

// hasRaceDetector reports whether this program was built with the race detector.
func hasRaceDetector() bool {
	info, ok := debug.ReadBuildInfo()
	return ok && slices.Contains(info.Settings, debug.BuildSetting{Key: "-race", Value: "true"})
}
