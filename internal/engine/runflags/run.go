package runflags

import (
	"strings"
	"time"

	"github.com/spf13/pflag"

	"cartwheel/harness/suite"
)

// OverlayUsage describes --overlay.
const OverlayUsage = `file for "go build -overlay", to build the store with a bug of your own`

// Run adds the flags that describe a run.
func Run(f *pflag.FlagSet, k *suite.Knobs) {
	f.SetNormalizeFunc(Normalize)
	f.StringVar(&k.Workload, "workload", "", "what clients do (default register for third-party "+
		"stores, cart for the reference store); \"cartwheel test --help\" lists them")
	f.StringVar(&k.Nemesis, "nemesis", "partition", "faults to inject, separated by commas: "+
		strings.Join(suite.Nemeses(), ", ")+", a script such as ./fault.sh, or "+suite.AllNemeses)
	f.StringVar(&k.Cluster, "cluster", "docker", "where the nodes run: "+
		strings.Join(suite.Clusters(), ", ")+"; only the reference store can be simulated")
	f.DurationVar(&k.Time, "time", 30*time.Second,
		"how long clients run; without this flag it grows if --notice needs more")
	f.Uint64Var(&k.Seed, "seed", 0,
		"random seed for operations and faults; the same seed repeats them (default: a new one, "+
			"printed first)")
	f.IntVar(&k.Nodes, "nodes", 0,
		"number of nodes (default: 5, or as the target specifies)")
	f.IntVar(&k.Concurrency, "concurrency", 0,
		"number of concurrent clients (default: twice the nodes; at least 10 for transactions)")
	f.Float64Var(&k.Rate, "rate", 0,
		"operations per second, of all clients together (default: the workload's)")
	Store(f, k, false)
	f.StringVar(&k.Results, "results", "results", "folder for results")
	f.StringVar(&k.Image, "image", "",
		"container image of the store (default: the target's own)")
	f.StringVar(&k.UpgradeFrom, "upgrade-from", "",
		"start the nodes on this older version or image, and upgrade them one by one under load")
	f.StringVar(&k.Overlay, "overlay", "", OverlayUsage)
}

// Timeouts adds the flags that say how long to wait for a store, and for what.
func Timeouts(f *pflag.FlagSet, k *suite.Knobs) {
	f.DurationVar(&k.Pace.Startup, "startup", 0,
		"how long a node may take until it serves, at the start and after a restart (default: "+
			"the store's, or 5m)")
	f.DurationVar(&k.Pace.Timeout, "timeout", 0,
		"how long a client waits for one operation (default: the store's, or 3s)")
	f.DurationVar(&k.Pace.Notice, "notice", 0,
		"how long nodes take to detect that another one is gone; faults last longer (default: "+
			"the store's)")
	f.DurationVar(&k.Pace.Settle, "settle", 0,
		"deadline for the nodes to converge after the last fault (default: the store's, or 30s)")
	f.DurationVar(&k.Pace.Tombstones, "tombstones", 0,
		"how long the store keeps tombstones; --workload delete lets keys rest longer")
	f.StringVar(&k.Ready, "ready", "",
		"command that exits with 0 once a node serves; it runs in each node's container, with "+
			"--nodes-at on this machine")
	f.StringVar(&k.Quiescent, "quiescent", "",
		"command that exits with 0 once a node has no handoff or repair left; it runs like --ready")
}

// Store adds the flags that tune the store, its requests and its faults. Commands
// for one run and those for many seeds have them.
func Store(f *pflag.FlagSet, k *suite.Knobs, vary bool) {
	f.StringVar(&k.Schedule, "schedule", "",
		"replay the faults in this file: the schedule.json of a run, which you may edit")
	f.StringVar(&k.Gaps, "gaps", suite.Gaps()[0], "distribution of the times between faults: "+
		strings.Join(suite.Gaps(), ", "))
	f.IntVarP(&k.R, "read-quorum", "r", 0,
		"replicas that must answer a read (R; default: the workload's)")
	f.IntVarP(&k.W, "write-quorum", "w", 0,
		"replicas that must store a write (W; default: the workload's)")
	f.StringVar(&k.Quorum, "quorum", "",
		"which nodes count for quorums: strict, only the key's owners; sloppy, also fallback "+
			"nodes for owners that are down (default: the workload's)")
	f.StringVar(&k.Repair, "repair", "",
		"read repair: async, blocking, none, sampled (default: the workload's)")
	f.BoolVar(&k.NoAntiEntropy, "no-anti-entropy", false,
		"switch anti-entropy off: only hints and read repair bring replicas up to date")
	f.IntVar(&k.HintRate, "hint-rate", 0,
		"bytes of hints per second that a node sends to one owner (default: the workload's, or "+
			"else the store's)")
	f.Uint64Var(&k.HintBytes, "hint-bytes", 0,
		"bytes of hints that a node stores for others (default: the workload's, or else the "+
			"store's)")
	f.StringVar(&k.Durability, "durability", "",
		"which replicas have a write on disk when it is acknowledged: all, one (the "+
			"coordinator), none (experimental, needs --flush-after) (default: the workload's)")
	f.DurationVar(&k.FlushAfter, "flush-after", 0,
		"how long a write may stay only in memory, where --durability allows it (default: the "+
			"workload's, or else the store's)")
	f.BoolVar(&k.Vary, "vary", vary,
		"let the seed choose settings of the store, such as small limits on its memory")
}

// Normalize also accepts --r and --w for --read-quorum and --write-quorum, because command lines
// of stored runs may use them.
func Normalize(_ *pflag.FlagSet, name string) pflag.NormalizedName {
	switch name {
	case "r":
		name = "read-quorum"
	case "w":
		name = "write-quorum"
	}
	return pflag.NormalizedName(name)
}
