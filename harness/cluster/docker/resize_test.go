package docker

import (
	"fmt"
	"testing"

	"cartwheel/harness"
)

func TestPartitionFollowsANodeThatComesAndGoes(t *testing.T) {
	needEngine(t)
	o := chatterOptions(t, runName(t))
	o.Nodes = 1
	o.Join = func(n harness.NodeID, address string, seeds []string) []string {
		return o.Command(n, map[harness.NodeID]string{n: address, "n1": seeds[0]})
	}
	c, ctx := startCluster(t, o), t.Context()
	cut, open := harness.Link{From: "n2", To: "n1"}, harness.Link{From: "n1", To: "n2"}
	probe := func(present bool) {
		t.Helper()
		got, err := c.Probe(ctx, []harness.Link{cut, open})
		if _, told := got[cut]; err != nil || told != present || got[cut] || got[open] != present {
			t.Fatalf("present: %t: got %v, %v; want only %v open if present, and otherwise nothing about %v",
				present, got, err, open, cut)
		}
	}

	dropped := func() (bool, string) {
		got, err := c.Dropped(ctx, "f1")
		return got[cut] > 0, fmt.Sprint(got, err)
	}

	c.links.Expect("n2")
	mustSucceed(t, c.Cut(ctx, "f1", []harness.Link{cut}))
	probe(false)
	mustSucceed(t, c.Add(ctx, "n2"))
	probe(true)
	eventually(t, "packets are dropped", dropped)
	mustSucceed(t, c.Remove(ctx, "n2"))
	probe(false)
	if kept, got := dropped(); !kept {
		t.Errorf("the count was lost: %s", got)
	}
	mustSucceed(t, c.Mend(ctx, "f1"))
}
