package clustertest

import (
	"context"
	"maps"
	"slices"

	"cartwheel/harness"
)

func testPartitions(t testStep, c harness.Cluster, p harness.Partitioner) {
	t.run("every link is open at first", func(t testStep) { expectBlocked(t, c, p, "at first", nil) })
	t.run("shapes", func(t testStep) { testPartitionShapes(t, c, p) })
	t.run("overlapping faults close what any of them closes", func(t testStep) { testOverlappingPartitions(t, c, p) })
	t.run("clients are cut off from nodes that hear each other", func(t testStep) {
		testClientPartitions(t, c, p)
	})
	t.run("a second cut for a fault adds links", func(t testStep) {
		nodes := c.Nodes()
		first, second := linksFromTo(nodes[:1], nodes[1:2]), linksFromTo(nodes[1:2], nodes[:1])
		mustPartition(t, p, "twice", first)
		mustPartition(t, p, "twice", second)
		expectBlocked(t, c, p, "after the second cut", append(first, second...))
		mustHeal(t, p, "twice")
		expectBlocked(t, c, p, "after the heal", nil)
	})

	t.run("probing some links reports only those", func(t testStep) {
		twoLinks := AllLinks(c.Nodes())[:2]
		got, err := p.Probe(t.Context(), twoLinks)
		if want := map[harness.Link]bool{twoLinks[0]: true, twoLinks[1]: true}; err != nil || !maps.Equal(got, want) {
			t.Errorf("got %v, %v; want %v", got, err, want)
		}
	})

	t.run("mending an unknown fault is no error", func(t testStep) { mustHeal(t, p, "unknown") })
	t.run("an unknown fault has no counts", func(t testStep) {
		if got, err := p.Dropped(t.Context(), "unknown"); err == nil {
			t.Errorf("got %v, want an error", got)
		}
	})

	t.run("links must be between nodes", func(t testStep) {
		nodes := c.Nodes()
		for _, l := range []harness.Link{
			{From: nodes[0], To: "nobody"},
			{From: "nobody", To: nodes[0]},
			{From: nodes[0], To: nodes[0]},
			{
				From: harness.Clients,
				To:   harness.Clients,
			},
			{From: "nobody", To: harness.Clients},
		} {
			if err := p.Cut(t.Context(), "wrong", []harness.Link{l}); err == nil {
				t.Errorf("cut %v: got no error, want one", l)
			}
		}
		expectBlocked(t, c, p, "after wrong cuts", nil)
	})

	t.run("nothing happens when the context has ended", func(t testStep) {
		ended, cancel := context.WithCancel(t.Context())
		cancel()
		if err := p.Cut(ended, "ended", AllLinks(c.Nodes())); err == nil {
			t.Errorf("got no error, want one")
		}
		mustHeal(t, p, "ended")
		expectBlocked(t, c, p, "after the heal", nil)
	})
}

// testPartitionShapes tries every shape of partition that a nemesis uses. Each must block exactly
// its links, drop the nodes' packets on them, and heal.
func testPartitionShapes(t testStep, c harness.Cluster, p harness.Partitioner) {
	n := c.Nodes()
	last := len(n) - 1
	var ring []harness.Link // leaves each node connected only to its two neighbors
	for _, l := range AllLinks(n) {
		distance := (slices.Index(n, l.From) - slices.Index(n, l.To) + len(n)) % len(n)
		if distance != 1 && distance != last {
			ring = append(ring, l)
		}
	}

	for _, shape := range []struct {
		name  string
		links []harness.Link
	}{
		{"halves", linksBothWays(n[:len(n)/2], n[len(n)/2:])},
		{"one alone", linksBothWays(n[:1], n[1:])},
		{"one link one way", linksFromTo(n[:1], n[1:2])},
		{"deaf: one hears nobody", linksFromTo(n[1:], n[:1])},
		{"mute: nobody hears one", linksFromTo(n[:1], n[1:])},
		{"bridge: two halves and one that sees both", linksBothWays(n[:last/2], n[last/2:last])},
		{"ring", ring},
		{"all alone", AllLinks(n)},
	} {
		t.run(shape.name, func(t testStep) {
			mustPartition(t, p, "f1", shape.links)
			expectBlocked(t, c, p, "during the cut", shape.links)
			// Nodes may stop sending to an unresponsive peer, so some blocked links may have no
			// drops. Open links must have none.
			await(t, "a packet of the nodes is dropped", func() bool {
				return sumCounts(dropCounts(t, p, "f1", shape.links)) > 0
			})
			mustHeal(t, p, "f1")
			expectBlocked(t, c, p, "after the heal", nil)
		})
	}
}

// testClientPartitions blocks links between clients and nodes: in both directions, in one, and with
// two overlapping faults.
func testClientPartitions(t testStep, c harness.Cluster, p harness.Partitioner) {
	n, clients := c.Nodes(), []harness.NodeID{harness.Clients}
	all := append(AllLinks(n), linksBothWays(clients, n)...)
	expectBlockedAmong(t, all, p, "at first", nil)
	answers, requests := linksFromTo(n[1:2], clients), linksFromTo(clients, n[2:3])
	mustPartition(t, p, "f1", append(linksBothWays(clients, n[:1]), answers...))
	mustPartition(t, p, "f2", append(slices.Clone(answers), requests...))
	expectBlockedAmong(t, all, p, "under both", slices.Concat(linksBothWays(clients, n[:1]), answers, requests))
	dropCounts(t, p, "f1", append(linksBothWays(clients, n[:1]), answers...))
	mustHeal(t, p, "f1")
	expectBlockedAmong(t, all, p, "under the second alone", append(slices.Clone(answers), requests...))
	mustHeal(t, p, "f2")
	expectBlockedAmong(t, all, p, "after both", nil)
}

func testOverlappingPartitions(t testStep, c harness.Cluster, p harness.Partitioner) {
	n := c.Nodes()
	ab, ba, ca := harness.Link{From: n[0], To: n[1]}, harness.Link{From: n[1], To: n[0]},
		harness.Link{From: n[2], To: n[0]}
	mustPartition(t, p, "f1", []harness.Link{ab, ba})
	mustPartition(t, p, "f2", []harness.Link{ab, ca})
	expectBlocked(t, c, p, "under both", []harness.Link{ab, ba, ca})

	// Each fault must count its own drops, even on a link that the other fault blocks too.
	await(t, "both faults discard packets", func() bool {
		return sumCounts(dropCounts(t, p, "f1", []harness.Link{ab, ba})) > 0 &&
			sumCounts(dropCounts(t, p, "f2", []harness.Link{ab, ca})) > 0
	})

	before := dropCounts(t, p, "f2", []harness.Link{ab, ca})
	mustHeal(t, p, "f1")
	expectBlocked(t, c, p, "under the second alone", []harness.Link{ab, ca})
	after := dropCounts(t, p, "f2", []harness.Link{ab, ca})
	for l, count := range before {
		if after[l] < count {
			t.Errorf("%s->%s: the count fell from %d to %d when another fault was healed",
				l.From, l.To, count, after[l])
		}
	}

	if _, err := p.Dropped(t.Context(), "f1"); err == nil {
		t.Errorf("a healed fault still has counts")
	}
	mustHeal(t, p, "f2")
	expectBlocked(t, c, p, "after both", nil)
}

func mustPartition(t testStep, p harness.Partitioner, fault string, links []harness.Link) {
	t.Helper()
	if err := p.Cut(t.Context(), fault, links); err != nil {
		t.Fatalf("%v", err)
	}
}

func mustHeal(t testStep, p harness.Partitioner, fault string) {
	t.Helper()
	if err := p.Mend(t.Context(), fault); err != nil {
		t.Fatalf("%v", err)
	}
}

// dropCounts returns a fault's drop counts, and checks that they cover exactly its links.
func dropCounts(t testStep, p harness.Partitioner, fault string, links []harness.Link) map[harness.Link]uint64 {
	t.Helper()
	got, err := p.Dropped(t.Context(), fault)
	if err != nil {
		t.Fatalf("%v", err)
	}

	want := map[harness.Link]bool{}
	for _, l := range links {
		want[l] = true
		if _, ok := got[l]; !ok {
			t.Errorf("no count for %s->%s, which %s cuts", l.From, l.To, fault)
		}
	}

	for l := range got {
		if !want[l] {
			t.Errorf("a count for %s->%s, which %s does not cut", l.From, l.To, fault)
		}
	}
	return got
}

func sumCounts(counts map[harness.Link]uint64) (sum uint64) {
	for _, n := range counts {
		sum += n
	}
	return sum
}
