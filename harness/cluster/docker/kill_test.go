package docker

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/cluster/clustertest"
	"cartwheel/internal/ctxtime"
)

func expectAlive(t *testing.T, c *Cluster, when string, n harness.NodeID, want bool) {
	t.Helper()
	if got, err := c.Alive(t.Context(), n); err != nil || got != want {
		t.Fatalf("%s: %s is alive: got %v, %v; want %v", when, n, got, err, want)
	}
}

// countStarts counts how often the chatter has begun to serve, by its logs.
func countStarts(t *testing.T, c *Cluster, n harness.NodeID) int {
	t.Helper()
	var logs strings.Builder
	if err := c.Logs(t.Context(), n, &logs); err != nil {
		t.Fatal(err)
	}
	return strings.Count(logs.String(), "chatter serves\n")
}

func TestRestartKeepsAddressRulesVolumeAndLogs(t *testing.T) {
	needEngine(t)
	o := quietOptions(t, runName(t))
	o.Nodes = 2
	c := startCluster(t, o)
	ctx, n := t.Context(), harness.NodeID("n1")
	address := c.Address(n)
	first := awaitResponse(t, address)
	if err := c.Cut(ctx, "f1", []harness.Link{{From: "n2", To: n}}); err != nil {
		t.Fatal(err)
	}

	for i, end := range []struct {
		name string
		call func(context.Context, harness.NodeID) error
	}{{"kill", c.Kill}, {"terminate", c.Terminate}} {
		expectAlive(t, c, "before "+end.name, n, true)
		for range 2 { // the second call finds it dead
			if err := end.call(ctx, n); err != nil {
				t.Fatalf("%s: %v", end.name, err)
			}
			expectAlive(t, c, "after "+end.name, n, false)
		}

		expectAlive(t, c, "the other, after "+end.name, "n2", true)
		if output, err := queryNode(address, 300*time.Millisecond); err == nil {
			t.Errorf("after %s: it said %q; want no answer", end.name, output)
		}

		// Probes involve only the host container, so they verify rules while the store is dead.
		all := clustertest.AllLinks(c.Nodes())
		for _, when := range []string{"dead", "restarted"} {
			got, err := c.Probe(ctx, all)
			if err != nil || got[harness.Link{From: "n2", To: n}] || !got[harness.Link{From: n, To: "n2"}] {
				t.Errorf("%s and %s: got %v, %v; want n2->n1 cut and n1->n2 open", end.name, when, got, err)
			}
			for range 2 { // the second call finds it running
				if err := c.Restart(ctx, n); err != nil {
					t.Fatalf("restart after %s: %v", end.name, err)
				}
			}
		}

		expectAlive(t, c, "after restart", n, true)
		if now := c.Address(n); now != address {
			t.Errorf("after %s: published at %s, was %s; want the same", end.name, now, address)
		}
		if again := awaitResponse(t, address); again == first || !strings.Contains(again, "lives: ") {
			t.Errorf("after %s: it says %q, as before: its volume did not record the restart", end.name, again)
		} else {
			first = again
		}
		if got := countStarts(t, c, n); got != i+2 {
			t.Errorf("after %s: logs show %d starts, want %d", end.name, got, i+2)
		}
	}
}

func TestKillEndsAPause(t *testing.T) {
	needEngine(t)
	o := quietOptions(t, runName(t))
	o.Nodes = 1
	c := startCluster(t, o)
	ctx := t.Context()
	r, p, err := c.pod("n1")
	if err != nil {
		t.Fatal(err)
	}

	// Freeze the store as Pause does if the engine cannot pause.
	bySignal := func(ctx context.Context, _ harness.NodeID) error {
		p.frozenBySignal.Store(true)
		return repeatUntilFrozenIs(ctx, r.cli, p, true, func() error {
			return r.cli.ContainerKill(ctx, p.storeContainer(), "SIGSTOP")
		})
	}

	for name, freeze := range map[string]func(
		context.Context, harness.NodeID,
	) error{"by the engine": c.Pause, "by a signal": bySignal} {
		awaitResponse(t, c.Address("n1"))
		if err := freeze(ctx, "n1"); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if err := c.Terminate(ctx, "n1"); err == nil || !strings.Contains(err.Error(), "paused") {
			t.Errorf("terminate when frozen %s: got %v, want an error: it cannot obey", name, err)
		}
		if err := c.Kill(ctx, "n1"); err != nil {
			t.Fatalf("kill when frozen %s: %v", name, err)
		}

		expectAlive(t, c, name, "n1", false)
		if frozen, err := c.Paused(ctx, "n1"); err != nil || frozen {
			t.Errorf("frozen %s and killed: it is paused: %v, %v; want false", name, frozen, err)
		}
		if err := c.Pause(ctx, "n1"); err == nil {
			t.Errorf("a dead node was paused without an error")
		}

		if err := c.Resume(ctx, "n1"); err != nil {
			t.Errorf("resume a dead node: %v", err)
		}
		if err := c.Restart(ctx, "n1"); err != nil {
			t.Fatal(err)
		}
		if frozen, err := c.Paused(ctx, "n1"); err != nil || frozen {
			t.Errorf("the restarted node is paused: %v, %v; want false", frozen, err)
		}
	}
}

func TestStoreThatIgnoresSIGTERMIsReportedAndRunsOn(t *testing.T) {
	needEngine(t)
	o := quietOptions(t, runName(t))
	o.Nodes = 1
	o.Env = []string{"STUBBORN=1"}
	c := startCluster(t, o)
	awaitResponse(t, c.Address("n1"))

	r, p, err := c.pod("n1")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := p.terminate(t.Context(), r.cli, 300*time.Millisecond); !errors.Is(err, errStillRuns) {
		t.Errorf("got %v, want %v", err, errStillRuns)
	}
	expectAlive(t, c, "after SIGTERM", "n1", true)
}

func TestRestartThatFailsSaysWhy(t *testing.T) {
	needEngine(t)
	o := quietOptions(t, runName(t))
	o.Nodes = 1
	o.Env = []string{"LIVES=1"}
	c := startCluster(t, o)
	if err := c.Kill(t.Context(), "n1"); err != nil {
		t.Fatal(err)
	}

	err := c.Restart(t.Context(), "n1")
	for range 100 { // the store may exit just after Restart returns
		if alive, aerr := c.Alive(t.Context(), "n1"); aerr != nil || !alive {
			break
		}
		if !ctxtime.Sleep(t.Context(), 50*time.Millisecond) {
			break
		}
	}

	expectAlive(t, c, "after a restart that fails", "n1", false)
	var logs strings.Builder
	if lerr := c.Logs(t.Context(), "n1", &logs); lerr != nil || !strings.Contains(logs.String(), "no more lives") {
		t.Errorf("restart: %v; logs: %v, %q; want it to say why", err, lerr, logs.String())
	}
}

// If a pod has lost its network namespace or its rules, restarting the store must restore its
// address, its published ports, the active partition and the rules that block IPv6.
func TestRestartedPodGetsItsRulesBack(t *testing.T) {
	needEngine(t)
	o := quietOptions(t, runName(t))
	o.Nodes = 2
	c := startCluster(t, o)
	ctx := t.Context()
	r, p, err := c.pod("n2")
	if err != nil {
		t.Fatal(err)
	}

	there, back := harness.Link{From: "n1", To: "n2"}, harness.Link{From: "n2", To: "n1"}
	if err := c.Cut(ctx, "f1", []harness.Link{there}); err != nil {
		t.Fatal(err)
	}

	for _, loss := range []struct {
		name string
		lose func() error
	}{
		{"flushed", func() error {
			_, err := p.Shell.Run(ctx, "", "iptables-"+r.iptablesBackend, "-t", "mangle", "-F", "INPUT")
			return err
		}},
		{"host container ended", func() error { return r.cli.ContainerKill(ctx, p.host, "SIGKILL") }},
	} {
		for _, step := range []func() error{
			func() error { return c.Kill(ctx, "n2") },
			loss.lose,
			func() error { return c.Restart(ctx, "n2") },
		} {
			if err := step(); err != nil {
				t.Fatalf("%s: %v", loss.name, err)
			}
		}

		awaitResponse(t, c.Address("n2"))
		if got, err := c.Probe(ctx, []harness.Link{there, back}); err != nil || got[there] || !got[back] {
			t.Errorf("%s: got %v, %v; want n1->n2 closed alone", loss.name, got, err)
		}

		saved, err := p.Shell.Run(ctx, "", "bash", "-c",
			`if [ -e /proc/net/if_inet6 ]; then "$0" -t mangle; else echo none; fi`,
			"ip6tables-"+r.iptablesBackend+"-save")
		if err != nil || saved != "none\n" && strings.Count(saved, "cartwheel/jump") != 1 {
			t.Errorf("%s: rules of IPv6: %v; want none, or exactly one cartwheel/jump\n%s", loss.name, err, saved)
		}

		saved, err = p.Shell.Run(ctx, "", "iptables-"+r.iptablesBackend+"-save", "-t", "mangle")
		if err != nil || strings.Count(saved, "-j CARTWHEEL-IN") != 1 || strings.Count(saved, "-j CARTWHEEL-OUT") != 1 {
			t.Errorf("%s: want each chain entered once: %v\n%s", loss.name, err, saved)
		}
	}

	if err := c.Mend(ctx, "f1"); err != nil {
		t.Fatal(err)
	}
	if got, err := c.Probe(ctx, []harness.Link{there, back}); err != nil || !got[there] || !got[back] {
		t.Errorf("healed: got %v, %v; want both open", got, err)
	}
}
