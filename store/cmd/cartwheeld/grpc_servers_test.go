package main

import (
	"context"
	"log/slog"
	"net"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"

	"cartwheel/store/client"
	"cartwheel/store/rpc"
	"cartwheel/store/storepb"
)

// Operators can connect even if clients have used up the main port's connections.
func TestAdminPortServesWhileMainPortIsFull(t *testing.T) {
	address, admin := freeAddress(t), freeAddress(t)
	stop, log := startDaemon(t, nil, "--id", "n1", "--listen", address, "--admin-listen", admin,
		"--connections-max", "1", "--members", "n1="+address,
		"--replicas", "1", "--read-quorum", "1", "--write-quorum", "1", "--partitions", "4", "--data", t.TempDir())
	waitUntilReady(t, admin)
	crowd, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	defer crowd.Close()

	// The port is full once the daemon refuses a connection.
	for begun := time.Now(); !strings.Contains(log.String(), "refused a connection"); {
		if time.Since(begun) > 30*time.Second {
			t.Fatalf("the port never filled:\n%s", log)
		}
		more, err := net.Dial("tcp", address)
		if err != nil {
			t.Fatal(err)
		}
		more.Close()
		time.Sleep(10 * time.Millisecond)
	}

	c, err := client.DialAdmin(admin, client.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()

	if st, err := c.Status(t.Context()); err != nil || st.Node != "n1" {
		t.Errorf("got %+v, %v; want the status of n1", st, err)
	}
	if err := stop(); err != nil {
		t.Errorf("stop: %v", err)
	}
}

func TestPeerConnectsWhileIdleClientsFillThePort(t *testing.T) {
	address := freeAddress(t)
	_, log := startDaemon(t, nil, append(singleNodeArgs(t, address, address), "--connections-max", "2")...)
	dial := func() *grpc.ClientConn {
		conn, err := rpc.Dial(address)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { conn.Close() })
		return conn
	}
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()

	for range 2 {
		idle := storepb.NewKVClient(dial())
		if _, err := idle.Ring(ctx, &storepb.RingRequest{}, grpc.WaitForReady(true)); err != nil {
			t.Fatal(err)
		}
	}

	_, err := storepb.NewPeerClient(dial()).Ping(ctx, &storepb.PingRequest{From: "n1"}, grpc.WaitForReady(true))
	if err != nil || !strings.Contains(log.String(), "there are too many") {
		t.Errorf("got %v, want an answer from a full port:\n%s", err, log)
	}
}

func TestFirstPortIsReleasedIfSecondIsTaken(t *testing.T) {
	address := freeAddress(t)
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()

	quiet := slog.New(slog.DiscardHandler)
	if _, err := listen(settings{listen: address, adminListen: taken.Addr().String()}, quiet); err == nil ||
		!strings.Contains(err.Error(), "another daemon") {
		t.Errorf("got %v, want an error about another daemon", err)
	}

	again, err := listen(settings{listen: address}, quiet)
	if err != nil {
		t.Fatalf("the first port was kept: %v", err)
	}
	if err := again.closeUnusedListeners(); err != nil {
		t.Error(err)
	}
}
