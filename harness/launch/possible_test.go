package launch_test

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/cluster/fake"
	"cartwheel/harness/engine"
	"cartwheel/harness/suite"
	"cartwheel/nemesis"
)

func TestFaultsThatCannotWorkAreRefusedBeforeTheRun(t *testing.T) {
	file := func(f harness.Fault) string {
		f.ID, f.Start, f.Stop = "f1", time.Second, 5*time.Second
		return scheduleFile(t, []harness.Fault{f})
	}

	leader := file(harness.Fault{Kind: "pause", Role: &harness.Role{Name: harness.Coordinator}})
	for _, c := range []struct {
		k    suite.Config
		want string // empty: accepted
	}{
		{suite.Config{Target: "tarantool", Nemesis: "kill=coordinator"}, "cannot find out which node"},
		{suite.Config{Target: "tarantool", Nemesis: "kill,pause=one+replicas"}, "pause=replicas: the clients"},
		{suite.Config{Target: "tarantool", Schedule: leader}, "pause=coordinator: the clients"},
		{suite.Config{Target: "etcd", Nemesis: "partition=hint-holder"}, "only coordinator"},
		{suite.Config{Target: "etcd", Nemesis: "partition=coordinator", Nodes: 1}, "nothing to cut"},
		{suite.Config{Nemesis: "partition=preference-list", Nodes: 3}, "nothing to cut"},
		{suite.Config{Target: "etcd", Nemesis: "kill=coordinator", Quiescent: "true"}, ""},
		{suite.Config{Target: "etcd", Schedule: leader}, ""},
		{suite.Config{Target: "riak:3.2.3", Nemesis: "kill=coordinator,pause=replicas"}, ""},
		{suite.Config{Nemesis: "partition=preference-list,kill=hint-holder"}, ""},
	} {
		if err := check(c.k); c.want == "" && err != nil || c.want != "" && !isUsageError(err, c.want) {
			t.Errorf("%s: got %v, want %q", jobOf(c.k).CommandLine(), err, c.want)
		}
	}

	for want, f := range map[string]harness.Fault{
		"lacks pods of Kubernetes": {Kind: "kill", Name: "drain", Nodes: []harness.NodeID{"n1"}},
		"lacks " + harness.ShapeCorrupt: {
			Kind: "packet", Shape: &harness.Shape{Corrupt: 0.5},
			Links: []harness.Link{{From: "n1", To: "n2"}},
		},
	} {
		m := newWriteLosingStore()
		k := suite.Config{Nemesis: "none", Schedule: file(f)}
		if _, err := run(t.Context(), k, m); !isUsageError(err, want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

// Followers may never talk to each other, so the flaky links must include one from whichever node
// is the leader.
func TestFlakyLinksOfAThirdPartyStoreReachEveryNode(t *testing.T) {
	n, nodes := &nemesis.Packet{Names: []string{"flaky"}}, fake.New(5).Nodes()
	n.SetTarget(newWriteLosingStore().Store.Connect(engine.Session{}))
	plan := n.Plan(rand.New(rand.NewPCG(1, 2)), nodes, time.Minute)
	for _, f := range plan {
		for _, leader := range nodes {
			if len(f.Links) != 8 ||
				!slices.ContainsFunc(f.Links, func(l harness.Link) bool { return l.From == leader }) {
				t.Errorf("%s is the leader: %v; want 8 links, some from the leader", leader, f.Links)
			}
		}
	}

	if len(plan) == 0 {
		t.Error("no faults")
	}
}
