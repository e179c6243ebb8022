package invariant

import (
	"strings"
	"testing"

	"cartwheel/store"
	"cartwheel/store/ring"
)

func TestUnfairLayouts(t *testing.T) {
	for _, c := range []struct{ zones, owners, says string }{
		{"xxyy", "ac db ca bd", ""},
		{"xxyy", "ac db ab cd", "partition 2 is in 1 of 2 zones"},
		{"xxxx", "ab ca da bc", "a owns 3 partitions and d 1"},
		{"xxxx", "ab ac db cd", "a is the first owner of 2 partitions and b of 0"},
	} {
		l := layout(t, c.zones, c.owners)
		if got := describeUnfairLayout(l); !strings.HasPrefix(got, c.says) || (got == "") != (c.says == "") {
			t.Errorf("%s: got %q, want %q", c.owners, got, c.says)
		}
	}
}

func TestUnevenZoneShares(t *testing.T) {
	like := layout(t, "xxxx", strings.Repeat("ab ", 8))
	for _, c := range []struct {
		zones            string
		capacities, owns []int
		says             string
	}{
		{"wxyz", []int{1, 1, 1, 1}, []int{4, 4, 4, 4}, ""},
		{"wxyz", []int{1, 1, 1, 2}, []int{4, 4, 4, 4}, `zone "w" owns 4 partitions and "z" 4`},
		{"wxyz", []int{1, 1, 1, 9}, []int{3, 3, 2, 8}, ""}, // z already has every partition
		{"xxyy", []int{1, 1, 9, 9}, []int{4, 4, 4, 4}, ""}, // each partition needs both zones
	} {
		var shares []ring.Share
		for i, r := range like.Roles() {
			r.Zone, r.Capacity = c.zones[i:i+1], 2*c.capacities[i]
			shares = append(shares, ring.Share{Role: r, After: c.owns[i]})
		}
		got := describeUnevenShares(shares, like)
		if !strings.HasPrefix(got, c.says) || (got == "") != (c.says == "") {
			t.Errorf("%+v: got %q, want %q", c, got, c.says)
		}
	}
}

func TestWastefulMoves(t *testing.T) {
	from := layout(t, "xxxx", "ab ac")
	if got := describeWastefulMoves(from, layout(t, "xxxx", "ab ad")); got != "" {
		t.Errorf("got %q, want no wasteful move", got)
	}
	const want = "b could keep partition 0 if d took 1"
	if got := describeWastefulMoves(from, layout(t, "xxxx", "ad ab")); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

// layout returns a layout of nodes a to d. zones has one letter per node, and pairs lists the two
// owners of each partition.
func layout(t *testing.T, zones, pairs string) *ring.Layout {
	t.Helper()
	var roles []ring.Role
	for i, zone := range zones {
		name := "abcd"[i : i+1]
		m := store.Member{ID: store.NodeID(name), Address: name + ":1"}
		roles = append(roles, ring.Role{Member: m, Zone: string(zone), Capacity: 1})
	}

	var owners [][]store.NodeID
	for two := range strings.FieldsSeq(pairs) {
		owners = append(owners, []store.NodeID{store.NodeID(two[:1]), store.NodeID(two[1:])})
	}

	l, err := ring.Restore(roles, owners)
	if err != nil {
		t.Fatal(err)
	}
	return l
}
