package availability

import (
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/history/calls"
	"cartwheel/harness/history/timeline"
)

// During a partition, a session's read must succeed if the session's previous response came from
// the same side, after the partition began.
func TestSessionReadMustSucceedOnItsSideOfPartition(t *testing.T) {
	const s = time.Second
	all := []harness.NodeID{"n1", "n2", "n3", "n4", "n5"}
	halves := harness.Fault{ID: "f1", Kind: "partition", Nodes: []harness.NodeID{"n1", "n2"}}
	one := harness.Link{From: "n2", To: "n3"}
	leaky := harness.Fault{ID: "f1", Kind: "partition", Nodes: []harness.NodeID{"n1"}}
	for _, l := range []harness.NodeID{"n4", "n5"} {
		leaky.Links = append(leaky.Links, harness.Link{From: "n1", To: l})
	}

	leaky.Links = append(leaky.Links, one)
	for _, c := range []struct {
		name  string
		fault harness.Fault
		node  harness.NodeID // the source of the previous response
		at    time.Duration  // when the previous request was invoked
		want  bool
	}{
		{name: "from this side", fault: halves, node: "n2", at: 12 * s, want: true},
		{name: "from this node", fault: halves, node: "n1", at: 11 * s, want: true},
		{name: "from the other side", fault: halves, node: "n3", at: 12 * s},
		{name: "from before the partition", fault: halves, node: "n2", at: 9 * s},
		{name: "from a side that is not isolated", fault: leaky, node: "n1", at: 12 * s},
	} {
		t.Run(c.name, func(t *testing.T) {
			d := &availabilityModel{
				owners: map[string][]harness.NodeID{}, issuedContexts: map[keyContext]issuedContext{},
				timeline: &timeline.Timeline{
					Nodes: all, Reaches: map[string]*timeline.Reach{},
					Windows: []timeline.Window{{
						Fault: c.fault, Begun: 10 * s, From: 10 * s,
						LastConfirmedActive: 20 * s, To: 20 * s,
					}},
				},
			}

			d.recordIssuedContext(calls.Call{
				Inv:  &harness.Op{F: harness.Put, Key: "k", Node: c.node, Time: c.at},
				Done: &harness.Op{Kind: harness.OK, Token: []byte("seen"), Time: c.at + s/10},
			})

			r := calls.Call{Inv: &harness.Op{
				F: harness.Get, Key: "k", Node: "n1",
				Context: []byte("seen"), Time: 13 * s,
			}, Done: &harness.Op{
				Kind: harness.Fail,
				Time: 15 * s,
			}}
			if got := d.isStoreAccountable(r, d.timeline.During(r.Inv.Time, r.Done.Time)); got != c.want {
				t.Errorf("got %t, want %t", got, c.want)
			}
		})
	}
}

// A forwarded write is a violation only long after the last fault or membership change.
func TestRoutingClientMustLearnLayout(t *testing.T) {
	const s = time.Second
	for _, c := range []struct {
		name      string
		at        time.Duration
		forwarded bool
		routed    bool
		want      bool
	}{
		{name: "long after the change", at: 33 * s, forwarded: true, routed: true, want: true},
		{name: "to the right node", at: 33 * s, routed: true},
		{name: "soon after the change", at: 31 * s, forwarded: true, routed: true},
		{name: "while members change", at: 15 * s, forwarded: true, routed: true},
		{name: "at the start", at: 5 * s, forwarded: true, routed: true},
		{name: "of a client that knows no layout", at: 33 * s, forwarded: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			d := &availabilityModel{
				plan: harness.Plan{Store: harness.StoreOptions{Routed: c.routed}},
				timeline: &timeline.Timeline{Windows: []timeline.Window{{
					Fault: harness.Fault{Kind: "membership"},
					Begun: 10 * s, From: 10 * s, LastConfirmedActive: 18 * s, To: 20 * s,
				}}},
			}
			r := calls.Call{
				Inv:  &harness.Op{F: harness.Put, Time: c.at},
				Done: &harness.Op{Kind: harness.OK, Time: c.at + s/10, Meta: &harness.Meta{Forwarded: c.forwarded}},
			}
			if got := d.isMisrouted(r); got != c.want {
				t.Errorf("got %t, want %t", got, c.want)
			}
		})
	}
}

// Only a read without a value may wait for owners, and only until they are known to be down.
func TestReadWithoutValueMayAwaitOwners(t *testing.T) {
	const s = time.Second
	m := &availabilityModel{timeline: &timeline.Timeline{Windows: []timeline.Window{{
		Fault: harness.Fault{Kind: "partition"}, Begun: 10 * s, From: 10 * s, LastConfirmedActive: 20 * s, To: 20 * s,
	}}}}

	for name, c := range map[string]struct {
		op       harness.Op
		siblings []harness.Sibling
		want     bool
	}{
		"nothing":           {harness.Op{F: harness.Get, Time: 11 * s}, nil, true},
		"a tombstone":       {harness.Op{F: harness.Get, Time: 11 * s}, []harness.Sibling{{Tombstone: true}}, true},
		"a value":           {harness.Op{F: harness.Get, Time: 11 * s}, []harness.Sibling{{Value: "v"}}, false},
		"nothing, and late": {harness.Op{F: harness.Get, Time: 15 * s}, nil, false},
		"a put":             {harness.Op{F: harness.Put, Time: 11 * s}, nil, false},
	} {
		r := calls.Call{Inv: &c.op, Done: &harness.Op{Kind: harness.OK, Time: c.op.Time + s, Siblings: c.siblings}}
		if got := m.mayAwaitOwners(r); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}
