package main

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"
)

// singleNodeArgs returns the arguments of a one-node cluster that others reach at an address.
func singleNodeArgs(t *testing.T, listen, address string) []string {
	t.Helper()
	return []string{
		"--id", "n1", "--listen", listen, "--members", "n1=" + address, "--data", t.TempDir(),
		"--replicas", "1", "--read-quorum", "1", "--write-quorum", "1",
	}
}

// Two machines that were made from one image, or with one configuration, must not both be n1.
func TestDuplicateNodeDoesNotStart(t *testing.T) {
	first, second := freeAddress(t), freeAddress(t)
	stop, _ := startDaemon(t, nil, singleNodeArgs(t, first, first)...)
	waitUntilReady(t, first)
	log := &syncBuffer{}
	err := run(t.Context(), singleNodeArgs(t, second, first), environment(nil), log, log)
	if err == nil || !strings.Contains(err.Error(), "n1 already runs at "+first) {
		t.Errorf("a second n1 started: %v", err)
	}
	if err := stop(); err != nil {
		t.Error(err)
	}
}

// The duplicate starts first, so nothing answers at the advertised address yet. It exits when the
// real node starts.
func TestDuplicateExitsWhenRealNodeStarts(t *testing.T) {
	first, second := freeAddress(t), freeAddress(t)
	ended := make(chan error, 1)
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()

	log := &syncBuffer{}
	go func() { ended <- run(ctx, singleNodeArgs(t, second, first), environment(nil), log, log) }()
	waitUntilReady(t, second)
	stop, _ := startDaemon(t, nil, singleNodeArgs(t, first, first)...)
	if err := <-ended; !errors.Is(err, errDuplicateNodeID) {
		t.Errorf("the copy ended with %v", err)
	}

	waitUntilReady(t, first)
	if err := stop(); err != nil {
		t.Errorf("the node itself ended, too: %v", err)
	}
}
