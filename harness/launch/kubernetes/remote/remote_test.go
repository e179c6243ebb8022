package remote

//cartwheel:test slow

import (
	"bytes"
	"context"
	"errors"
	"net"
	"net/rpc"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"cartwheel/harness"
	"cartwheel/harness/cluster/fake"
	"cartwheel/harness/engine"
	"cartwheel/harness/launch"
	"cartwheel/harness/runner"
)

// serve runs [Serve] against a function that acts as the pod.
func serve(ctx context.Context, c Cluster, test engine.Test, pod func(net.Conn)) (harness.Result, error) {
	here, there := net.Pipe()
	done := make(chan struct{})
	go func() {
		defer close(done)
		defer there.Close()
		pod(there)
	}()
	defer func() { <-done }()
	return Serve(ctx, here, c, launch.Job{Test: test}, nil)
}

func TestProxyForwardsFaults(t *testing.T) {
	ctx, c := t.Context(), fake.New(3)
	if err := c.Start(ctx); err != nil {
		t.Fatal(err)
	}
	_, err := serve(ctx, c, engine.Test{}, func(conn net.Conn) {
		p := newClusterProxy(controllerClient{rpc.NewClient(conn)}, jobWithClusterInfo(c))
		links := []harness.Link{{From: "n1", To: "n2"}, {From: "n2", To: "n1"}}
		if err := errors.Join(p.Cut(ctx, "f1", links[:1]), p.Pause(ctx, "n3")); err != nil {
			t.Error(err)
		}
		if got, err := p.Probe(ctx, links); len(got) != 2 || got[links[0]] || !got[links[1]] {
			t.Errorf("probes: %v, %v; want the first link blocked and the second open", got, err)
		}
		if paused, err := p.Paused(ctx, "n3"); !paused {
			t.Errorf("n3 is not paused: %v", err)
		}
		if p.Kill(ctx, "nobody") == nil {
			t.Error("an error did not come back")
		}
	})
	if err == nil || !strings.Contains(err.Error(), "lost the pod") {
		t.Errorf("a pod that ends without a result: got %v", err)
	}
}

// unrestorable is a cluster in which a pod stays down.
type unrestorable struct{ Cluster }

func (unrestorable) Restore(context.Context) error { return errors.New("db-1 is down") }

func TestStopReportsAFailedRestore(t *testing.T) {
	c := unrestorable{fake.New(3)}
	_, _ = serve(t.Context(), c, engine.Test{}, func(conn net.Conn) {
		err := newClusterProxy(controllerClient{rpc.NewClient(conn)}, jobWithClusterInfo(c)).Stop(t.Context())
		if err == nil || err.Error() != "db-1 is down" {
			t.Errorf("got %v, want the error of Restore", err)
		}
	})
}

func TestSentinelErrorsSurviveRPC(t *testing.T) {
	for nemesis, want := range map[string]error{"typo": engine.ErrInvalid, "disk": runner.ErrRefused} {
		_, err := serve(t.Context(), fake.New(5), engine.Test{Nemesis: nemesis},
			func(conn net.Conn) { _ = RunInPod(t.Context(), conn) }) // the other end gets the error
		if !errors.Is(err, want) {
			t.Errorf("%s: got %v, want %v", nemesis, err, want)
		}
	}
}

func TestResultsAreCopiedOnlyIntoTheRunFolder(t *testing.T) {
	s := &controllerService{dir: t.TempDir()}
	files := fstest.MapFS{
		"empty": {}, "logs/exact": {Data: make([]byte, fileChunkBytesMax)},
		"large": {Data: bytes.Repeat([]byte("odd"), fileChunkBytesMax-1)},
	}
	if err := sendFolder(files, func(f File) error { return s.Store(f, nil) }); err != nil {
		t.Fatal(err)
	}

	for name, want := range files {
		got, err := os.ReadFile(filepath.Join(s.dir, name))
		if err != nil || !bytes.Equal(got, want.Data) {
			t.Errorf("%s: got %d bytes, %v; want %d", name, len(got), err, len(want.Data))
		}
	}
	if s.Store(File{Path: "../beside"}, nil) == nil {
		t.Error("a file outside of the run's folder was written")
	}
}
