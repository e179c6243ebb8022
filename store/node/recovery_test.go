package node_test

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"cartwheel/store"
	"cartwheel/store/node"
	"cartwheel/store/storage"
)

// Each case is a list of steps. "put" writes the old key to all nodes that run, "new" writes
// another key, "lose" stops nodes and damages their manifests, and "wait" lets recoveries end.
func TestOnlyCopiesSurviveLossOfDatabases(t *testing.T) {
	for _, c := range []struct {
		name  string
		nodes []store.NodeID
		steps string
		kept  string // the nodes that keep data.damaged
	}{
		{"one of three", three, "put, lose n1, start n1", ""},
		{"two of three", three, "put, lose n1 n2, start n1 n2, new", ""},
		{"all at once", three, "put, lose n1 n2 n3, start n1 n2 n3, new", "n1 n2 n3"},
		{"the only owner", five[:1], "put, lose n1, start n1, new", "n1"},
		{"the two that have the write", three, "stop n3, put, lose n1 n2, start n1 n2 n3, new", "n1 n2"},
		{"the one that has the write", three, "stop n2 n3, put, lose n1, start n1 n2 n3", "n1"},
		{
			"all in turn, with time to recover", three,
			"put, lose n1, start n1, wait, lose n2, start n2, wait, lose n3, start n3", "",
		},
		{
			"all in turn, from sources that still recover", three,
			"put, lose n3, lose n1, start n1, new, lose n2, start n2, new, start n3", "n1 n2 n3",
		},
		{
			"all at once, with restarts", three,
			"put, lose n1 n2 n3, start n1 n2, new, wait, stop n1, start n1 n3, wait, stop n2, start n2",
			"n1 n2 n3",
		},
	} {
		t.Run(c.name, func(t *testing.T) {
			configure := func(config *node.Config) { config.N, config.W = len(c.nodes), 1 }
			withClusterOfNodes(t, c.nodes, configure, func(t *testing.T, cl *cluster) {
				for step := range strings.SplitSeq(c.steps, ", ") {
					cl.recoveryStep(strings.Fields(step))
				}

				cl.waitUntilSettled()
				var kept []string
				for _, id := range c.nodes {
					st, err := cl.admin(id).Status(t.Context())
					if err != nil {
						t.Fatal(err)
					}
					if slices.Contains(st.DamagedDirs, "data.damaged") {
						kept = append(kept, string(id))
					}
				}

				if got := strings.Join(kept, " "); got != c.kept {
					t.Fatalf("data.damaged is kept on %q, want %q", got, c.kept)
				}
				if len(kept) > 0 {
					if _, _, err := cl.admin("n1").Salvage(t.Context(), "data.damaged"); err != nil {
						t.Fatal(err)
					}
					cl.waitUntilSettled()
				}
				if got := values(cl.agreedState("old").Siblings); !slices.Equal(got, []string{"put"}) {
					t.Errorf("the owners have %q, want put", got)
				}
			})
		})
	}
}

func (c *cluster) recoveryStep(words []string) {
	c.t.Helper()
	switch words[0] {
	case "put", "new":
		key, running := map[string]store.Key{"put": "old", "new": "new"}[words[0]], c.runningNodes()
		o := store.WriteOptions{Mode: store.Strict}
		if words[0] == "put" {
			o.W = len(running)
		}
		if _, err := c.client(running[0]).Put(c.t.Context(), key, []byte(words[0]), nil, o); err != nil {
			c.t.Fatal(err)
		}
	case "wait":
		time.Sleep(time.Minute)
	}

	for _, name := range words[1:] {
		id := store.NodeID(name)
		if words[0] == "start" {
			c.start(id)
			continue
		}
		c.stop(id)
		if words[0] == "lose" && flipBits(c.t, c.disks[id], "data/data", func(name string) bool {
			return strings.HasPrefix(name, "MANIFEST")
		}) == 0 {
			c.t.Fatal("no manifest")
		}
	}
}

func TestOperatorEndsQuarantineOnTwoOwners(t *testing.T) {
	const key store.Key = "cart"
	data := map[store.NodeID]storage.KV{}
	configure := func(c *node.Config) {
		c.Disk = func(kv storage.KV) storage.KV {
			data[c.ID] = cmp.Or(data[c.ID], kv) // the hints are opened second
			return kv
		}
	}

	withClusterOfNodes(t, three, configure, func(t *testing.T, c *cluster) {
		ctx, all := t.Context(), store.ReadOptions{R: 3, Mode: store.Strict}
		if _, err := c.client("n3").Put(ctx, key, []byte("milk"), nil, store.WriteOptions{W: 3}); err != nil {
			t.Fatal(err)
		}

		for _, id := range three[:2] {
			var b storage.Batch
			err := data[id].Scan([]byte("d/"), []byte("d0"), func(at, _ []byte) bool {
				b.Set(slices.Clone(at), []byte("corrupted"))
				return true
			})
			if err := errors.Join(err, data[id].Apply(&b, true)); err != nil {
				t.Fatal(err)
			}
		}

		for range 2 { // the first read finds the damage, and waiting does not repair it
			if _, err := c.client("n3").Get(ctx, key, all); err == nil {
				t.Fatal("read a record that is damaged on two owners")
			}
			time.Sleep(time.Minute)
		}

		for _, id := range three {
			st, err := c.admin(id).Status(ctx)
			if err != nil || slices.Contains(st.Quarantined, key) != (id != "n3") {
				t.Errorf("%s reports %q as quarantined, %v; want the key on all nodes but n3", id, st.Quarantined, err)
			}
		}

		for _, id := range three {
			if was, err := c.admin(id).AcceptLoss(ctx, key); err != nil || was != (id != "n3") {
				t.Errorf("%s accepts the loss: %v, %v; want true on all nodes but n3", id, was, err)
			}
		}

		c.waitUntilSettled()
		if got, err := c.client("n1").Get(ctx, key, all); err != nil ||
			!slices.Equal(values(got.Siblings), []string{"milk"}) {
			t.Errorf("got %q, %v, want the intact owner's value", values(got.Siblings), err)
		}
	})
}
