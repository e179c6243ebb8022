package main

import (
	"errors"
	"runtime/debug"
	"strings"
	"testing"

	"cartwheel/store"
	"cartwheel/store/client"
	"cartwheel/store/rpc"
	"cartwheel/store/storepb"
)

func TestGCPercentFollowsTheCostOfACollection(t *testing.T) {
	for name, c := range map[string]struct {
		liveMiB, scannableMiB uint64
		want                  int
	}{
		"before the first collection": {0, 0, 400},
		"a small heap":                {20, 5, 400},
		"full caches":                 {96, 5, 100},
		"large values":                {400, 5, 50},
		"many pointers":               {400, 200, 200},
	} {
		if got := gcPercent(c.liveMiB<<20, c.scannableMiB<<20); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}

func TestDaemonWithoutFreeMemoryServesOnlySmallRequests(t *testing.T) {
	address := freeAddress(t)
	limit := debug.SetMemoryLimit(1) // the daemon reads it once
	startDaemon(t, nil, "--id", "n1", "--listen", address, "--members", "n1="+address,
		"-n", "1", "-r", "1", "-w", "1", "--partitions", "4", "--data", t.TempDir())
	waitUntilReady(t, address)
	debug.SetMemoryLimit(limit)

	conn, err := rpc.Dial(address)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()

	// The second sibling makes the record large.
	c, value := client.New(conn, client.Options{}), []byte(strings.Repeat("v", 10<<10))
	for range 2 {
		if _, err := c.Put(t.Context(), "k", value, nil, store.WriteOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := c.Get(t.Context(), "k", store.ReadOptions{}); !errors.Is(err, store.ErrOverloaded) {
		t.Errorf("a get of a large record: got %v, want ErrOverloaded", err)
	}

	_, err = storepb.NewKVClient(conn).Put(t.Context(), &storepb.PutRequest{Value: make([]byte, 3<<20)})
	if !errors.Is(rpc.Decode(err), store.ErrTooLarge) {
		t.Errorf("an oversized put: got %v, want ErrTooLarge", err)
	}
}
