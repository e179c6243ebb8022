package docker

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/docker/docker/api/types/container"

	"cartwheel/harness"
	"cartwheel/internal/testmark"
)

// wallTimeOf returns a chatter's wall time, which is the third line of its response.
func wallTimeOf(_ context.Context, c harness.Cluster, n harness.NodeID) (time.Time, error) {
	conn, err := net.DialTimeout("tcp", c.Address(n), 5*time.Second)
	if err != nil {
		return time.Time{}, err
	}
	defer func() { _ = conn.Close() }()

	if err := conn.SetDeadline(time.Now().Add(5 * time.Second)); err != nil {
		return time.Time{}, err
	}

	lines := bufio.NewReader(conn)
	var line string
	for range 3 {
		if line, err = lines.ReadString('\n'); err != nil {
			return time.Time{}, err
		}
	}

	var nanos int64
	_, err = fmt.Sscan(line, &nanos)
	return time.Unix(0, nanos), err
}

func TestClockSkewIsPerNodeAndSurvivesRestart(t *testing.T) {
	needEngine(t)
	o := quietOptions(t, runName(t))
	o.Nodes = 2
	c := startCluster(t, o)
	ctx := t.Context()

	// Offset is accurate to a tenth of a second.
	near := func(when string, n harness.NodeID, least, most time.Duration) {
		t.Helper()
		eventually(t, fmt.Sprintf("%s: %s is %s to %s ahead", when, n, least, most), func() (bool, string) {
			got, err := c.Offset(ctx, n)
			return err == nil && got >= least-100*time.Millisecond &&
				got <= most+100*time.Millisecond, fmt.Sprint(got, err)
		})
	}

	set := func(n harness.NodeID, s harness.Skew) {
		t.Helper()
		if err := c.Skew(ctx, n, s); err != nil {
			t.Fatal(err)
		}
	}

	near("at first", "n1", 0, 0)
	set("n1", harness.Skew{Offset: time.Hour})
	near("bumped", "n1", time.Hour, time.Hour)
	near("the other", "n2", 0, 0)
	set("n1", harness.Skew{Offset: -time.Hour})
	near("bumped back", "n1", -time.Hour, -time.Hour)
	if err := c.Kill(ctx, "n1"); err != nil {
		t.Fatal(err)
	}

	if got, err := c.Offset(ctx, "n1"); err == nil {
		t.Errorf("a dead node's clock: got %s; want an error", got)
	}
	if err := c.Restart(ctx, "n1"); err != nil {
		t.Fatal(err)
	}

	near("after a restart", "n1", -time.Hour, -time.Hour)
	set("n1", harness.Skew{Drift: 100})
	near("drifting", "n1", 100*time.Second, time.Hour)
	set("n1", harness.Skew{Offset: time.Hour, Strobe: 200 * time.Millisecond})
	near("strobe, wrong", "n1", time.Hour, time.Hour)
	near("strobe, right", "n1", 0, 0)
	set("n1", harness.Skew{Drift: -1})
	near("frozen", "n1", -time.Hour, -time.Second)
	set("n1", harness.Skew{})
	near("right again", "n1", 0, 0)
	if err := c.Skew(ctx, "n1", harness.Skew{Drift: -2}); err == nil {
		t.Error("a clock was made to run backwards")
	}
	if err := c.Skew(ctx, "n9", harness.Skew{}); err == nil {
		t.Error("an unknown node was skewed")
	}
}

// awaitClockOffset waits until a node's clock offset, rounded to minutes, equals want.
func awaitClockOffset(t *testing.T, c harness.Cluster, when string, n harness.NodeID, want time.Duration) {
	t.Helper()
	eventually(t, fmt.Sprintf("%s: %s is %s ahead", when, n, want), func() (bool, string) {
		wall, err := wallTimeOf(t.Context(), c, n)
		return err == nil && time.Until(wall).Round(time.Minute) == want, fmt.Sprint(wall, err)
	})
}

func TestClocksOfAttachedNodesAreSkewedAndCleaned(t *testing.T) {
	testmark.Slow(t)
	f := newAttachFixture(t)
	names := f.startContainers(2, func(_ int, s *containerSpec) { s.config.Cmd = s.config.Cmd[:1] })
	ctx, cli, a := t.Context(), f.factory.cli, f.attachAndStart(names...)
	hour := harness.Skew{Offset: time.Hour}

	mustSucceed(t, a.Pause(ctx, "n1"), a.Skew(ctx, "n1", hour), a.Resume(ctx, "n1"))
	awaitClockOffset(t, a, "skewed while paused", "n1", time.Hour)
	awaitClockOffset(t, a, "beside it", "n2", 0)
	mustSucceed(t, a.Pause(ctx, "n1"), a.Skew(ctx, "n1", harness.Skew{}), a.Resume(ctx, "n1"))
	awaitClockOffset(t, a, "healed while paused", "n1", 0)

	mustSucceed(t, a.Kill(ctx, "n1"), a.Skew(ctx, "n1", hour), a.Restart(ctx, "n1"))
	if wall, err := wallTimeOf(ctx, a, "n1"); err == nil && time.Until(wall) < time.Hour/2 {
		t.Error("a restarted node answered before it had its skew")
	}
	mustSucceed(t, cli.ContainerRestart(ctx, names[0], container.StopOptions{}))
	awaitClockOffset(t, a, "restarted by somebody else", "n1", time.Hour)

	// Simulate the death of the harness. n1's sidecar notices it; n2's is killed before it can.
	mustSucceed(t, a.Skew(ctx, "n2", hour))
	sidecar := a.cluster.running.factory.containerName(peer{node: "n2"}, roleClock)
	mustSucceed(t, cli.ContainerPause(ctx, sidecar))
	a.cluster.clocks.close()
	mustSucceed(t, cli.ContainerKill(ctx, sidecar, "KILL"))
	awaitClockOffset(t, a, "without a harness", "n1", 0)
	awaitClockOffset(t, a, "without a sidecar", "n2", time.Hour)
	mustSucceed(t, removeRun(ctx, cli, runName(t))) // as Clean does
	awaitClockOffset(t, a, "cleaned", "n2", 0)
}

func TestClockFaultsAreRefusedWithSharedPIDNamespace(t *testing.T) {
	err := unsupportedFaults([]userContainer{{name: "db", pidNamespace: "host"}}, nil)["clock"]
	if err == nil || !strings.Contains(err.Error(), "--pid host") {
		t.Errorf("got %v, want an error that names the option", err)
	}
}
