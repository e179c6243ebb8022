package node_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"cartwheel/store"
	"cartwheel/store/client"
)

// listAllKeys returns all keys with a prefix, read in pages of limit keys.
func listAllKeys(t *testing.T, c *client.Client, prefix store.Key, limit int) (keys []store.Key) {
	t.Helper()
	var page store.KeyPage
	for first := true; first || page.Next != ""; first = false {
		var err error
		if page, err = c.List(context.Background(), prefix, page.Next, limit); err != nil {
			t.Fatal(err)
		}
		if len(page.Keys) > limit {
			t.Errorf("%d keys in a page of %d", len(page.Keys), limit)
		}
		keys = append(keys, page.Keys...)
	}
	return keys
}

func TestAnyNodeListsTheKeysOfTheCluster(t *testing.T) {
	withCluster(t, func(t *testing.T, c *cluster) {
		ctx := context.Background()
		cl := c.client("n1")
		var want []store.Key
		for i := range 90 {
			key := store.Key(fmt.Sprintf("user:%02d", i))
			put, err := cl.Put(ctx, key, []byte("x"), nil, store.WriteOptions{})
			if err != nil {
				t.Fatal(err)
			}
			if i%3 > 0 {
				want = append(want, key)
			} else if _, err := cl.Delete(ctx, key, put.Context, store.WriteOptions{}); err != nil {
				t.Fatal(err)
			}
		}

		for _, other := range []store.Key{"user", "user;", "\xff\xff"} {
			if _, err := cl.Put(ctx, other, []byte("x"), nil, store.WriteOptions{}); err != nil {
				t.Fatal(err)
			}
		}

		for i, limit := range []int{1, 7, 60, store.PageKeysMax} {
			if got := listAllKeys(t, c.client(five[i]), "user:", limit); !slices.Equal(got, want) {
				t.Errorf("in pages of %d: got %q; want %q", limit, got, want)
			}
		}

		all := append([]store.Key{"user"}, append(want, "user;", "\xff\xff")...)
		if got := listAllKeys(t, cl, "", 50); !slices.Equal(got, all) {
			t.Errorf("all keys: got %q; want %q", got, all)
		}

		for prefix, want := range map[store.Key][]store.Key{"\xff": {"\xff\xff"}, "no": nil} {
			if got := listAllKeys(t, cl, prefix, 10); !slices.Equal(got, want) {
				t.Errorf("keys with %q: got %q; want %q", prefix, got, want)
			}
		}
		if page, err := cl.List(ctx, "user:", "v", 0); err != nil || len(page.Keys) > 0 {
			t.Errorf("behind the prefix: %v, %v; want nothing", page, err)
		}

		for _, limit := range []int{-1, store.PageKeysMax + 1} {
			if _, err := cl.List(ctx, "", "", limit); !errors.Is(err, store.ErrInvalid) {
				t.Errorf("a page of %d: %v, want ErrInvalid", limit, err)
			}
		}
	})
}

// A listing fails if two owners of any partition are unreachable. One unreachable node does not
// matter.
func TestListingNeedsAQuorumOfEveryPartition(t *testing.T) {
	withCluster(t, func(t *testing.T, c *cluster) {
		ctx := context.Background()
		var want []store.Key
		c.net.partition([]store.NodeID{"n5"}, five[:4])

		// until the partition is detected, a write may be forwarded to an unreachable node
		time.Sleep(10 * time.Second)
		for i := range 40 {
			want = append(want, store.Key(fmt.Sprintf("%02d", i)))
			if _, err := c.client("n1").Put(ctx, want[i], []byte("x"), nil,
				store.WriteOptions{Mode: store.Strict}); err != nil {
				t.Fatal(err)
			}
		}

		if got := listAllKeys(t, c.client("n2"), "", 9); !slices.Equal(got, want) {
			t.Errorf("without n5: got %q", got)
		}

		c.net.partition([]store.NodeID{"n1"}, five[1:])
		time.Sleep(2 * time.Second) // until the other nodes consider n5 up again
		if got := listAllKeys(t, c.client("n2"), "", 9); !slices.Equal(got, want) {
			t.Errorf("without n1: got %q", got)
		}

		c.net.partition(five[:2], five[2:])
		for _, id := range five {
			page, err := c.client(id).List(ctx, "", "", 0)
			missed, ok := errors.AsType[*store.QuorumError](err)
			if !ok || missed.Op != "list" || missed.Acks >= missed.Need {
				t.Errorf("%s on one side of a partition: %v, %v; want a missed quorum", id, page, err)
			}
		}
	})
}
