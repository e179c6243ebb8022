package columntest_test

//cartwheel:test slow

import (
	"context"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/causality"
	"cartwheel/harness/checker/datatype"
	"cartwheel/harness/checker/register"
	"cartwheel/harness/cluster/fake"
	"cartwheel/harness/engine"
	"cartwheel/harness/launch"
	"cartwheel/harness/suite"
	"cartwheel/harness/target"
	"cartwheel/harness/target/client/columntest"
	"cartwheel/harness/target/thirdparty"
)

// fakeStore returns a built-in store whose clients talk to a fake server with the tables of the
// store's target file. The synctest bubble fails if a client leaks a connection or a goroutine.
func fakeStore(t *testing.T, name string, o columntest.Options) target.Store {
	t.Helper()
	store, _ := withServer(t, name, o)
	return store
}

// withServer is [fakeStore], and also returns the fake server.
func withServer(t *testing.T, name string, o columntest.Options) (target.Store, *columntest.Store) {
	t.Helper()
	store, err := target.Named(name)
	if err != nil {
		t.Fatal(err)
	}

	for i, s := range store.Settings {
		if s.Name == "local_reads" { // the fake server has none
			store.Settings[i].Values = []string{"off"}
		}
	}

	if claims := store.Claims; claims != nil {
		store.Claims = func(settings map[string]string) (thirdparty.Claims, error) {
			c, err := claims(settings)
			c.Listings.Rows = false // nor has it range reads
			return c, err
		}
	}

	o.Nodes, o.Scylla = engine.NodeNames(store.Nodes), name == "scylladb"
	if o.Schema == "" {
		o.Schema = strings.Join(store.Prepare, "\n")
	}

	server := columntest.New(o)
	t.Cleanup(func() {
		server.Close()
		time.Sleep(time.Second) // virtual time; gocql sleeps after a failed reconnect
	})

	if store.Protocol = target.CQL(server.Dial); name == "alternator" {
		store.Protocol = target.Alternator(server)
	}
	return store, server
}

// runSuite runs a whole test in virtual time. Every 50th write is stored and then times out.
func runSuite(t *testing.T, name string, k suite.Config) (res harness.Result) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		cluster := fake.New(3)
		var writes atomic.Int64
		store := fakeStore(t, name, columntest.Options{
			Send: cluster.Send, Unsafe: k.Settings == "isolation=unsafe_rmw",
			Stored: func() error {
				if writes.Add(1)%50 == 0 {
					return columntest.WriteTimeout
				}
				return nil
			},
		})
		store.TimeLimits = nil // the fake server detects a partition at once
		var err error
		if res, err = launch.Run(t.Context(), jobOn(t, store, cluster, k)); err != nil {
			t.Fatal(err)
		}
	})
	return res
}

func TestRunsUnderPartitions(t *testing.T) {
	const rewrites, unsafe = "level=quorum,updates=rewrite", "isolation=unsafe_rmw"
	for i, c := range []struct{ store, workload, settings, promises, finds string }{
		{"cassandra", "cas-register", "", "", ""},
		{"scylladb", "set", "level=quorum", "eventual", ""},
		{"cassandra", "set", rewrites, "eventual", datatype.LostElement},
		{"alternator", "counter", "", "", ""},
		{"alternator", "set", unsafe, "eventual", datatype.LostElement},
		// The remaining cases do not run with -short.
		{"cassandra", "set", "updates=rewrite", "", ""},
		{"cassandra", "counter", "", "", ""},
		{"cassandra", "fields", "", "", ""},
		{"cassandra", "fields", "level=quorum", "", ""},
		{"cassandra", "fields", "level=one", "quorum", causality.Stale},
		{"cassandra", "counter", "level=quorum", "eventual", ""},
		{"cassandra", "counter", rewrites, "eventual", datatype.LostCount},
		{"cassandra", "register", "level=one", "eventual", ""},
		{"cassandra", "register", "level=one", "linearizable", register.NotLinearizable},
		{"cassandra", "delete", "", "", ""},
		{"cassandra", "delete", "level=quorum", "eventual", ""},
		{"alternator", "delete", "", "", ""},
		{"scylladb", "cas-register", "", "", ""},
		{"scylladb", "list-append", "", "", ""},
		{"alternator", "cas-register", "", "", ""},
		{"alternator", "list-append", "", "", ""},
		{"alternator", "register", "reads=eventual", "", register.NotLinearizable},
	} {
		if i == 5 && testing.Short() {
			return
		}
		t.Run(strings.Join([]string{c.store, c.workload, c.settings, c.promises}, " "), func(t *testing.T) {
			res := runSuite(t, c.store, suite.Config{
				Workload: c.workload, Settings: c.settings, Promises: c.promises,
				Nemesis: "partition=isolate", Seed: 5, Time: 12 * time.Second,
			})

			want, found := harness.Valid, 0
			if c.finds != "" {
				want = harness.Invalid
			}

			for _, f := range res.Findings {
				found += f.Counts[c.finds]
			}

			t.Logf("%d found in %+v", found, res.Stats)
			if res.Verdict != want || c.finds != "" && found == 0 {
				t.Errorf("got %s, want %s %s: %v", res.Verdict, want, c.finds, res.Reasons)
			}
			if res.Stats.Info == 0 || len(res.Faults) == 0 {
				t.Errorf("the run was too easy: %d faults, %+v", len(res.Faults), res.Stats)
			}
		})
	}
}

func TestSearchesAreOfferedFieldsAndZones(t *testing.T) {
	for zones, want := range map[string]bool{"": false, "a,b": true} {
		synctest.Test(t, func(t *testing.T) {
			store := fakeStore(t, "cassandra", columntest.Options{})
			if zones != "" {
				claims := store.Claims
				store.Claims = func(settings map[string]string) (thirdparty.Claims, error) {
					c, err := claims(settings)
					c.Zones = zones
					return c, err
				}
			}

			k := jobOn(t, store, fake.New(3), suite.Config{Nemesis: "partition,kill"})
			offer, err := launch.Survey(t.Context(), k, []string{"all"})
			if err != nil || !offer.Traits["fields"].Mixable || len(offer.Faults) != 2 {
				t.Fatalf("got %+v, %v; want a mixable fields workload and 2 faults", offer, err)
			}

			for _, c := range offer.Faults {
				if slices.Contains(c.Names, "zone") != want {
					t.Errorf("in the zones %q, %s offers %v", zones, c.Kind, c.Names)
				}
			}
		})
	}
}

// slowNodes is a cluster that reports restarts to the fake server.
type slowNodes struct {
	*fake.Cluster
	server *columntest.Store
}

func (c slowNodes) Restart(ctx context.Context, n harness.NodeID) error {
	c.server.Restart(n)
	return c.Cluster.Restart(ctx, n)
}

// A real Cassandra opened its port 40 to 90 s after a start, and needed up to 30 s for its hints.
func TestSlowButCorrectCassandraPasses(t *testing.T) {
	for _, k := range []suite.Config{
		{Workload: "register", Nemesis: "kill=rolling"},
		{Workload: "set", Nemesis: "partition=isolate", Settings: "level=one", Promises: "eventual"},
	} {
		t.Run(k.Nemesis, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cluster := fake.New(3)
				store, server := withServer(t, "cassandra", columntest.Options{
					Send: cluster.Send, Startup: 90 * time.Second, Handoff: 30 * time.Second,
				})
				k.Seed, k.Rate = 5, 10
				res, err := launch.Run(t.Context(), jobOn(t, store, slowNodes{cluster, server}, k))
				if err != nil || res.Verdict != harness.Valid || len(res.Faults) == 0 {
					t.Errorf("got %s after %d faults: %v, %v; want valid after some",
						res.Verdict, len(res.Faults), res.Reasons, err)
				}
			})
		})
	}
}

// jobOn returns the job of a test on nodes that this process runs.
func jobOn(t *testing.T, store target.Store, nodes harness.Cluster, k suite.Config) launch.Job {
	j, err := suite.JobOf(k)
	if err != nil {
		t.Fatal(err)
	}
	j.Store, j.ExternalNodes = &store, nodes
	return j
}
