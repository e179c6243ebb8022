package cartwheel

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/crash"
	"cartwheel/harness/cluster/fixed"
	"cartwheel/harness/engine"
	"cartwheel/harness/finding"
	"cartwheel/harness/generator"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/report"
	"cartwheel/harness/target/thirdparty"
	"cartwheel/internal/gotest"
	"cartwheel/internal/seed"
	"cartwheel/nemesis"
	"cartwheel/workloads/custom"
)

// The types that a client uses.
type (
	Client       = harness.Client
	Doer         = harness.Doer
	Reading      = harness.Reading
	Sibling      = harness.Sibling
	ReadOptions  = harness.ReadOptions
	WriteOptions = harness.WriteOptions
	Promise      = harness.ConsistencyModel
	Result       = harness.Result
)

// Consistency models that a store can be checked against. See [harness.Claims].
const (
	Linearizable  = harness.Linearizable
	Session       = harness.SessionOrder
	Siblings      = harness.SiblingsKept
	Eventual      = harness.EventuallyOne
	LastWriteWins = harness.LastWriteWins

	Quorum         = harness.Quorum
	QuorumSiblings = harness.QuorumSiblings
	QuorumLWW      = harness.QuorumLWW
)

// A Run describes a test. Cluster and Open are required.
type Run struct {
	Name    string          // name of the store; default "the store"
	Cluster harness.Cluster // its nodes; see [At]
	// Open connects a client to a node. Only one goroutine uses each client, and each call must
	// make exactly one attempt. If an error is a definite failure, wrap it with
	// [NotDone].
	Open func(ctx context.Context, node, address string) (Client, error)
	// Can lists the operations that clients support. Default: "get" and "put". Others are
	// "delete", "cas", "add" and "append"; the last three need a [Doer], and so do the custom
	// functions of a Generator, which need not be listed.
	Can      []string
	Contexts bool // answers have tokens, and a put with a token replaces what the token covers

	Promises Promise       // default: Siblings with contexts, else Eventual
	Workload string        // what clients do, see package workloads/kv; default "register"
	Nemesis  string        // faults, such as "pause,kill"; default "none"
	Time     time.Duration // length of the load; default 10s
	Seed     uint64        // for everything random; default: a new one
	Rate     float64       // operations a second of all clients; default: the workload's
	Results  string        // folder for reports; default "results"
	Settle   time.Duration // deadline for convergence after the last fault; default 30s

	// Generator replaces the built-in workloads, and needs a Checker. Workload is then only a name.
	// The run limits its rate, by default to 100 operations a second. See [Generate].
	Generator Generator
	// Checker decides whether the history is valid; see [Check]. Without a Generator it runs in
	// addition to the checkers of the built-in workload. It gets the operations of clients and the
	// final reads, and is called repeatedly while the nodes converge.
	Checker   Checker
	Guarantee string // what the Checker of a Generator verifies: "at-least-once delivery"
	// FinalRead returns the operation that reads a key through a node after the load. It gets the
	// key "" if operations had none. It needs a Generator. Default: a get of each key.
	FinalRead func(key string) Op
	Faults    []Fault // injected one at a time, in addition to those of Nemesis
	// Crashes adds to the search for crashes. That needs a Cluster which is a [harness.LogFetcher],
	// or a [harness.Killer] for exits.
	Crashes CrashRules
}

// CrashRules are patterns for the lines of a store's logs, see docs/reference/TARGET-FILES.md.
type CrashRules = crash.Rules

// At returns a cluster of nodes that are already running. addresses maps each node's name to its
// HOST:PORT.
func At(addresses map[string]string) *fixed.Cluster {
	at := make(map[harness.NodeID]string, len(addresses))
	for name, address := range addresses {
		at[harness.NodeID(name)] = address
	}
	return fixed.New(at)
}

// NotDone marks an error as a definite failure: the operation did not take effect and never will.
// After any other error, the outcome of a write is indeterminate.
func NotDone(err error) error { return harness.NotDone(err) }

// Do runs the test. It returns an error if the run could not start or did not finish. A consistency
// violation is not an error; it is reported in the result's verdict.
func (r Run) Do(ctx context.Context) (Result, error) {
	if r.Cluster == nil || r.Open == nil {
		return Result{Verdict: harness.Unknown}, errors.New("a run needs a Cluster and Open")
	}
	if r.Seed == 0 {
		r.Seed = seed.New()
	}
	able := harness.Abilities{Can: r.Can, Contexts: r.Contexts}
	if len(able.Can) == 0 {
		able.Can = []string{harness.Get, harness.Put}
	}
	open := func(ctx context.Context, h thirdparty.Hello) (Client, error) {
		return r.Open(ctx, string(h.Node), h.Address)
	}
	own, err := r.generatorWorkload()
	if err != nil {
		return engine.NotStartedResult(err)
	}
	if own != nil {
		r.Workload = own.Name
	}

	store := thirdparty.Store{
		Name: cmp.Or(r.Name, "the store"), Protocol: thirdparty.NewDriverProtocol(able, open),
		CustomWorkload: own,
	}
	run, err := engine.PrepareRun(ctx, store, engine.Test{
		Model: r.Promises, Workload: r.Workload, Nemesis: cmp.Or(r.Nemesis, engine.NoNemesis),
		Seed: r.Seed, Rate: r.Rate, Time: cmp.Or(r.Time, 10*time.Second),
		TimeLimits: harness.TimeLimits{Settle: r.Settle}, Crashes: r.Crashes,
	}, engine.Env{ExternalNodes: r.Cluster, Results: cmp.Or(r.Results, "results")})
	if err != nil {
		return engine.NotStartedResult(err)
	}
	r.addCheckerAndFaults(run)
	return run.ExecuteOn(ctx, r.Cluster, nil)
}

// TB is the part of *testing.T that [Test] uses.
type TB interface {
	Helper()
	Context() context.Context
	Logf(format string, args ...any)
	Errorf(format string, args ...any)
}

// Test runs r and fails t unless the store satisfied its consistency model. It logs the seed and
// explains each anomaly.
func Test(t TB, r Run) Result {
	t.Helper()
	gotest.DisableCache() // the store may change without any change to the module
	res, err := r.Do(t.Context())
	if err != nil {
		t.Errorf("the run did not finish: %v", err)
	}
	if len(res.Plan.Nodes) == 0 {
		return res // there was no run
	}
	page := filepath.Join(res.Dir, report.IndexFile)
	if at, err := filepath.Abs(page); err == nil {
		page = at
	}
	t.Logf("seed %d, report %s", res.Plan.Seed, page)
	if res.Verdict == harness.Valid {
		t.Logf("%s", strings.Join(res.Reasons, "\n"))
		return res
	}
	var story strings.Builder
	if err := report.WriteText(&story, res); err != nil {
		t.Errorf("print the explanation: %v", err)
	}
	t.Errorf("%s", story.String())
	return res
}

// Regress runs "cartwheel regress" with the arguments in dir, the root of the store's repository.
// It fails t unless every saved failure is fixed. The command must be on the PATH: this package
// links no client of Docker.
func Regress(t TB, dir string, args ...string) {
	t.Helper()
	// "go test" reuses a result until a file changes that the test's own process has looked at.
	_ = filepath.WalkDir(filepath.Clean(dir), func(string, fs.DirEntry, error) error { return nil })
	c := exec.CommandContext(t.Context(), "cartwheel", append([]string{"regress"}, args...)...)
	c.Dir, c.WaitDelay = dir, time.Minute
	c.Cancel = func() error { return c.Process.Signal(os.Interrupt) } // so that it cleans up
	out, err := c.CombinedOutput()
	if err != nil {
		t.Errorf("cartwheel regress: %v\n%s", err, out)
		return
	}
	t.Logf("%s", out)
}

// The types of a test's own workload and faults.
type (
	Op        = harness.Op
	Generator = harness.Generator
	Checker   = harness.Checker
	Anomaly   = harness.Anomaly
	Fault     = nemesis.Func
)

// Generate returns a generator that calls next for each operation, from one goroutine. For the
// same seed to give the same operations, next must take its random choices from r. Package
// harness/generator has more generators, and ways to combine them.
func Generate(next func(r *rand.Rand) Op) Generator {
	return generator.Func(func(c harness.GenContext, _ int) Op { return next(c.Rand) })
}

// Check returns a checker that finds a history invalid if find returns anomalies. An error or a
// panic makes the run unknown.
func Check(name string, find func(history []Op) ([]Anomaly, error)) Checker {
	return batch.NewWholeChecker(name, func(_ context.Context, h []Op) harness.Finding {
		switch anomalies, err := find(h); {
		case err != nil:
			return finding.Unknown("%v", err)
		case len(anomalies) > 0:
			return harness.Finding{Verdict: harness.Invalid, Anomalies: anomalies}
		}
		return harness.Finding{Verdict: harness.Valid}
	})
}

// generatorWorkload returns the workload of the run's generator, or nil.
func (r Run) generatorWorkload() (*custom.Workload, error) {
	switch {
	case r.Generator == nil && (r.FinalRead != nil || r.Guarantee != ""):
		return nil, errors.New("a run with FinalRead or Guarantee needs a Generator")
	case r.Generator == nil:
		return nil, nil
	case r.Checker == nil:
		return nil, errors.New("a run with a Generator needs a Checker")
	}
	return &custom.Workload{
		Name: cmp.Or(r.Workload, r.Checker.Name()), Guarantee: r.Guarantee,
		Generator: func(harness.Setup) Generator { return r.Generator },
		FinalRead: r.FinalRead, Checker: r.Checker,
	}, nil
}

// addCheckerAndFaults adds the run's own checker and faults.
func (r Run) addCheckerAndFaults(run *engine.Run) {
	o := &run.Options
	if r.Checker != nil {
		o.Workload.Name += custom.GoCheckerSuffix
	}
	if r.Checker != nil && r.Generator == nil {
		o.Workload.Checkers = append(o.Workload.Checkers, custom.WrapChecker(r.Checker, ""))
	}
	switch _, alone := o.Nemesis.(nemesis.None); {
	case len(r.Faults) == 0:
	case alone:
		o.Nemesis = nemesis.Funcs(r.Faults)
	default:
		o.Nemesis = nemesis.Compose(o.Nemesis, nemesis.Funcs(r.Faults))
	}
}
