package docker

import (
	"bufio"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"cartwheel/internal/ctxtime"
)

// commandsOf builds the cartwheel command and a Ginkgo suite.
func commandsOf(t *testing.T) (cartwheel, suite string) {
	t.Helper()
	dir := t.TempDir()
	cartwheel, suite = filepath.Join(dir, "cartwheel"), filepath.Join(dir, "cart.test")
	for _, build := range [][]string{
		{"go", "build", "-o", cartwheel, "cartwheel/harness/cmd/cartwheel"},
		{"go", "test", "-c", "-o", suite, "cartwheel/workloads/cart"},
	} {
		if said, err := exec.CommandContext(t.Context(), build[0],
			build[1:]...).CombinedOutput(); err != nil {
			t.Fatalf("%v: %v\n%s", build, err, said)
		}
	}
	return cartwheel, suite
}

// ownedBy lists the objects of a process's runs, whose names end with its PID.
func ownedBy(t *testing.T, pid int) (left inventory) {
	t.Helper()
	cli, err := connect(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = cli.Close() }()
	all, err := list(t.Context(), cli, ours(""))
	if err != nil {
		t.Fatal(err)
	}
	own := func(from []object) (its []object) {
		for _, o := range from {
			if strings.HasSuffix(o.run, fmt.Sprintf("-%d", pid)) {
				its = append(its, o)
			}
		}
		return its
	}
	return inventory{
		containers: own(all.containers), networks: own(all.networks),
		volumes: own(all.volumes),
	}
}

// The test sends SIGKILL to "cartwheel test" and to a suite at random times between their start
// and the end of their load. "cartwheel clean" must then remove everything, and leave another
// running cluster alone.
func TestCleanRemovesCommandsKilledAtRandomTimes(t *testing.T) {
	needEngine(t)
	if testing.Short() {
		t.Skip("SKIPPED: starts and kills many runs")
	}
	t.Parallel() // can overlap with the other kill test: clean removes any dead run's objects
	cartwheel, suite := commandsOf(t)
	beside := newBystander(t)
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	r := rand.New(rand.NewPCG(seed, 0))
	root, err := checkout("")
	if err != nil {
		t.Fatal(err)
	}
	ran := func(dir string, command ...string) *exec.Cmd {
		cmd := exec.CommandContext(t.Context(), command[0], command[1:]...)
		cmd.Dir = dir
		cmd.Env = append(os.Environ(), "CLUSTER=docker", "SEED=1", "TIME=12s",
			"RESULTS="+t.TempDir())
		return cmd
	}
	for i := range 4 { // the command or a suite, killed during start-up or after a fault
		var cmd *exec.Cmd
		if i%2 == 1 {
			cmd = ran(filepath.Join(root, "workloads", "cart"), suite, "-ginkgo.label-filter=chaos",
				"-ginkgo.v")
		} else {
			cmd = ran(root, cartwheel, "test", "--nemesis", "all", "--time", "12s", "--seed",
				fmt.Sprint(i+1), "--results", t.TempDir())
		}
		v := began(t, cmd)
		words, most := "starting docker", 4*time.Second
		if i >= 2 {
			words, most = " injected: ", 10*time.Second
		}
		v.await(t, words)
		moment := time.Duration(r.Int64N(int64(most)))
		ctxtime.Sleep(t.Context(), moment)
		pid := cmd.Process.Pid
		v.kill(t)
		before := ownedBy(t, pid)
		// The engine may still be creating an object that the first clean does not see.
		eventually(t, fmt.Sprintf("run %d, killed %s after it said %q, leaves nothing", i, moment,
			words), func() (bool, string) {
			said, err := ran(root, cartwheel, "clean").CombinedOutput()
			if err != nil {
				t.Fatalf("clean: %v\n%s", err, said)
			}
			left := ownedBy(t, pid)
			return left.empty(), fmt.Sprintf("%+v", left)
		})
		t.Logf("killed %s after it said %q: %d containers, %d networks, %d volumes were left",
			moment, words,
			len(before.containers), len(before.networks), len(before.volumes))
	}
	beside.unharmed(t)
}

// began starts a command so that the test can wait for its output.
func began(t *testing.T, cmd *exec.Cmd) victim {
	t.Helper()
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	cmd.Stderr = cmd.Stdout
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	return victim{cmd, bufio.NewScanner(out)}
}
