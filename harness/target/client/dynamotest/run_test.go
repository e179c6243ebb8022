package dynamotest_test

//cartwheel:test slow

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/causality"
	"cartwheel/harness/checker/datatype"
	"cartwheel/harness/checker/replica"
	"cartwheel/harness/cluster/fake"
	"cartwheel/harness/launch"
	"cartwheel/harness/suite"
	"cartwheel/harness/target"
	"cartwheel/harness/target/client/dynamotest"
	"cartwheel/harness/target/client/k2v"
	"cartwheel/harness/target/client/riak"
	"cartwheel/harness/target/thirdparty"
)

var nodes = []harness.NodeID{"n1", "n2", "n3", "n4", "n5"}

// open returns the protocol of a store, with clients that talk to the fake server.
func open(name string, server *dynamotest.Store) thirdparty.Protocol {
	if name == "garage" {
		return thirdparty.NewDriverProtocol(k2v.Abilities(),
			func(_ context.Context, h thirdparty.Hello) (harness.Client, error) {
				return k2v.New(k2v.Options{
					Address: h.Address, Region: h.Settings["region"], Transport: server.Transport(server.K2V),
				}), nil
			})
	}
	return thirdparty.NewDriverProtocol(riak.Abilities(),
		func(_ context.Context, h thirdparty.Hello) (harness.Client, error) {
			return riak.New(riak.Options{
				Address: h.Address, Type: h.Settings["type"], Strict: h.Settings["quorum"] == "strict",
				Transport: server.Transport(server.Riak),
			}), nil
		})
}

// builtIn returns a built-in target with the settings that the fake server supports.
func builtIn(t *testing.T, name string) target.Store {
	store, err := target.Named(name)
	if err != nil {
		t.Fatal(err)
	}
	for i, s := range store.Settings {
		if s.Name == "local_reads" { // the fake server has none
			store.Settings[i].Values = []string{"off"}
		}
	}
	return store
}

// runSuite runs a whole test in virtual time, with a built-in target and a fake server as its
// nodes.
func runSuite(t *testing.T, name string, k suite.Config, mistake string) (res harness.Result) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		store := builtIn(t, name)
		cluster := fake.New(len(nodes))
		store.Protocol = open(name, dynamotest.New(dynamotest.Options{
			Nodes: nodes, Send: cluster.Send, Notice: 2 * time.Second, Handoff: 20 * time.Second,
			Mistake: mistake, Secret: k2v.Secret,
		}))
		var err error
		if res, err = launch.Run(t.Context(), jobOn(t, store, cluster, k)); err != nil {
			t.Fatal(err)
		}
	})
	return res
}

func anomalyKinds(res harness.Result) (kinds []string) {
	for _, f := range res.Findings {
		if f.Verdict == harness.Invalid {
			for kind := range f.Counts {
				kinds = append(kinds, kind)
			}
		}
	}
	return kinds
}

func TestRunsUnderPartitions(t *testing.T) {
	for i, c := range []struct{ store, workload, settings, mistake, finds string }{
		{"riak", "register", "", "", ""},
		{"riak", "register", "type=default", "", replica.LostWrite},
		{"garage", "cart", "", "", ""},
		// The remaining cases do not run with -short.
		{"riak", "cart", "", "", ""},
		{"riak", "delete", "", "", ""},
		{"garage", "delete", "", "", ""},
		{"riak", "set", "", "", ""},
		{"riak", "counter", "", "", ""},
		{"riak", "register", "quorum=strict", "", ""},
		{"riak", "cart", "type=default", "", datatype.LostElement},
		{"riak", "register", "", dynamotest.WideContext, replica.LostWrite},
		{"riak", "register", "", dynamotest.ShortContext, causality.FalseSibling},
		{"riak", "register", "", dynamotest.Replaces, replica.LostWrite},
		{"garage", "register", "", "", ""},
		{"garage", "set", "", "", ""},
		{"garage", "counter", "", "", ""},
		{"garage", "register", "", dynamotest.Replaces, replica.LostWrite},
	} {
		if i == 3 && testing.Short() {
			return
		}
		t.Run(strings.Join([]string{c.store, c.workload, c.settings, c.mistake}, " "), func(t *testing.T) {
			res := runSuite(t, c.store, suite.Config{
				Workload: c.workload, Settings: c.settings, Nemesis: "partition=isolate",
				Seed: 5, Time: 30 * time.Second,
				Pace: harness.TimeLimits{Notice: 3 * time.Second, Settle: 30 * time.Second},
			}, c.mistake)
			t.Logf("%s: %v", res.Verdict, res.Reasons)
			for _, f := range res.Findings {
				t.Logf("%s %s: %s", f.Verdict, f.Checker, f.Summary)
			}
			if c.finds == "" && res.Verdict != harness.Valid ||
				c.finds != "" && !slices.Contains(anomalyKinds(res), c.finds) {
				t.Errorf("got %s, want %q found", res.Verdict, c.finds)
			}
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
