package runner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/runner/monitor"
	"cartwheel/internal/secret"
	"cartwheel/nemesis/episode"
)

// ErrRefused marks a run that was refused before anything started, because options are wrong or
// the cluster lacks an ability that the nemesis needs.
var ErrRefused = errors.New("run refused")

// Options configure a run. Cluster, Target, and a Workload with Generator and Invoke are required.
type Options struct {
	Suite       string // name of the run; default: the workload's name
	Seed        uint64 // seeds all randomness
	Workload    harness.Workload
	Nemesis     harness.Nemesis // nil: no faults
	Schedule    []harness.Fault // faults to replay; nil: Nemesis plans them
	Target      harness.Target
	Cluster     harness.Cluster // not started; Record starts and stops it
	Concurrency int             // client threads; default twice the nodes
	// Homes is the node that each thread uses. Default: thread i uses node i modulo the number of
	// nodes.
	Homes []harness.NodeID
	Time  time.Duration // length of the load; default 30s
	// Rate is the total number of operations per second. 0 means the workload's default.
	Rate float64
	// Recorded in the plan, without an effect on the run: the bug that is seeded in the store,
	// whether a violation is expected, and the command that repeats the run.
	Mutant  string
	Control bool
	Repeat  string
	// See [harness.Plan].
	Title    string
	Expected []string
	// RepeatIn returns Repeat for runs that are repeated from their folder dir; optional.
	RepeatIn func(dir string) string

	OpTimeout time.Duration // deadline of an operation; default 3s
	// Grace is how long a client may overrun its deadline before it is abandoned. Default: 1s.
	Grace time.Duration
	// StartLimit is the timeout for all nodes to serve, once their processes run. Default: 2m.
	StartLimit time.Duration
	ReadyLimit time.Duration // timeout of a call of Ready or Prepare; default 2s
	// FaultLimit is the timeout for injecting or healing a fault. Healing may also take the rest
	// of the load. Default: 45s, or 20ms per operation (up to 10m) if that is longer.
	FaultLimit time.Duration
	// SettleLimit is the timeout for the cluster to become quiescent. Default: the longest of 60s,
	// 12s per node, and 20ms per operation (up to 10m).
	SettleLimit time.Duration
	FinalLimit  time.Duration // timeout for reading all replicas; default as for SettleLimit
	// EqualLimit is how long replicas that differ in the final reads may take to become equal.
	// Default: 10s, or 30s with [Observed].
	EqualLimit time.Duration
	// ConvergeLimit is the time from the end of the load for the store to become quiescent and
	// converge. If set, it replaces SettleLimit. Default with [Observed]: 30s.
	ConvergeLimit time.Duration
	// Recovery is how the run learns that the store has recovered. Default: [Observed] if
	// ConvergeLimit is set, otherwise [Reported].
	Recovery Recovery
	// StopLimit is the timeout for stopping the cluster, and for stuck clients. Default: 30s.
	StopLimit   time.Duration
	CheckBudget time.Duration // time limit of each checker, per million operations; default 60s
	// StallAfter aborts a run with [ErrStalled] if the time without a new history line, or the
	// run's total duration, is this much longer than the other limits allow. Default: never, which
	// suits virtual time.
	StallAfter time.Duration
	// Overtime is how much longer than Time the load may last. On a busy machine faults start
	// late, and must still overlap operations. Default: 0, which suits virtual time.
	Overtime time.Duration
	// FaultsUntil is the time in the load after which no further fault begins. A schedule stretches
	// while the store recovers, so this bounds the run. Default: no limit.
	FaultsUntil time.Duration
	// OpsUntil is the number of operations after which no further fault begins, and clients slow
	// down. It bounds the history of a saturating load. Default: no limit.
	OpsUntil int
	// PreviewEvery is the minimum interval between preliminary checks of the history during the
	// load, for [Progress]. It needs Dir. Default: no such checks, which suits virtual time.
	PreviewEvery time.Duration

	// Started is the start time in the result and in the folder's name. Default: now. Set it if
	// time is virtual.
	Started time.Time
	Dir     string    // where to make the run's folder; empty: nothing is written
	Keep    bool      // leave the cluster running at the end
	Journal io.Writer // gets a copy of the history while it is written; optional

	// Script sends the requests and injects the faults, within Time; optional.
	Script Script
	// Episode says when the faults begin and end, and when the workload's RoundsGenerator sends its
	// requests; optional.
	Episode *episode.Episode

	// Series makes the run one of several on the same nodes; optional.
	Series *Series
	// Connect returns a target for the keys of an earlier run of the Series; optional.
	Connect func(earlier harness.Plan) harness.Target

	// Monitor has the run look for crashes of real nodes; optional.
	Monitor *monitor.Options

	// Planned is called once before anything starts, for example to print the seed; optional.
	Planned func(p harness.Plan, dir string)
	// Inspect is called once the nodes serve; optional. Its error ends the run before the load.
	Inspect func(context.Context, harness.Cluster) error
	// Progress is called about twice a second and after each change, never concurrently; optional.
	Progress func(Progress)
	// Report writes the human-readable report into the run's folder; optional.
	Report func(dir string, res harness.Result, h *batch.History) error
	// Batches says how a history that does not fit into memory is kept; optional.
	Batches batch.Options
	// Secrets are masked in the nodes' logs and in the errors of the cluster; optional.
	Secrets secret.Set
	Logger  *slog.Logger // default: no log
}

// A Recovery is how a run learns that a store has recovered from faults.
type Recovery int

const (
	// Reported recovery is for a store that serves under faults, and reports when its replicas are
	// equal. Faults keep their planned times, and the final reads follow that report.
	Reported Recovery = iota + 1
	// Observed recovery is for a store that is known only through its clients. After each fault the
	// schedule waits until clients succeed again. The final reads are repeated until they agree or
	// ConvergeLimit has passed.
	Observed
)

// Phases of [Progress] that do not occur in a history.
const (
	Starting harness.Phase = "start" // the cluster is starting
	Checking harness.Phase = "judge" // checkers run
)

// Progress is a snapshot of a run.
type Progress struct {
	Phase        harness.Phase
	Elapsed      time.Duration // in this phase
	Remaining    time.Duration // until the phase's limit
	OpsPerSecond float64       // completions in about the last half second
	OK           int           // completions so far
	Fail         int
	Info         int
	Active       []harness.Fault // active faults, sorted by ID
	Note         string          // what has just happened; may be empty
	Activity     string          // what the run does while it sends no load; may be empty
	SoFar        string          // see [harness.Result]
	// Violation is set if Note announces an anomaly that makes the run invalid, whatever follows.
	Violation *harness.Anomaly
	// NotServing is set if Note says that this node has not served for a long time after a restart.
	NotServing harness.NodeID
}

// These scale the default timeouts of the final phases and of membership changes. These steps take
// longer in a large cluster, where a node syncs with one peer at a time, and after a heavy load,
// which leaves more to repair and read.
const (
	finalTimeoutPerNode   = 12 * time.Second
	finalTimeoutPerOp     = 20 * time.Millisecond
	finalTimeoutForOpsMax = 10 * time.Minute // cap on the part that depends on the load
)

func (o Options) withDefaults() Options {
	if o.Suite == "" {
		o.Suite = o.Workload.Name
	}

	nodes := 0
	if o.Cluster != nil {
		nodes = len(o.Cluster.Nodes())
	}
	if o.Concurrency == 0 {
		o.Concurrency = 2 * nodes
	}

	o.Time = cmp.Or(o.Time, 30*time.Second)
	forLoad := time.Duration(min(o.Rate*o.Time.Seconds()*float64(finalTimeoutPerOp), float64(finalTimeoutForOpsMax)))
	end := max(time.Minute, time.Duration(nodes)*finalTimeoutPerNode, forLoad)
	if o.Recovery == 0 && o.ConvergeLimit > 0 {
		o.Recovery = Observed
	}

	if o.Recovery == Observed {
		o.ConvergeLimit = cmp.Or(o.ConvergeLimit, harness.DefaultSettle)
		// A deposed leader may first have to resync from the new one.
		o.SettleLimit, o.EqualLimit = o.ConvergeLimit, cmp.Or(o.EqualLimit, 30*time.Second)
	} else {
		o.Recovery, o.SettleLimit = Reported, cmp.Or(o.ConvergeLimit, o.SettleLimit)
		o.ConvergeLimit = 0
	}

	for _, d := range []struct {
		field *time.Duration
		value time.Duration
	}{
		{&o.OpTimeout, 3 * time.Second},
		{&o.Grace, time.Second},
		{&o.StartLimit, 2 * time.Minute},
		{&o.ReadyLimit, 2 * time.Second},
		{&o.FaultLimit, max(45*time.Second, forLoad)},
		{&o.SettleLimit, end},
		{&o.FinalLimit, end},
		{&o.EqualLimit, 10 * time.Second},
		{&o.StopLimit, 30 * time.Second},
		{&o.CheckBudget, time.Minute},
	} {
		if *d.field == 0 {
			*d.field = d.value
		}
	}

	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	return o
}

// generator returns the function that makes the run's generator.
func (o Options) generator() func(harness.Setup) harness.Generator {
	if o.Episode != nil {
		return o.Workload.RoundsGenerator
	}
	return o.Workload.Generator
}

// validate returns all problems at once.
func (o Options) validate() error {
	var errs []error
	require := func(ok bool, format string, args ...any) {
		if !ok {
			errs = append(errs, fmt.Errorf(format, args...))
		}
	}

	require(o.Cluster != nil, "no cluster")
	require(o.Target != nil, "no target")
	require(o.generator() != nil || o.Script != nil, "workload %q has no generator", o.Workload.Name)
	require(o.Workload.Invoke != nil, "workload %q has no invoke", o.Workload.Name)
	require(o.Concurrency > 0, "concurrency %d is not positive", o.Concurrency)
	require(o.Time > 0, "time %v is not positive", o.Time)
	require(o.OpTimeout > 0, "operation timeout %v is not positive", o.OpTimeout)
	require(o.Rate >= 0, "rate %v is negative", o.Rate)
	require(len(o.Schedule) == 0 || o.Nemesis != nil, "a schedule of %d faults, but no nemesis to inject them",
		len(o.Schedule))

	ids := make(map[string]bool)
	for _, f := range o.Schedule {
		require(f.ID != "" && !ids[f.ID], "the schedule has an empty or duplicate fault id: %q", f.ID)
		ids[f.ID] = true
	}

	if o.Cluster != nil {
		nodes := o.Cluster.Nodes()
		require(len(nodes) > 0, "the cluster has no nodes")
		for _, n := range o.Homes {
			require(slices.Contains(nodes, n), "a thread is assigned to the unknown node %q", n)
		}
	}

	require(o.Homes == nil || len(o.Homes) == o.Concurrency, "%d threads, but home nodes for %d",
		o.Concurrency, len(o.Homes))
	return errors.Join(errs...)
}
