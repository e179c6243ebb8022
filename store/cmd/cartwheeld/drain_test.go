package main

import (
	"net/http"
	"strings"
	"testing"

	"google.golang.org/grpc/health/grpc_health_v1"

	"cartwheel/store/client"
	"cartwheel/store/rpc"
)

func TestDrainedDaemonReportsNotServing(t *testing.T) {
	address, debug := freeAddress(t), freeAddress(t)
	stop, _ := startDaemon(t, nil, "--id", "n1", "--listen", address, "--members", "n1="+address,
		"--data", t.TempDir(), "--partitions", "8",
		"--replicas", "1", "--read-quorum", "1", "--write-quorum", "1", "--debug-listen", debug)
	waitUntilReady(t, address)
	a, err := client.DialAdmin(address, client.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer a.Close()

	conn, err := rpc.Dial(address)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()

	for _, draining := range []bool{true, false} {
		if d, err := a.Drain(t.Context(), !draining); err != nil || d.Draining != draining {
			t.Fatalf("drain %t: %+v, %v; want Draining = %t", draining, d, err, draining)
		}
		reply, err := grpc_health_v1.NewHealthClient(conn).Check(t.Context(), &grpc_health_v1.HealthCheckRequest{})
		if err != nil || reply.GetStatus() != servingStatus(draining) {
			t.Errorf("draining %t: health is %v, %v; want %v",
				draining, reply.GetStatus(), err, servingStatus(draining))
		}
		status, body := getPage(t, "http://"+debug+"/healthz")
		if (status == http.StatusOK) == draining || strings.Contains(body, "--undo") != draining {
			t.Errorf("draining %t: /healthz is %d %q; want a failure with --undo exactly while draining",
				draining, status, body)
		}
	}

	if err := stop(); err != nil {
		t.Error(err)
	}
}
