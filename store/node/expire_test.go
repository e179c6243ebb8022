package node_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"cartwheel/internal/testmark"
	"cartwheel/store"
	"cartwheel/store/clock"
	"cartwheel/store/node"
)

// A put with a TTL permanently replaces the versions that its context covers. After it expires it
// counts as deleted, and a concurrent value stays.
func TestValueExpires(t *testing.T) {
	testmark.Slow(t)
	withCluster(t, func(t *testing.T, c *cluster) {
		ctx := context.Background()
		cl := c.client("n1")
		shows := func(key store.Key, want ...string) store.Context {
			t.Helper()
			slices.Sort(want)
			for _, id := range five {
				got, err := c.client(id).Get(ctx, key, store.ReadOptions{})
				if err != nil || !slices.Equal(values(got.Siblings), want) {
					t.Errorf("%q on %s: %q, %v, want %q", key, id, values(got.Siblings), err, want)
				}
			}
			got, err := cl.Get(ctx, key, store.ReadOptions{})
			if err != nil {
				t.Fatal(err)
			}
			return got.Context
		}
		put := func(key store.Key, value string, past store.Context, ttl time.Duration) {
			t.Helper()
			if _, err := cl.Put(ctx, key, []byte(value), past, store.WriteOptions{TTL: ttl}); err != nil {
				t.Fatal(err)
			}
		}
		put("a", "old", nil, 0)
		put("a", "new", shows("a", "old"), time.Minute)
		put("b", "short", nil, time.Minute)
		put("b", "long", nil, time.Hour)
		time.Sleep(59 * time.Second)
		shows("a", "new")
		shows("b", "short", "long")
		time.Sleep(2 * time.Second)
		past := shows("a", "†")
		shows("b", "†", "long")
		if page, err := cl.List(ctx, "", "", 0); err != nil || !slices.Equal(page.Keys, []store.Key{"b"}) {
			t.Errorf("listed %q, %v; want only b", page.Keys, err)
		}
		put("a", "again", past, 0)
		time.Sleep(time.Hour)
		shows("a", "again")
		shows("b", "†", "†")

		for _, ttl := range []time.Duration{-1, store.TTLMax + 1} {
			if _, err := cl.Put(ctx, "c", nil, nil, store.WriteOptions{TTL: ttl}); !errors.Is(err, store.ErrInvalid) {
				t.Errorf("a time to live of %v: %v; want ErrInvalid", ttl, err)
			}
		}
		if _, err := cl.Delete(ctx, "a", past, store.WriteOptions{TTL: 1}); !errors.Is(err, store.ErrInvalid) {
			t.Errorf("a delete with a time to live: %v", err)
		}
	})
}

func TestValueExpiresInLastWriteWinsBucket(t *testing.T) {
	withBucket := func(c *node.Config) { c.Buckets = store.Buckets{{Name: "cache", LastWriteWins: true}} }
	withConfiguredCluster(t, withBucket, func(t *testing.T, c *cluster) {
		c.put("n1", "cache/a", "short", store.WriteOptions{TTL: time.Minute})
		for _, want := range []string{"short", "†"} {
			time.Sleep(40 * time.Second)
			got, err := c.client("n2").Get(t.Context(), "cache/a", store.ReadOptions{})
			if err != nil || !slices.Equal(values(got.Siblings), []string{want}) {
				t.Errorf("got %q, %v; want %q", values(got.Siblings), err, want)
			}
		}
	})
}

func TestExpiredValuesAreCollected(t *testing.T) {
	withConfiguredCluster(t, enableCollection, func(t *testing.T, c *cluster) {
		c.put("n1", "a", "short", store.WriteOptions{TTL: time.Minute})
		c.put("n1", "b", "long", store.WriteOptions{TTL: 10 * time.Hour})
		time.Sleep(50 * time.Second)
		if c.isCollected("a") {
			t.Error("the value is gone before its time")
		}
		c.waitFor("collection", func() bool { return c.isCollected("a") })
		if c.isCollected("b") {
			t.Error("another value is gone, too")
		}
	})
}

// withSkewedClock returns a configuration with tombstone collection, in which the clock of n1 is
// off by offset.
func withSkewedClock(offset time.Duration) func(*node.Config) {
	return func(c *node.Config) {
		if enableCollection(c); c.ID == "n1" {
			wrong := &clock.Skewed{Base: clock.System}
			wrong.Set(offset)
			c.Clock = wrong
		}
	}
}

var offsets = []time.Duration{0, 24 * time.Hour, -24 * time.Hour}

// A heartbeat writes without a context, and each value has expired before the next one.
func TestExpiredValuesMakeRoom(t *testing.T) {
	for _, offset := range offsets {
		withClusterOfNodes(t, five[:3], withSkewedClock(offset), func(t *testing.T, c *cluster) {
			time.Sleep(time.Second)
			c.put("n2", "beat", "stays", store.WriteOptions{TTL: time.Hour})
			for range 2 * store.SiblingsMax {
				c.put("n1", "beat", "alive", store.WriteOptions{TTL: 10 * time.Millisecond})
				time.Sleep(20 * time.Millisecond)
			}
			got, err := c.client("n2").Get(t.Context(), "beat", store.ReadOptions{R: 3})
			shown := values(got.Siblings)
			if err != nil || len(shown) >= store.SiblingsWarn || !slices.Contains(shown, "stays") ||
				slices.Contains(shown, "alive") {
				t.Errorf("with an offset of %v: %q, %v; want few siblings, with stays and without alive",
					offset, shown, err)
			}
		})
	}
}

func TestOneWrongClockIsReportedAndExpiresNothing(t *testing.T) {
	for _, offset := range offsets[1:] {
		withClusterOfNodes(t, five[:3], withSkewedClock(offset), func(t *testing.T, c *cluster) {
			time.Sleep(time.Second)
			const keys = 13
			for i := range keys {
				c.put(five[i%3], store.Key(fmt.Sprint(i)), "v", store.WriteOptions{TTL: time.Hour})
			}

			time.Sleep(2 * time.Minute) // many rounds of collection
			for _, id := range five[:3] {
				page, err := c.client(id).List(t.Context(), "", "", 0)
				if err != nil || len(page.Keys) != keys {
					t.Errorf("with an offset of %v, %s lists %q, %v; want %d keys", offset, id, page.Keys, err, keys)
				}
				own, first := time.Duration(0), offset // its first peer is n1
				if id == "n1" {
					own, first = offset, -offset
				}
				st, err := c.admin(id).Status(t.Context())
				if err != nil || !st.ClockKnown || st.ClockOffset.Round(time.Second) != own ||
					!st.Peers[0].ClockKnown || st.Peers[0].ClockOffset.Round(time.Second) != first {
					t.Errorf("%s shows an offset of %v, peers %+v, %v; want %v, and %v for the first peer",
						id, st.ClockOffset, st.Peers, err, own, first)
				}
			}
		})
	}
}
