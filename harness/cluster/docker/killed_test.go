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
	"cartwheel/internal/testmark"
)

// buildCommands builds the cartwheel command and a Ginkgo suite.
func buildCommands(t *testing.T) (cartwheel, suite string) {
	t.Helper()
	dir := t.TempDir()
	cartwheel, suite = filepath.Join(dir, "cartwheel"), filepath.Join(dir, "cart.test")
	for _, build := range [][]string{
		{"go", "build", "-o", cartwheel, "cartwheel/harness/cmd/cartwheel"},
		{"go", "test", "-c", "-o", suite, "cartwheel/workloads/cart"},
	} {
		if output, err := exec.CommandContext(t.Context(), build[0], build[1:]...).CombinedOutput(); err != nil {
			t.Fatalf("%v: %v\n%s", build, err, output)
		}
	}
	return cartwheel, suite
}

// objectsOwnedBy lists the objects of a process's runs, whose names end with its PID.
func objectsOwnedBy(t *testing.T, pid int) (left inventory) {
	t.Helper()
	cli, err := connectEngine(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = cli.Close() }()

	all, err := listObjects(t.Context(), cli, runFilter(""))
	if err != nil {
		t.Fatal(err)
	}

	own := func(from []engineObject) (its []engineObject) {
		for _, o := range from {
			if strings.HasSuffix(o.run, fmt.Sprintf("-%d", pid)) {
				its = append(its, o)
			}
		}
		return its
	}
	return inventory{containers: own(all.containers), networks: own(all.networks), volumes: own(all.volumes)}
}

// The test sends SIGKILL to "cartwheel test" and to a suite at random times between their start
// and the end of their load. "cartwheel clean" must then remove everything, and leave another
// running cluster alone.
func TestCleanRemovesCommandsKilledAtRandomTimes(t *testing.T) {
	needEngine(t)
	testmark.Slow(t)

	t.Parallel() // can overlap with the other kill test: clean removes any dead run's objects
	cartwheel, suite := buildCommands(t)
	beside := newBystander(t)
	seed := rand.Uint64()
	t.Logf("seed %d", seed)
	r := rand.New(rand.NewPCG(seed, 0))
	root, err := findCheckoutRoot("")
	if err != nil {
		t.Fatal(err)
	}

	ran := func(dir string, command ...string) *exec.Cmd {
		cmd := exec.CommandContext(t.Context(), command[0], command[1:]...)
		cmd.Dir = dir
		cmd.Env = append(os.Environ(), "CLUSTER=docker", "SEED=1", "TIME=12s", "RESULTS="+t.TempDir())
		return cmd
	}

	for i := range 4 { // the command or a suite, killed during start-up or after a fault
		var cmd *exec.Cmd
		if i%2 == 1 {
			cmd = ran(filepath.Join(root, "workloads", "cart"), suite, "-ginkgo.label-filter=chaos", "-ginkgo.v")
		} else {
			cmd = ran(root, cartwheel, "test", "--nemesis", "all",
				"--time", "12s", "--seed", fmt.Sprint(i+1), "--results", t.TempDir())
		}

		k := startCommand(t, cmd)
		words, most := "starting docker", 4*time.Second
		if i >= 2 {
			words, most = " injected: ", 10*time.Second
		}

		k.awaitOutput(t, words)
		moment := time.Duration(r.Int64N(int64(most)))
		ctxtime.Sleep(t.Context(), moment)
		pid := cmd.Process.Pid
		k.kill(t)
		before := objectsOwnedBy(t, pid)

		// The engine may still be creating an object that the first clean does not see.
		eventually(t, fmt.Sprintf("run %d, killed %s after it said %q, leaves nothing", i, moment, words),
			func() (bool, string) {
				output, err := ran(root, cartwheel, "clean", "--except-kept").CombinedOutput()
				if err != nil {
					t.Fatalf("clean: %v\n%s", err, output)
				}
				left := objectsOwnedBy(t, pid)
				return left.isEmpty(), fmt.Sprintf("%+v", left)
			})
		t.Logf("killed %s after it said %q: %d containers, %d networks, %d volumes were left",
			moment, words, len(before.containers), len(before.networks), len(before.volumes))
	}
	beside.checkUnharmed(t)
}

// startCommand starts a command so that the test can wait for its output.
func startCommand(t *testing.T, cmd *exec.Cmd) killableRun {
	t.Helper()
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	cmd.Stderr = cmd.Stdout
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	return killableRun{cmd, bufio.NewScanner(out)}
}
