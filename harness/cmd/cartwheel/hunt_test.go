package main

import (
	"bufio"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"cartwheel/internal/testmark"
)

// lossyHuntArgs returns the arguments of a hunt with short runs, most of which lose a write.
func lossyHuntArgs(folder string, more ...string) []string {
	return slices.Concat([]string{
		"hunt", "--workload=cart-lww", "--nemesis=none", "--time=1s", "--rate=100", "--nodes=3",
		"--seeds=6", "--shrink=0", "--workers=1", "--folder=" + folder,
	}, more)
}

// mustExitWith runs a command, checks its exit code and output, and returns the output without the
// report's path.
func mustExitWith(t *testing.T, want int, says string, args ...string) string {
	t.Helper()
	code, out, stderr := cartwheel(nil, args...)
	if code != want || !strings.Contains(out+stderr, says) {
		t.Fatalf("%q: got exit code %d, want %d and %q:\n%s%s", args, code, want, says, out, stderr)
	}
	out, _, _ = strings.Cut(out, "report: ")
	return out
}

func TestHuntResultIsTheSameWhenSplitOrResumed(t *testing.T) {
	testmark.Slow(t)
	t.Setenv(beCartwheel, "1")
	whole := mustExitWith(t, exitInvalid, "6 of 6 seeds", lossyHuntArgs(t.TempDir())...)

	dir := t.TempDir()
	mustExitWith(t, exitValid, "3 seeds from 3", lossyHuntArgs(dir, "--part=1", "--parts=2")...)
	mustExitWith(t, exitInvalid, "missing part numbers: 0", "hunt", "merge", dir)
	mustExitWith(t, exitUsage, "--time=2s", lossyHuntArgs(dir, "--part=1", "--parts=2", "--time=2s")...)
	if err := os.WriteFile(filepath.Join(dir, "part-0.json"), []byte("{"), 0o644); err != nil {
		t.Fatal(err)
	}
	mustExitWith(t, exitValid, "truncated", lossyHuntArgs(dir, "--part=0", "--parts=2")...)
	if got := mustExitWith(t, exitInvalid, "hunt.html", "hunt", "merge", dir); got != whole {
		t.Errorf("in two parts: got\n%swant\n%s", got, whole)
	}

	for _, signal := range []syscall.Signal{syscall.SIGKILL, syscall.SIGTERM} {
		args := lossyHuntArgs(t.TempDir())
		signalOnOutput(t, "first of its kind", signal, args)
		if got := mustExitWith(t, exitInvalid, "", args...); got != whole {
			t.Errorf("%v: got\n%swant\n%s", signal, got, whole)
		}
	}
}

func TestSimulatedHuntEndsEarlyOnRequest(t *testing.T) {
	t.Setenv(beCartwheel, "1")
	for _, flag := range []string{"--fail-fast", "--budget=1ns"} {
		mustExitWith(t, exitInvalid, "1 of 6 seeds tried", lossyHuntArgs(t.TempDir(), flag)...)
	}
}

// signalOnOutput starts a command, and signals it and its workers when it prints a text.
func signalOnOutput(t *testing.T, text string, signal syscall.Signal, args []string) {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), os.Args[0], args...)
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	stderr, err := cmd.StderrPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}

	sent := false
	for lines := bufio.NewScanner(stderr); lines.Scan(); {
		t.Log(lines.Text())
		if !sent && strings.Contains(lines.Text(), text) {
			_, sent = syscall.Kill(-cmd.Process.Pid, signal), true
		}
	}
	if err := cmd.Wait(); !sent {
		t.Fatalf("it never said %q: %v", text, err)
	}
}

func TestHuntReportsTheShapeOfAFailure(t *testing.T) {
	t.Setenv(beCartwheel, "1")
	mustExitWith(t, exitInvalid,
		"put under no fault: 1 of 1 shrunk", lossyHuntArgs(t.TempDir(), "--seeds=3", "--shrink=1")...)
}

func TestHuntRefusesInvalidPartFlags(t *testing.T) {
	for args, says := range map[string]string{
		"--part 1":                     "both --part and --parts",
		"--parts 2":                    "both --part and --parts",
		"--part 2 --parts 2":           "want 0 to 1",
		"--part 0 --parts 0":           "want 1 to 100",
		"--part 0 --parts 101":         "want 1 to 100",
		"--shrink -1":                  "negative",
		"--first 18446744073709551615": "invalid seed range: 100 seeds",
		"--on slurm":                   "want k8s",
		"--on k8s --part 0":            "takes no --part",
		"--pods 3":                     "needs --on k8s",
		"--pod-of 1-2 --parts 3":       "want 0 to 1",
		"merge nowhere":                "no such file",
		"merge .":                      "no part of a hunt",
	} {
		mustExitWith(t, exitUsage, says, strings.Fields("hunt "+args)...)
	}
}
