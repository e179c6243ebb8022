package reference

import (
	"reflect"
	"testing"

	"cartwheel/harness/finding/invariantkind"
	"cartwheel/store"
	"cartwheel/store/admin"
	"cartwheel/store/client"
	"cartwheel/store/ring"
)

func TestNodeFindingsBecomeViolations(t *testing.T) {
	for _, c := range []struct {
		name     string
		counters map[string]uint64
		check    *admin.TreeCheck
		want     map[string]int
	}{
		{name: "all is well", check: &admin.TreeCheck{Keys: 9}},
		{name: "not checked"},
		{
			name: "trees", check: &admin.TreeCheck{Leaves: 1, Orphans: 2, Trees: 3},
			want: map[string]int{invariantkind.TreeDrift: 6},
		},
		{name: "records", check: &admin.TreeCheck{Damaged: 4}, want: map[string]int{invariantkind.DamagedRecord: 4}},
		{
			name: "noticed before", counters: map[string]uint64{
				"tree_drift":      5,
				"storage_amnesia": 6, "hints_held": 7,
			},
			want: map[string]int{invariantkind.TreeDrift: 5, invariantkind.ForgottenEvents: 6},
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			got := map[string]int{}
			for _, f := range statusViolations(client.Status{Counters: c.counters}, client.TreeReport{Check: c.check}) {
				got[f.Kind] += f.Count
				if f.What == "" {
					t.Errorf("%s is not told in words", f.Kind)
				}
			}
			if len(got)+len(c.want) > 0 && !reflect.DeepEqual(got, c.want) {
				t.Errorf("got %v, want %v", got, c.want)
			}
		})
	}
}

func TestCountersAboveTheirLimitsAreViolations(t *testing.T) {
	st := client.Status{Counters: map[string]uint64{
		"hints_at_once": 4, "hints_at_once_limit": 4,
		"repair_same": 1,
	}}
	if got := metricLimitViolations(st, true); len(got) != 0 {
		t.Errorf("within its limits: %v; want no violations", got)
	}

	st.Hints = 5
	st.Counters["hints_at_once"], st.Counters["peer_calls_wasted"],
		st.Counters["admission_granted_beyond"] = 6, 3, 7
	st.Counters["repair_same"], st.Counters["hints_astray"] = 2, 2

	for _, c := range []struct {
		exact bool
		want  map[string]int
	}{
		{exact: true, want: map[string]int{
			invariantkind.HintFlood: 2, invariantkind.WastedCalls: 3,
			invariantkind.NotThrottled: 7, invariantkind.StuckHints: 5, invariantkind.HintsDroppedEarly: 2,
			invariantkind.EndlessRepair: 2,
		}},
		// On a real machine, overload can explain the other counters.
		{exact: false, want: map[string]int{
			invariantkind.HintFlood: 2, invariantkind.NotThrottled: 7,
			invariantkind.HintsDroppedEarly: 2, invariantkind.EndlessRepair: 2,
		}},
	} {
		got := map[string]int{}
		for _, f := range metricLimitViolations(st, c.exact) {
			got[f.Kind] = f.Count
		}
		if !reflect.DeepEqual(got, c.want) {
			t.Errorf("exact %t: got %v, want %v", c.exact, got, c.want)
		}
	}
}

func TestPausedNodeMayWasteCalls(t *testing.T) {
	st := client.Status{Counters: map[string]uint64{"peer_calls_wasted": 3, "detector_stalls": 1}}
	if got := metricLimitViolations(st, true); len(got) != 0 {
		t.Errorf("got %v, want no violations", got)
	}
}

func TestLayoutInvariants(t *testing.T) {
	members := []store.Member{{ID: "n1"}, {ID: "n2"}, {ID: "n3"}}
	known := func(capacity int) (m client.Members) {
		m.Live, m.Removed = make([]admin.LiveVersion, 1), []store.NodeID{"n4"}
		for i, s := range members {
			r := ring.Role{Member: s, Capacity: 1}
			if i == 0 {
				r.Capacity = capacity
			}
			m.Nodes = append(m.Nodes, admin.MemberState{Role: r})
		}
		return m
	}

	even := [][]store.NodeID{{"n1", "n2", "n3"}, {"n2", "n3", "n1"}, {"n3", "n1", "n2"}}
	uneven := [][]store.NodeID{{"n1", "n2", "n3"}, {"n1", "n3", "n2"}, {"n1", "n2", "n3"}}
	for _, c := range []struct {
		name       string
		partitions [][]store.NodeID
		capacity   int
		gone       []store.NodeID
		removed    store.NodeID // an additional removed node
		want       []string
	}{
		{name: "all is well", partitions: even, capacity: 1, gone: []store.NodeID{"n4"}},
		{name: "one owner of two", partitions: [][]store.NodeID{
			{"n1", "n1", "n2"},
			even[1],
			even[2],
		}, capacity: 1, want: []string{invariantkind.DuplicateOwner}},
		{name: "more than a share", partitions: uneven, capacity: 1, want: []string{invariantkind.UnevenShares}},
		{name: "of a larger node", partitions: uneven, capacity: 2},
		{
			name: "who left is not remembered", partitions: even, capacity: 1,
			gone: []store.NodeID{"n4", "n5"}, want: []string{invariantkind.ForgottenMember},
		},
		{
			name: "who was removed is a member", partitions: even, capacity: 1, removed: "n3",
			want: []string{invariantkind.ReturnedMember},
		},
		{name: "who was to leave stays", partitions: even, capacity: 1, gone: []store.NodeID{"n3"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			var got []string
			m := known(c.capacity)
			if c.removed != "" {
				m.Removed = append(m.Removed, c.removed)
			}
			for _, f := range layoutViolations(client.Layout{
				Members: members, Partitions: c.partitions,
				Replicas: 2,
			}, m, c.gone) {
				got = append(got, f.Kind)
			}
			if !reflect.DeepEqual(got, c.want) {
				t.Errorf("got %v, want %v", got, c.want)
			}
		})
	}
}
