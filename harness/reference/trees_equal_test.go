package reference

import (
	"testing"
	"time"

	"cartwheel/store"
	"cartwheel/store/admin"
	"cartwheel/store/client"
	"cartwheel/store/merkle"
)

func TestOwnersAgreeOnlyIfEachReportsTheSameRoot(t *testing.T) {
	layout := client.Layout{Replicas: 2, Partitions: [][]store.NodeID{{"a", "b", "c"}}}
	report := func(n store.NodeID, roots ...merkle.Sum) client.TreeReport {
		r := client.TreeReport{Node: n}
		for _, root := range roots {
			r.Trees = append(r.Trees, admin.TreeStat{Root: root, Keys: 1})
		}
		return r
	}

	x, y := merkle.Sum{1}, merkle.Sum{2}
	for name, c := range map[string]struct {
		reports []client.TreeReport
		want    bool
	}{
		"equal":              {[]client.TreeReport{report("a", x), report("b", x), report("c", y)}, true},
		"both empty":         {[]client.TreeReport{report("a"), report("b")}, true},
		"different":          {[]client.TreeReport{report("a", x), report("b", y), report("c", x)}, false},
		"one empty":          {[]client.TreeReport{report("a"), report("b", x)}, false},
		"an owner is absent": {[]client.TreeReport{report("a"), report("c")}, false},
	} {
		if got := ownerMerkleRootsAgree(layout, c.reports); got != c.want {
			t.Errorf("%s: got %t, want %t", name, got, c.want)
		}
	}
}

func TestNodeWithOtherWorkIsNotOnlyComparing(t *testing.T) {
	for name, change := range map[string]func(*client.Status){
		"":                     func(*client.Status) {},
		"hints":                func(st *client.Status) { st.Hints = 1 },
		"damage":               func(st *client.Status) { st.Damage = "a table" },
		"membership change":    func(st *client.Status) { st.Live = 2 },
		"peer down":            func(st *client.Status) { st.Peers[1].Up = false },
		"no recent comparison": func(st *client.Status) { st.WriteAge = time.Millisecond },
	} {
		st := client.Status{Live: 1, WriteAge: time.Minute, Peers: []client.PeerStatus{
			{Up: true, Compared: true, CleanAge: time.Second}, {Up: true},
		}}
		if change(&st); isOnlyComparingTrees(st) != (name == "") {
			t.Errorf("%q: got %t, want %t", name, name != "", name == "")
		}
	}
}
