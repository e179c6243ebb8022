package docker

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/checker/crash"
	"cartwheel/harness/cluster/clustertest"
	"cartwheel/harness/runner/monitor"
	"cartwheel/internal/testmark"
)

// perlListener listens at port 7000. SIGHUP makes it open the port again, and SIGUSR1 makes it exit.
const perlListener = `perl -MIO::Socket::INET -e '$SIG{HUP} = sub {}; $SIG{USR1} = sub { exit };
	while (1) { my $socket = IO::Socket::INET->new(LocalPort => 7000, Listen => 1); sleep }'`

// forkingStore runs each line that it reads from a pipe as a grandchild. Another child listens, and
// is killed with it.
const forkingStore = `rm -f /tmp/jobs; mkfifo /tmp/jobs
` + perlListener + ` &
while :; do read -r job </tmp/jobs && (bash -c "$job"; true); done`

// startScriptedStore starts a node for each shell script.
func startScriptedStore(t *testing.T, hasDiskKeepers bool, scripts map[harness.NodeID]string) *thirdPartyCluster {
	t.Helper()
	image, err := ToolsImage(t.Context(), logger(t))
	mustSucceed(t, err)

	type members = map[harness.NodeID]string
	pods, err := Pods(Options{
		Run: runName(t), Nodes: len(scripts), Image: image, Port: 7000, Logger: logger(t),
		Command: func(n harness.NodeID, _ members) []string { return []string{"sh", "-c", scripts[n]} },
		Custom: &Custom{
			Env:   func(harness.NodeID, members) []string { return nil },
			Files: func(harness.NodeID, members) map[string]string { return nil },
		},
	})
	mustSucceed(t, err)

	c := pods.(*thirdPartyCluster)
	c.cluster.loop.wanted.Store(hasDiskKeepers)
	mustSucceed(t, c.Start(t.Context()))
	t.Cleanup(func() { mustSucceed(t, c.Stop(context.Background())) })
	return c
}

func TestChildExitsAreWatchedByRootOnlyBesideDiskKeepersOrTracers(t *testing.T) {
	testmark.Slow(t)
	needEngine(t)
	t.Parallel()
	t.Run("without", func(t *testing.T) { testChildExits(t, false) })
	t.Run("with", func(t *testing.T) { testChildExits(t, true) })
}

func testChildExits(t *testing.T, hasDiskKeepers bool) {
	c := startScriptedStore(t, hasDiskKeepers, map[harness.NodeID]string{"n1": forkingStore})
	shell := func(script string) {
		t.Helper()
		_, _, err := c.Exec(t.Context(), "n1", []string{"sh", "-c", script})
		mustSucceed(t, err)
	}

	// expectFailure lets a child of a hook fail, and then one of the store. It returns the sidecar.
	expectFailure := func(when, job, want string, thenKill bool) string {
		t.Helper()
		ctx, cancel := context.WithTimeout(t.Context(), clustertest.WaitTimeout)
		defer cancel()

		var got []string
		var killing sync.WaitGroup
		defer killing.Wait()
		err := c.watchChildExits(ctx, "n1", func(e monitor.Event) {
			if e.Type == crash.ChildrenWatched {
				shell(`sh -c 'exit 9'; echo '` + job + `' >/tmp/jobs`)
			} else if got = append(got, e.Name+" "+e.Status); thenKill {
				killing.Go(func() { _ = c.Kill(ctx, "n1") }) // otherwise the watch does not end
			} else {
				cancel()
			}
		})
		if err != nil || !slices.Equal(got, []string{want}) || thenKill && ctx.Err() != nil {
			t.Fatalf("%s: got %q, %v, %v; want only %q", when, got, err, ctx.Err(), want)
		}
		return c.children["n1"].container
	}

	expectRoot := func(when, sidecar string, want bool) {
		t.Helper()
		state, err := c.cluster.running.cli.ContainerInspect(t.Context(), sidecar)
		mustSucceed(t, err)
		if got := state.HostConfig.PidMode.IsHost(); got != want {
			t.Errorf("%s: the sidecar sees all processes: got %t, want %t", when, got, want)
		}
	}

	first := expectFailure("first run", "exit 3", "bash status 3", false)
	expectRoot("first run", first, hasDiskKeepers)
	if expectFailure("second run", "kill -KILL $$", "bash SIGKILL", true) != first {
		t.Error("the second run has another sidecar, want the same")
	}

	mustSucceed(t, c.Restart(t.Context(), "n1"))
	last := expectFailure("restarted", "exit 4", "bash status 4", !hasDiskKeepers)
	if same := last == first; same != hasDiskKeepers {
		t.Errorf("the sidecar has outlived the restart: got %t, want %t", same, hasDiskKeepers)
	}

	if !hasDiskKeepers {
		mustSucceed(t, c.Restart(t.Context(), "n1"),
			c.ArmPoint(t.Context(), "n1", harness.Point{Call: harness.AnyPoint}),
			c.Release(t.Context(), "n1"))
		expectRoot("traced", expectFailure("traced", "exit 5", "bash status 5", false), true)
	}
}

func TestOnlyARestartByAWrapperIsCounted(t *testing.T) {
	needEngine(t)
	t.Parallel()
	ctx := t.Context()
	c := startScriptedStore(t, false, map[harness.NodeID]string{
		"n1": "while :; do " + perlListener + "; done", "n2": "exec " + perlListener,
	})

	for n, tt := range map[harness.NodeID]struct {
		signal string
		want   int
	}{"n1": {"USR1", 1}, "n2": {"HUP", 0}} {
		r, p, err := c.cluster.pod(n)
		mustSucceed(t, err)

		var counter wrapperRestartCounter
		awaitNewSocket := func() {
			old := counter.sockets
			eventually(t, "a new socket listens", func() (bool, string) {
				err := counter.poll(ctx, r, p)
				return !slices.Equal(counter.sockets, old), fmt.Sprint(err)
			})
		}

		awaitNewSocket()
		mustSucceed(t, c.Kill(ctx, n), c.Restart(ctx, n))
		awaitNewSocket()
		_, _, err = c.Exec(ctx, n, []string{
			"sh", "-c",
			`kill -$0 $(grep -lx perl /proc/[0-9]*/comm | cut -d/ -f3)`, tt.signal,
		})
		mustSucceed(t, err)
		if awaitNewSocket(); counter.restarts != tt.want {
			t.Errorf("%s after SIG%s: got %d restarts, want %d", n, tt.signal, counter.restarts, tt.want)
		}
	}
}
