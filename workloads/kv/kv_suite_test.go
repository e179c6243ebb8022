package kv_test

//cartwheel:test slow

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	. "github.com/onsi/ginkgo/v2"
	. "github.com/onsi/gomega"

	"cartwheel/harness"
	"cartwheel/harness/search/published"
	"cartwheel/harness/suite"
	"cartwheel/workloads/spec"
)

// schedules is the directory for the fault schedules of findings. It is set before Ginkgo builds
// the spec tree.
var schedules string

func TestStores(t *testing.T) {
	schedules = t.TempDir()
	RegisterFailHandler(Fail)
	RunSpecs(t, "third-party stores")
}

// The timeout includes building images; compiling Weaviate takes seven minutes of CPU time.
var limit = SpecTimeout(20*time.Minute + spec.RunTimeLimit(os.LookupEnv))

var _ = ReportAfterSuite("runs", spec.PrintSummary)

// A trial is a run whose outcome is known.
type trial struct {
	says   string // the expected outcome, for the spec's title
	finds  string // the expected kind of anomaly; empty if the run must be valid
	config suite.Config
}

// allTrials returns this package's trials, plus one for each finding in the built-in target files.
// It writes the findings' schedules into dir.
func allTrials(dir string) ([]trial, error) {
	all := slices.Concat(basicTrials, deleteTrials, clockTrials, diskTrials, operationTrials, transactionTrials)
	known, err := published.Select(nil)
	for _, f := range known {
		if slices.Contains(raceFindings, f.Name()) || f.Manual {
			continue
		}
		j, err := f.Job(context.Background(), false, dir)
		if err != nil {
			return nil, err
		}
		all = append(all, trial{"in " + f.Store + " " + f.What, f.Anomaly, suite.ConfigOf(j.Test)})
	}
	return all, err
}

// raceFindings do not reproduce in every run, so they are left to "cartwheel findings", which
// retries.
var raceFindings = []string{"weaviate/lost-write", "weaviate/divergence", "weaviate/not-found", "nats/old-leader"}

// quickTrials names the runs of STORES=quick, which are short enough for every CI run.
var quickTrials = []string{
	"etcd", "etcd-serializable", "etcd-clock", "etcd-txn", "redis-failover",
	"redis-appendfsync", "redis-power-always",
}

// basicTrials has a run of each store in which it satisfies its model.
var basicTrials = []trial{
	{"etcd keeps linearizable registers with compare-and-set", "", suite.Config{
		Suite: "etcd", Target: "etcd", Workload: "cas-register", Nemesis: "partition,pause,kill",
	}},
	// Partitions and pauses leave an old leader, whose answers can be stale: nats/old-leader.
	{"NATS keeps linearizable registers under kills", "", suite.Config{
		Suite: "nats", Target: "nats", Workload: "register", Nemesis: "kill",
	}},
	{"Redis with Sentinel keeps a set without faults", "", suite.Config{
		Suite: "redis-calm", Target: "redis", Workload: "set", Nemesis: "none",
	}},
	{"Redis Cluster keeps a set without faults", "", suite.Config{
		Suite: "redis-cluster-calm", Target: "redis-cluster", Workload: "set", Nemesis: "none",
	}},
	{"Syncthing keeps concurrent writes as separate files", "", suite.Config{
		Suite: "syncthing", Target: "syncthing", Workload: "register",
		Nemesis: "partition,pause,kill",
	}},
	{"Tarantool counts the increments of all nodes", "", suite.Config{
		Suite: "tarantool-counter", Target: "tarantool", Workload: "counter",
		Nemesis: "partition,pause,kill",
	}},
	{"Tarantool keeps a set with a row for each element", "", suite.Config{
		Suite: "tarantool-set", Target: "tarantool", Workload: "set", Nemesis: "partition,pause,kill",
	}},
	{"Weaviate keeps a set with an object for each element", "", suite.Config{
		Suite: "weaviate-set", Target: "weaviate", Workload: "set",
		Settings: "level=one", // it does not keep the claims of other levels: weaviate/quorum
		// Nodes start so slowly that killing all of them would leave almost no operations.
		Nemesis: "partition,pause,kill=n3",
	}},
}

// selectedTrials returns the trials that the comma-separated names in STORES select. If STORES is
// empty, it returns all trials except those of Cassandra, whose images come from a registry.
func selectedTrials(names string) (some []trial, err error) {
	trials, err := allTrials(schedules)
	if err != nil || names == "" {
		return slices.DeleteFunc(trials, func(t trial) bool { return t.selectedBy("cassandra") }), err
	}

	for name := range strings.SplitSeq(names, ",") {
		of := slices.DeleteFunc(slices.Clone(trials), func(t trial) bool {
			return !t.selectedBy(strings.TrimSpace(name))
		})
		if len(of) == 0 {
			return nil, fmt.Errorf("STORES=%s: no runs of a store %q are known", names, name)
		}
		some = append(some, of...)
	}
	return some, nil
}

// selectedBy reports whether an element of STORES selects the trial. That can be its store without
// a version, its suite name, or "quick".
func (t trial) selectedBy(word string) bool {
	store, _, _ := strings.Cut(t.config.Target, ":")
	if store == ownEtcd {
		store = "etcd"
	}
	return word == store || word == t.config.Suite || word == "quick" && slices.Contains(quickTrials, t.config.Suite)
}

var _ = Describe("third-party stores", Label("stores"), func() {
	some, err := selectedTrials(os.Getenv("STORES"))
	if err != nil {
		It("has a valid STORES setting", func() { Fail(err.Error()) })
	}
	for _, t := range some {
		It("finds that "+t.says, limit, func(ctx SpecContext) {
			if t.finds == "" {
				res := spec.Run(ctx, os.LookupEnv, t.config)
				Expect(res.Verdict).To(Equal(harness.Valid), spec.Describe(res))
				return
			}
			t.config.Control = true
			spec.RecordExpectedAnomaly(t.finds)
			res := spec.Run(ctx, os.LookupEnv, t.config)
			Expect(anomalyKinds(res)).To(ContainElement(t.finds), spec.Describe(res))
		})
	}
})

// anomalyKinds lists the kinds of anomalies of an invalid run.
func anomalyKinds(res harness.Result) (kinds []string) {
	for _, f := range res.Findings {
		for kind := range f.Counts {
			kinds = append(kinds, kind)
		}
	}
	return kinds
}
