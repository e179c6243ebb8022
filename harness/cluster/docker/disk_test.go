package docker

import (
	"bufio"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
)

// lastSync returns the duration and result of a chatter's last sync, from the fourth line of its
// response.
func lastSync(c harness.Cluster, n harness.NodeID) (took time.Duration, how string, err error) {
	conn, err := net.DialTimeout("tcp", c.Address(n), 5*time.Second)
	if err != nil {
		return 0, "", err
	}
	defer func() { _ = conn.Close() }()

	if err := conn.SetDeadline(time.Now().Add(5 * time.Second)); err != nil {
		return 0, "", err
	}

	lines := bufio.NewReader(conn)
	var line string
	for range 4 {
		if line, err = lines.ReadString('\n'); err != nil {
			return 0, "", err
		}
	}

	var ms int
	_, err = fmt.Sscan(line, &ms)
	_, how, _ = strings.Cut(strings.TrimSpace(line), " ")
	return time.Duration(ms) * time.Millisecond, how, err
}

func TestDiskFaultsArePerNodeAndSurviveRestart(t *testing.T) {
	t.Parallel()
	needEngine(t)
	o := quietOptions(t, runName(t))
	o.Nodes = 2
	c := startCluster(t, o)
	ctx := t.Context()
	if len(c.DiskFaults()) == 0 {
		t.Skip("SKIPPED: processes may not be traced here")
	}

	see := func(when string, n harness.NodeID, want string, least time.Duration) {
		t.Helper()
		eventually(t, fmt.Sprintf("%s: a sync of %s ends with %q after %v", when, n, want, least),
			func() (bool, string) {
				took, how, err := lastSync(c, n)
				return err == nil && strings.Contains(how, want) && took >= least, fmt.Sprint(took, how, err)
			})
	}

	see("at first", "n1", "<nil>", 0)
	for _, f := range []struct {
		fault harness.DiskFault
		want  string
	}{
		{harness.DiskFault{Slow: 300 * time.Millisecond}, "<nil>"},
		{harness.DiskFault{WriteErrors: 1}, "notes: input/output error"},
		{harness.DiskFault{ReadErrors: 1}, "read /data/notes: input/output error"},
		{harness.DiskFault{Full: true}, "no space left on device"},
		{harness.DiskFault{ReadOnly: true}, "read-only file system"},
	} {
		if err := c.InjectDiskFault(ctx, "n1", f.fault); err != nil {
			t.Fatal(err)
		}
		see(fmt.Sprintf("%+v", f.fault), "n1", f.want, f.fault.Slow)
		see("the other", "n2", "<nil>", 0)
		if hit, err := c.DiskFaultHits(ctx, "n1"); err != nil || hit == 0 {
			t.Errorf("%+v: hit %d calls, %v; want at least one", f.fault, hit, err)
		}
	}

	before, err := c.DiskFaultHits(ctx, "n1")
	if err != nil {
		t.Fatal(err)
	}

	for _, step := range []func() error{
		func() error { return c.Kill(ctx, "n1") },
		func() error { return c.Restart(ctx, "n1") },
	} {
		if err := step(); err != nil {
			t.Fatal(err)
		}
	}

	see("after a restart", "n1", "read-only file system", 0)
	if hit, err := c.DiskFaultHits(ctx, "n1"); err != nil || hit <= before {
		t.Errorf("hit %d calls in all and %d before the restart, %v", hit, before, err)
	}
	if err := c.HealDiskFault(ctx, "n1"); err != nil {
		t.Fatal(err)
	}

	see("healed", "n1", "<nil>", 0)
	if hit, err := c.DiskFaultHits(ctx, "n1"); err != nil || hit != 0 {
		t.Errorf("a healed disk has hit %d calls, %v; want none", hit, err)
	}
}

func TestNodeIsHeldAtItsFirstCallAfterAStart(t *testing.T) {
	needEngine(t)
	o := quietOptions(t, runName(t))
	o.Nodes = 2
	c, ctx := startCluster(t, o), t.Context()
	if err := c.Refuses("crash"); err != nil {
		t.Skip("SKIPPED:", err)
	}

	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}

	must(c.Kill(ctx, "n1"))
	must(c.ArmPoint(ctx, "n1", harness.Point{Call: harness.AnyPoint, Starting: true}))
	must(c.Restart(ctx, "n1"))
	eventually(t, "n1 is held where it counts its starts", func() (bool, string) {
		s, err := c.PointStatus(ctx, "n1")
		return s.Held && s.Reached.File == "lives", fmt.Sprint(s.Reached, err)
	})

	serves := func(n harness.NodeID) func() (bool, string) {
		return func() (bool, string) {
			_, _, err := lastSync(c, n)
			return err == nil, fmt.Sprint(err)
		}
	}
	eventually(t, "the other node serves", serves("n2"))
	must(c.Release(ctx, "n1"))
	eventually(t, "n1 serves once it is released", serves("n1"))
}
