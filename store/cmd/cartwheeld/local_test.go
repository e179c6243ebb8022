package main

import (
	"context"
	"net"
	"strconv"
	"strings"
	"testing"
	"time"

	"cartwheel/store"
	"cartwheel/store/client"
)

// freePorts returns the first of three free ports in a row.
func freePorts(t *testing.T) int {
	t.Helper()
	for range 100 {
		_, text, _ := net.SplitHostPort(freeAddress(t))
		first, err := strconv.Atoi(text)
		if err != nil {
			t.Fatal(err)
		}
		free := 0
		for port := first; port < first+localClusterSize; port++ {
			l, err := net.Listen("tcp", net.JoinHostPort("127.0.0.1", strconv.Itoa(port)))
			if err == nil {
				free++
				_ = l.Close()
			}
		}
		if free == localClusterSize {
			return first
		}
	}

	t.Fatal("no three free ports in a row")
	return 0
}

func TestLocalClusterKeepsItsData(t *testing.T) {
	port, dir := freePorts(t), t.TempDir()
	address := net.JoinHostPort("127.0.0.1", strconv.Itoa(port))
	for life := range 2 {
		stop, out := startDaemon(t, nil, "local", "--port", strconv.Itoa(port), "--data", dir)
		deadline := time.Now().Add(30 * time.Second)
		for !strings.Contains(out.String(), "Ctrl-C stops them") {
			if time.Now().After(deadline) {
				t.Fatalf("not ready after half a minute: %s", out)
			}
			time.Sleep(10 * time.Millisecond)
		}

		for _, want := range []string{dir, address, "cartwheelctl --server " + address + " put"} {
			if !strings.Contains(out.String(), want) {
				t.Errorf("%q is missing in:\n%s", want, out)
			}
		}

		c, err := client.Dial(client.Options{Addresses: []string{address}})
		if err != nil {
			t.Fatal(err)
		}
		if life == 0 {
			if _, err := c.Put(t.Context(), "k", []byte("v"), nil, store.WriteOptions{W: 3}); err != nil {
				t.Error(err)
			}
		}

		got, err := c.Get(t.Context(), "k", store.ReadOptions{R: 3})
		if err != nil || len(got.Siblings) != 1 || string(got.Siblings[0].Value) != "v" {
			t.Errorf("life %d: got %v, %v; want v", life, got.Siblings, err)
		}
		if err := c.Close(); err != nil {
			t.Error(err)
		}
		if err := stop(); err != nil {
			t.Errorf("life %d: %v", life, err)
		}
	}
}

func TestLocalClusterSaysWhichPortIsTaken(t *testing.T) {
	port := freePorts(t)
	l, err := net.Listen("tcp", net.JoinHostPort("127.0.0.1", strconv.Itoa(port+2)))
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()

	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()

	var out syncBuffer
	err = run(ctx, []string{"local", "--port", strconv.Itoa(port), "--data", t.TempDir()}, nil, &out, &out)
	if err == nil || !strings.Contains(err.Error(), l.Addr().String()) ||
		!strings.Contains(err.Error(), "is another daemon running?") {
		t.Errorf("got %v, want the port", err)
	}
}
