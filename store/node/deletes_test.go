package node_test

import (
	"context"
	"slices"
	"testing"
	"time"

	"cartwheel/store"
)

// A value that was deleted while one of its owners was down does not come back with that owner,
// whichever other nodes are down then, and whether or not the key was written again. The tombstone
// prevents it: without one, the returning owner's copy would look like a new write.
func TestDeletedValueDoesNotComeBackWithAnAbsentOwner(t *testing.T) {
	for _, c := range []struct {
		name            string
		power, recreate bool
		crash           bool // the other owners lose power after the delete
	}{
		{name: "cut off"},
		{name: "without power", power: true},
		{name: "cut off, written anew", recreate: true},
		{name: "without power, written anew, all lose power", power: true, recreate: true, crash: true},
		{name: "cut off, all lose power", crash: true},
	} {
		t.Run(c.name, func(t *testing.T) {
			withCluster(t, func(t *testing.T, w *cluster) {
				ctx := context.Background()
				key, list := w.keyLedBy("n1")
				at, absent, fallbacks := list[0], list[1], list[3:]
				if _, err := w.client(at).Put(ctx, key, []byte("old"), nil, store.WriteOptions{
					W:    3,
					Mode: store.Strict,
				}); err != nil {
					t.Fatal(err)
				}

				if c.power {
					w.crash(absent)
				} else {
					w.net.partition([]store.NodeID{absent},
						slices.DeleteFunc(slices.Clone(list), func(n store.NodeID) bool { return n == absent }))
				}

				time.Sleep(5 * time.Second) // the others notice
				read, err := w.client(at).Get(ctx, key, store.ReadOptions{})
				if err != nil || !slices.Equal(values(read.Siblings), []string{"old"}) {
					t.Fatalf("read %q, %v; want old", values(read.Siblings), err)
				}
				if _, err := w.client(at).Delete(ctx, key, read.Context, store.WriteOptions{}); err != nil {
					t.Fatal(err)
				}

				want := []string{"†"}
				if c.recreate {
					if read, err = w.client(at).Get(ctx, key, store.ReadOptions{}); err != nil {
						t.Fatal(err)
					}
					if _, err := w.client(at).Put(ctx, key, []byte("new"), read.Context,
						store.WriteOptions{}); err != nil {
						t.Fatal(err)
					}
					want = []string{"new"}
				}
				time.Sleep(2 * time.Second)

				// The nodes with the hints are down when the owner returns, so anti-entropy sees
				// its old copy first.
				for _, n := range fallbacks {
					w.stop(n)
				}
				if c.crash {
					for _, n := range []store.NodeID{at, list[2]} {
						w.crash(n)
						w.start(n)
					}
				}

				w.net.partition()
				if c.power {
					w.start(absent)
				}

				time.Sleep(20 * time.Second)
				for _, n := range fallbacks {
					w.start(n)
				}

				w.waitUntilSettled()
				if got := values(w.agreedState(key).Siblings); !slices.Equal(got, want) {
					t.Errorf("replicas hold %q, want %q", got, want)
				}
				w.checkTrees()
			})
		})
	}
}
