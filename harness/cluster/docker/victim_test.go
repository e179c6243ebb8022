package docker

import (
	"bufio"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/cluster/clustertest"
	"cartwheel/internal/ctxtime"
	"cartwheel/internal/testmark"
)

// TestHelperStartsAClusterAndWaits is not a test: it is the process that the next one kills.
func TestHelperStartsAClusterAndWaits(t *testing.T) {
	run := os.Getenv("CARTWHEEL_TEST_VICTIM")
	if run == "" {
		t.Skip("runs as a child of TestKilledRunsAreCleanedUp")
	}

	o := quietOptions(t, run)
	o.Nodes = 2
	fmt.Println("victim begins")
	c := startCluster(t, o)
	fmt.Println("victim is ready")
	if os.Getenv("CARTWHEEL_TEST_BUSY") == "" {
		_, _ = io.Copy(io.Discard, os.Stdin) // until killed
	}

	for { // one fault after the other, until killed
		injectEveryFault(t, c)
	}
}

// injectEveryFault injects and heals a fault of every kind.
func injectEveryFault(t *testing.T, c *Cluster) {
	t.Helper()
	ctx, n, all := t.Context(), c.Nodes()[0], clustertest.AllLinks(c.Nodes())
	for _, step := range []func() error{
		func() error { return c.Cut(ctx, "f1", all) },
		func() error { return c.Pause(ctx, n) },
		func() error { return c.Kill(ctx, n) },
		func() error { return c.Shape(ctx, "f2", all, harness.Shape{Loss: 0.5}) },
		func() error { return c.Shape(ctx, "f3", all, harness.Shape{Delay: time.Millisecond}) },
		func() error { return c.Restart(ctx, n) },
		func() error { return c.Skew(ctx, n, harness.Skew{Offset: time.Hour}) },
		func() error { return c.InjectDiskFault(ctx, n, harness.DiskFault{Slow: time.Millisecond}) },
		func() error { return c.Mend(ctx, "f1") },
		func() error { return c.Unshape(ctx, "f2") },
		func() error { return c.Unshape(ctx, "f3") },
		func() error { return c.HealDiskFault(ctx, n) },
		func() error { return c.Terminate(ctx, n) },
		func() error { return c.Restart(ctx, n) },
	} {
		if err := step(); err != nil {
			t.Fatal(err)
		}
	}
}

// A killableRun is a process that runs a cluster, to be killed.
type killableRun struct {
	cmd   *exec.Cmd
	lines *bufio.Scanner
}

func startKillableRun(t *testing.T, run string, env ...string) killableRun {
	t.Helper()
	child := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestHelperStartsAClusterAndWaits$", "-test.v")
	child.Env = append(append(os.Environ(), "CARTWHEEL_TEST_VICTIM="+run), env...)
	if _, err := child.StdinPipe(); err != nil {
		t.Fatal(err)
	}

	out, err := child.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := child.Start(); err != nil {
		t.Fatal(err)
	}
	return killableRun{child, bufio.NewScanner(out)}
}

// awaitOutput reads the run's output until a line contains words.
func (r killableRun) awaitOutput(t *testing.T, words string) {
	t.Helper()
	var output []string
	for r.lines.Scan() {
		if output = append(output, r.lines.Text()); strings.Contains(r.lines.Text(), words) {
			return
		}
	}
	_ = r.cmd.Wait()
	t.Fatalf("the victim did not say %q but:\n%s", words, strings.Join(output, "\n"))
}

// kill sends SIGKILL and waits for the process.
func (r killableRun) kill(t *testing.T) {
	t.Helper()
	if err := r.cmd.Process.Kill(); err != nil {
		t.Fatal(err)
	}
	_ = r.cmd.Wait() // the error only reports the kill
}

func TestKilledRunsAreCleanedUp(t *testing.T) {
	needEngine(t)
	run := runName(t)
	live := quietOptions(t, run+"-live")
	live.Nodes = 1
	survivor := startCluster(t, live)

	child := startKillableRun(t, run)
	child.awaitOutput(t, "victim is ready")
	if _, err := Clean(t.Context(), Scope{}); err != nil {
		t.Fatal(err)
	}
	if left := leftoversOf(t, run); len(left.containers) != 4 || len(left.networks) != 1 || len(left.volumes) != 2 {
		t.Errorf("before the kill: got %+v, want 4 containers, 1 network, 2 volumes: "+
			"a live run was cleaned away", left)
	}
	child.kill(t)
	done, err := Clean(t.Context(), Scope{})
	if err != nil {
		t.Fatal(err)
	}
	if left := leftoversOf(t, run); !left.isEmpty() {
		t.Errorf("left behind: %+v; want nothing", left)
	}
	if done.Runs < 1 || done.Containers < 4 {
		t.Errorf("got %+v, want at least the killed run's 4 containers", done)
	}
	awaitResponse(t, survivor.Address("n1")) // the live run is unaffected
}

// A bystanderCluster is a cluster with one blocked link that keeps running while other runs are
// killed.
type bystanderCluster struct {
	cluster *Cluster
	cut     harness.Link
	has     inventory
}

func newBystander(t *testing.T) bystanderCluster {
	t.Helper()
	o := quietOptions(t, runName(t)+"-live")
	o.Nodes = 2
	b := bystanderCluster{cluster: startCluster(t, o), cut: harness.Link{From: "n1", To: "n2"}}
	if err := b.cluster.Cut(t.Context(), "f1", []harness.Link{b.cut}); err != nil {
		t.Fatal(err)
	}
	b.has = leftoversOf(t, o.Run)
	return b
}

// checkUnharmed checks that the bystander still has its objects, serves, and blocks only its one
// link.
func (b bystanderCluster) checkUnharmed(t *testing.T) {
	t.Helper()
	if now := leftoversOf(t, b.cluster.opts.Run); len(now.containers) != len(b.has.containers) ||
		len(now.volumes) != len(b.has.volumes) || len(now.networks) != 1 {
		t.Errorf("the live run has %+v, had %+v; want as many containers and volumes, and one network", now, b.has)
	}
	awaitResponse(t, b.cluster.Address("n1"))
	back := harness.Link{From: b.cut.To, To: b.cut.From}
	if got, err := b.cluster.Probe(t.Context(), []harness.Link{b.cut, back}); err != nil || got[b.cut] || !got[back] {
		t.Errorf("the live run's cut: got %v, %v; want %v closed alone", got, err, b.cut)
	}
}

// The test kills runs during start-up and during faults of every kind. Clean must remove what they
// leave, and must not affect another running cluster.
func TestCleanRemovesRunsKilledAtRandomTimes(t *testing.T) {
	needEngine(t)
	testmark.Slow(t)

	t.Parallel() // can overlap with the other kill test: clean removes any dead run's objects
	beside := newBystander(t)
	seed := rand.Uint64()
	t.Logf("seed %d", seed)

	r := rand.New(rand.NewPCG(seed, 0))
	for i := range 6 {
		run := fmt.Sprintf("%s-%d", runName(t), i)
		k := startKillableRun(t, run, "CARTWHEEL_TEST_BUSY=1")
		k.awaitOutput(t, "victim begins")
		most := time.Second // kill it during start-up
		if i%2 == 1 {
			k.awaitOutput(t, "victim is ready")
			most = 3 * time.Second // kill it during its faults
		}

		moment := time.Duration(r.Int64N(int64(most)))
		ctxtime.Sleep(t.Context(), moment)
		k.kill(t)
		before := leftoversOf(t, run)

		// The engine may still be creating an object that the first clean does not see.
		eventually(t, fmt.Sprintf("run %d, killed after %s, leaves nothing", i, moment), func() (bool, string) {
			if _, err := Clean(t.Context(), Scope{}); err != nil {
				t.Fatal(err)
			}
			left := leftoversOf(t, run)
			return left.isEmpty(), fmt.Sprintf("%+v", left)
		})
		t.Logf("killed after %s: %d containers, %d networks, %d volumes were left",
			moment, len(before.containers), len(before.networks), len(before.volumes))
	}
	beside.checkUnharmed(t)
}
