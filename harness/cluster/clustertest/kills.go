package clustertest

import (
	"context"

	"cartwheel/harness"
)

// nodeStateTester applies operations to nodes, and checks one boolean state of each.
type nodeStateTester struct {
	testStep
	c          harness.Cluster
	stateName  string // "alive", "paused"
	isInState  func(context.Context, harness.NodeID) (bool, error)
	notInState map[harness.NodeID]bool // the nodes that are not in the state
}

// check verifies that exactly the nodes outside n.notInState are in the state.
func (n nodeStateTester) check(when string) {
	n.Helper()
	for _, id := range n.c.Nodes() {
		got, err := n.isInState(n.Context(), id)
		if err != nil || got == n.notInState[id] {
			n.Errorf("%s: %s is %s: got %v, %v; want %v", when, id, n.stateName, got, err, !n.notInState[id])
		}
	}
}

func (n nodeStateTester) applyTo(what string, f func(context.Context, harness.NodeID) error, ids ...harness.NodeID) {
	n.Helper()
	for _, id := range ids {
		if err := f(n.Context(), id); err != nil {
			n.Fatalf("%s %s: %v", what, id, err)
		}
	}
}

func testKills(t testStep, c harness.Cluster, k harness.Killer) {
	all := c.Nodes()
	n := nodeStateTester{
		testStep: t, c: c, stateName: "alive", isInState: k.Alive, notInState: map[harness.NodeID]bool{},
	}
	n.check("at first")
	n.applyTo("restart", k.Restart, all[0])
	n.check("after restarting a running node")

	for _, end := range []struct {
		name string
		do   func(context.Context, harness.NodeID) error
	}{{"kill", k.Kill}, {"terminate", k.Terminate}} {
		addresses := concatNodeAddresses(c)
		for range 2 {
			n.applyTo(end.name, end.do, all[0])
			n.notInState[all[0]] = true
			n.check("after a " + end.name)
		}
		n.applyTo("kill", k.Kill, all[0])
		n.applyTo("terminate", k.Terminate, all[0])
		n.check("after another end of the same")
		for range 2 {
			n.applyTo("restart", k.Restart, all[0])
			delete(n.notInState, all[0])
			n.check("after a restart")
		}
		if now := concatNodeAddresses(c); now != addresses {
			t.Errorf("%s and restart: addresses were %s and are %s", end.name, addresses, now)
		}
	}

	n.applyTo("kill", k.Kill, all...)
	for _, id := range all {
		n.notInState[id] = true
	}

	n.check("after all were killed")
	n.applyTo("restart", k.Restart, all...)
	clear(n.notInState)
	n.check("after all were started again")

	if err := k.Kill(t.Context(), "nobody"); err == nil {
		t.Errorf("an unknown node was killed without an error")
	}
	if p, ok := c.(harness.Pauser); ok {
		t.run("and pauses", func(t testStep) { testKillsOfPaused(t, c, k, p) })
	}
	if p, ok := c.(harness.Partitioner); ok {
		t.run("and cuts", func(t testStep) { testKillsDuringPartition(t, c, k, p) })
	}
}

// testKillsOfPaused checks that a paused process can be killed, and that the kill ends the pause.
func testKillsOfPaused(t testStep, c harness.Cluster, k harness.Killer, p harness.Pauser) {
	id := c.Nodes()[1]
	n := nodeStateTester{
		testStep: t, c: c, stateName: "alive", isInState: k.Alive, notInState: map[harness.NodeID]bool{},
	}
	expectPaused := func(when string, want bool) {
		t.Helper()
		if got, err := p.Paused(t.Context(), id); err != nil || got != want {
			t.Errorf("%s: %s is paused: got %v, %v; want %v", when, id, got, err, want)
		}
	}

	n.applyTo("pause", p.Pause, id)
	n.check("while one is paused")
	if err := k.Terminate(t.Context(), id); err == nil {
		t.Errorf("terminating a paused node gave no error")
	}

	expectPaused("after it was asked to end", true)
	n.applyTo("kill", k.Kill, id)
	n.notInState[id] = true
	n.check("after the kill of a paused node")
	expectPaused("after its kill", false)
	if err := p.Pause(t.Context(), id); err == nil {
		t.Errorf("a dead node was paused without an error")
	}

	n.applyTo("resume", p.Resume, id)
	n.check("after the resumption of a dead node")
	n.applyTo("restart", k.Restart, id)
	delete(n.notInState, id)
	n.check("after the restart of a node that was paused")
	expectPaused("after its restart", false)
}

// testKillsDuringPartition checks that a partition persists when its nodes are killed and
// restarted.
func testKillsDuringPartition(t testStep, c harness.Cluster, k harness.Killer, p harness.Partitioner) {
	ids := c.Nodes()
	links := linksFromTo(ids[:1], ids[1:])
	n := nodeStateTester{
		testStep: t, c: c, stateName: "alive", isInState: k.Alive, notInState: map[harness.NodeID]bool{},
	}
	mustPartition(t, p, "outlives", links)
	n.applyTo("kill", k.Kill, ids[0])
	n.notInState[ids[0]] = true
	n.check("after a kill")
	expectBlockedIgnoringNode(t, ids[0], AllLinks(ids), p, "while the sender is dead", links)
	before := sumCounts(dropCounts(t, p, "outlives", links))
	n.applyTo("restart", k.Restart, ids[0])
	expectBlocked(t, c, p, "after the sender's restart", links)
	await(t, "a packet of the new process is discarded", func() bool {
		return sumCounts(dropCounts(t, p, "outlives", links)) > before
	})
	mustHeal(t, p, "outlives")
	expectBlocked(t, c, p, "after the heal", nil)
}

func concatNodeAddresses(c harness.Cluster) (all string) {
	for _, id := range c.Nodes() {
		all += c.Address(id) + " "
	}
	return all
}
