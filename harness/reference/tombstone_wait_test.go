package reference

import (
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/store/client"
)

// statusByNode holds the status of each node.
type statusByNode map[harness.NodeID]client.Status

// statusAt returns a status with the given uptime, time since the last clean comparison with the
// peer, and number of tombstone searches.
func statusAt(uptime, clean time.Duration, looks uint64) client.Status {
	return client.Status{
		Uptime: uptime, Peers: []client.PeerStatus{{Node: "other", Up: true, Compared: true, CleanAge: clean}},
		Counters: map[string]uint64{"tombstones_looks": looks},
	}
}

// Searches count only after all hints and requests are done, and every pair of nodes has then
// compared equal.
func TestTombstoneSearchesCountOnlyAfterConvergence(t *testing.T) {
	const both, one = "tombstones are still looked for by n1, n2",
		"tombstones are still looked for by n2"
	with := func(st client.Status, change func(*client.Status)) client.Status {
		change(&st)
		return st
	}

	target := NewTarget().WithOptions(harness.StoreOptions{TombstoneInterval: time.Second})
	for _, c := range []struct {
		name string
		all  statusByNode
		want string
	}{
		{"a hint waits", statusByNode{"n1": statusAt(10, 1, 50), "n2": with(statusAt(10, 1, 50),
			func(st *client.Status) {
				st.Hints = 1
			})}, both},
		{"a request is under way", statusByNode{
			"n1": statusAt(20, 1, 60),
			"n2": with(statusAt(20, 1, 60), func(st *client.Status) {
				st.InFlight = 1
			}),
		}, both},
		{"a disk takes no writes", statusByNode{
			"n1": statusAt(30, 1, 70),
			"n2": with(statusAt(30, 1, 70), func(st *client.Status) {
				st.Fault = "full"
			}),
		}, both},
		{"a peer is down", statusByNode{"n1": statusAt(40, 1, 80), "n2": with(statusAt(40, 1, 80),
			func(st *client.Status) {
				st.Peers[0].Up = false
			})}, both},
		{"all is delivered, and was compared before", statusByNode{
			"n1": statusAt(50, 5, 90),
			"n2": statusAt(55, 6, 90),
		}, both},
		// n2's comparison began at the instant when the last delivery ended, which is too early.
		{"one has compared since", statusByNode{"n1": statusAt(60, 9, 91), "n2": statusAt(65, 10, 91)}, both},
		{"a node has compared nothing", statusByNode{
			"n1": statusAt(70, 9, 92),
			"n2": with(statusAt(75, 1, 92), func(st *client.Status) {
				st.Peers[0].Compared = false
			}),
		}, both},
		{"all have compared: looks count from here", statusByNode{
			"n1": statusAt(80, 9, 100),
			"n2": statusAt(85, 9, 200),
		}, both},
		{"one has looked often enough", statusByNode{
			"n1": statusAt(90, 9, 100+tombstoneScansNeeded),
			"n2": statusAt(95, 9, 200+tombstoneScansNeeded-1),
		}, one},
		{
			"both have",
			statusByNode{
				"n1": statusAt(99, 9, 100+tombstoneScansNeeded),
				"n2": statusAt(99, 9, 200+tombstoneScansNeeded),
			},
			"",
		},
		{"once is enough", statusByNode{"n1": statusAt(99, 9, 0), "n2": with(statusAt(99, 9, 0),
			func(st *client.Status) {
				st.Hints = 1
			})}, ""},
	} {
		if got := target.updateTombstoneWait(c.all); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}

	if !target.tombstoneWait.searchedEnough {
		t.Error("the audit does not know that all have looked")
	}
}

func TestNoTombstoneWaitIfCollectionIsOff(t *testing.T) {
	target := NewTarget().WithOptions(harness.StoreOptions{})
	if got := target.updateTombstoneWait(statusByNode{"n1": statusAt(10, 1, 0), "n2": statusAt(10, 1, 0)}); got != "" ||
		target.tombstoneWait.searchedEnough {
		t.Errorf("got %q, looked %t; want no reason and false", got, target.tombstoneWait.searchedEnough)
	}
}
