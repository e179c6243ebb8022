package node_test

import (
	"context"
	"testing"
	"time"

	"cartwheel/store"
	"cartwheel/store/node"
	"cartwheel/store/transport"
)

// withProtocol gives one node other protocol versions than the rest.
func withProtocol(odd store.NodeID, its, others transport.Protocol) func(*node.Config) {
	return func(c *node.Config) {
		c.Protocol = others
		if c.ID == odd {
			c.Protocol = its
		}
	}
}

// During a rolling upgrade, nodes of two consecutive releases work as one cluster.
func TestConsecutiveReleasesInteroperate(t *testing.T) {
	withConfiguredCluster(t, withProtocol("n1", transport.Protocol{Min: 2, Max: 3}, transport.Protocol{
		Min: 1,
		Max: 2,
	}), func(t *testing.T, c *cluster) {
		ctx := context.Background()
		key, list := c.keyLedBy("n1")
		for _, through := range []store.NodeID{"n1", list[1]} {
			if _, err := c.client(through).Put(ctx, key, []byte(through), nil,
				store.WriteOptions{W: 3, Mode: store.Strict}); err != nil {
				t.Fatal(err)
			}
		}
		c.waitUntilSettled()
		if got := c.agreedState(key); len(got.Siblings) != 2 {
			t.Errorf("all hold %v, want two siblings", values(got.Siblings))
		}
	})
}

// The other nodes treat a node that skipped a release as down, and use fallback nodes. Its errors
// give the reason.
func TestNodeThatSkippedAReleaseIsTreatedAsDown(t *testing.T) {
	withConfiguredCluster(t, withProtocol("n1", transport.Protocol{Min: 3, Max: 4}, transport.Protocol{
		Min: 1,
		Max: 2,
	}), func(t *testing.T, c *cluster) {
		ctx := context.Background()
		key, _ := c.keyLedBy("n2")
		time.Sleep(5 * time.Second) // until every node has called every other
		for _, id := range five[1:] {
			st, err := c.admin(id).Status(ctx)
			if err != nil {
				t.Fatal(err)
			}
			for _, p := range st.Peers {
				if p.Up != (p.Node != "n1") {
					t.Errorf("%s believes %+v, want only n1 down", id, p)
				}
			}
			if _, err := c.client(id).Put(ctx, key, []byte(id), nil, store.WriteOptions{}); err != nil {
				t.Errorf("put through %s: %v", id, err)
			}
		}

		if st, err := c.admin("n1").Status(ctx); err != nil || st.Counters["protocol_refused"] == 0 {
			t.Errorf("n1 has refused %d calls, %v; want some", st.Counters["protocol_refused"], err)
		}
	})
}
