package docker

import (
	"context"
	"errors"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/nemesis/inject/polls"
)

// describeProcess prints what a command must have, whoever starts it.
var describeProcess = []string{"sh", "-c", `id; pwd; env | sort; grep -E '^Cap(Prm|Eff|Bnd)' /proc/self/status
readlink /proc/self/ns/net /proc/self/ns/pid /proc/self/ns/mnt /proc/self/ns/ipc /proc/self/ns/uts; exit 3`}

func TestPollSeesWhatExecSees(t *testing.T) {
	needEngine(t)
	t.Parallel()
	ctx := t.Context()
	c := startScriptedStore(t, true, map[harness.NodeID]string{"n1": "exec " + perlListener})

	for _, when := range []string{"at first", "after a restart"} {
		want, wantStatus, err := c.Exec(ctx, "n1", describeProcess)
		mustSucceed(t, err)
		got, err := c.pollThroughSidecar(ctx, "n1", describeProcess)
		if err != nil || string(got.Output) != want || got.Status != wantStatus {
			t.Errorf("%s: got status %d, %v:\n%s\nwant status %d:\n%s",
				when, got.Status, err, got.Output, wantStatus, want)
		}
		mustSucceed(t, c.Kill(ctx, "n1"), c.Restart(ctx, "n1"))
	}

	store, err := c.cluster.running.cli.ContainerInspect(ctx, c.ContainerID("n1"))
	mustSucceed(t, err)
	got, err := c.polls.client.Run(ctx, polls.Request{
		Command: []string{"sh", "-c", "id -u >/dev/stdout"}, Timeout: time.Minute,
		Container: store.ID, Init: store.State.Pid, User: "nobody", Env: store.Config.Env,
	})
	if err != nil || string(got.Output) != "65534\n" {
		t.Errorf("another user: got %q, %v; want 65534 through /dev/stdout", got.Output, err)
	}

	if _, status, err := c.Poll(ctx, "n1", []string{"no-such-program"}); err != nil || status < 126 {
		t.Errorf("a missing program: got status %d, %v; want the engine's 126 or 127", status, err)
	}

	brief, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	if _, _, err := c.Poll(brief, "n1", []string{"sleep", "600"}); !errors.Is(err, context.DeadlineExceeded) {
		t.Errorf("a command that hangs: got %v, want the end of its deadline", err)
	}

	mustSucceed(t, c.Kill(ctx, "n1"))
	if _, _, err := c.Poll(ctx, "n1", []string{"true"}); err == nil {
		t.Error("a node that is down has run a command, want an error")
	}
}

func TestPollStartsNoRootSidecarInAClusterWithoutOne(t *testing.T) {
	needEngine(t)
	t.Parallel()
	c := startScriptedStore(t, false, map[harness.NodeID]string{"n1": "exec " + perlListener})

	output, status, err := c.Poll(t.Context(), "n1", []string{"echo", "ready"})
	if output != "ready\n" || status != 0 || err != nil || c.polls.client != nil {
		t.Errorf("got %q, status %d, %v, and a sidecar: %t; want only the output",
			output, status, err, c.polls.client != nil)
	}
}
