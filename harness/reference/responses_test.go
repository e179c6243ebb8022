package reference

import (
	"testing"

	"cartwheel/store"
)

func TestFindWriteViolationChecksTheOptions(t *testing.T) {
	type options = store.WriteOptions
	for _, c := range []struct {
		asked options
		spoil func(*store.Meta)
		want  string
	}{
		{options{W: 2, PW: 1, DW: 2, NodeConfirms: 2}, nil, ""},
		{options{W: 3}, nil, "it used a different N or quorum"},
		{options{N: 2}, nil, "it used a different N or quorum"},
		{options{PW: 2}, nil, "too few owners have answered"},
		{options{Mode: store.Strict}, nil, "too few owners have answered"},
		{options{NodeConfirms: 3}, nil, "too few nodes have answered"},
		{options{}, func(m *store.Meta) { m.Replies[2].Node = "n1" }, "too few nodes have answered"},
		{options{DW: 2}, func(m *store.Meta) { m.Durable = 1 }, "too few disks have it"},
		{options{Durability: store.DurabilityOne}, func(m *store.Meta) { m.Durable = 1 }, ""},
		{options{}, func(m *store.Meta) { m.Degraded = false }, "it is wrong about being degraded"},
		{options{}, func(m *store.Meta) { m.Hinted = 0 }, "hints are counted wrong"},
	} {
		r := store.WriteResult{
			Siblings: []store.Sibling{{}}, Context: store.Context("c"), WriteID: store.WriteID{1},
			Meta: store.Meta{
				N: 3, Need: 2, Owners: 1, StandIns: 1, Hinted: 1, Durable: 2, Degraded: true,
				Siblings: 1, VectorEntries: 1,
				Replies: []store.Reply{
					{Node: "n1"}, {Node: "n2", State: store.ReplicaTimeout}, {Node: "n4", For: "n2"},
				},
			},
		}
		if c.spoil != nil {
			c.spoil(&r.Meta)
		}
		if got := findWriteViolation(c.asked, nil, r); got != c.want {
			t.Errorf("%+v, %+v: %q, want %q", c.asked, r.Meta, got, c.want)
		}
	}
}
