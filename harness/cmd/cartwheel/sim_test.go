package main

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/spf13/pflag"

	"cartwheel/harness/engine"
	"cartwheel/harness/search"
	"cartwheel/internal/testmark"
)

// If the variable beCartwheel is set, the test binary acts as the cartwheel command. A search
// needs this, because it starts its own binary as workers.
const beCartwheel = "CARTWHEEL_TEST_BE_CARTWHEEL"

func TestMain(m *testing.M) {
	// Child processes for these commands do not inherit the variable.
	if os.Getenv(beCartwheel) != "" ||
		len(os.Args) > 1 && (os.Args[1] == linearizeCommandName || os.Args[1] == "test") {
		main()
	}
	os.Exit(m.Run())
}

func TestSearchRunsItsSeedsAndPrintsASummary(t *testing.T) {
	t.Setenv(beCartwheel, "1")
	code, out, stderr := cartwheel(nil, "sim", "--seeds", "4", "--time", "20s", "--rate", "60",
		"--nemesis", "partition", "--workers", "2", "--allow-unknown", "--figures")
	if code != exitValid || !strings.Contains(out, "VALID: 4 seeds") ||
		!strings.Contains(out, "figure sim_seeds_per_minute ") {
		t.Errorf("got exit code %d, want %d, 4 valid seeds and their rate:\n%s\n%s",
			code, exitValid, out, stderr)
	}
}

const referenceTargetFile = "../../lab/bench/reference.yaml"

// This is a sample of the measurement of false alarms, of which the nightly job runs more seeds.
func TestCheckersOfThirdPartyStoresPassTheReferenceStore(t *testing.T) {
	t.Setenv(beCartwheel, "1")
	code, out, stderr := cartwheel(nil, "sim", "--target", referenceTargetFile,
		"--workload", "all", "--nemesis", "all", "--seeds", "10", "--verbose")
	if code != exitValid || !strings.Contains(out, "VALID: 10 seeds: 10 valid") {
		t.Errorf("got exit code %d, want %d and 10 valid seeds:\n%s\n%s", code, exitValid, out, stderr)
	}

	for _, drawn := range []string{"--episode ", "--overlap ", "quorum=strict", "quorum=sloppy", "copies=hidden"} {
		if !strings.Contains(stderr, drawn) {
			t.Errorf("no seed has %q:\n%s", drawn, stderr)
		}
	}
}

func TestTargetFileOfTheReferenceStoreLacksItsOwnWorkloads(t *testing.T) {
	for target, want := range map[string]bool{"cartwheel": true, referenceTargetFile: false} {
		code, out, stderr := cartwheel(nil, "targets", target)
		if got := strings.Contains(out, "cart-hints"); code != exitValid || got != want {
			t.Errorf("%s: got exit code %d, and cart-hints is listed: %v, want %v:\n%s", target, code, got, want, stderr)
		}
	}
}

func TestSimulationOfATargetFileRepeats(t *testing.T) {
	for _, flags := range []string{
		"--seed 1 --nemesis kill,membership,disk=full --time 10s",
		"--seed 699 --nemesis disk --overlap none --time 20s --workload scan --unusual-keys --set quorum=read-one",
	} {
		results := t.TempDir()
		args := []string{"test", "--cluster", "sim", "--target", referenceTargetFile, "--rate", "15", "--results", results}
		code, out, stderr := cartwheel(nil, append(args, strings.Fields(flags)...)...)
		if code != exitValid || !strings.Contains(out, "N = 3") {
			t.Fatalf("%s: got exit code %d, want %d and the file's claims:\n%s\n%s", flags, code, exitValid, out, stderr)
		}

		code, out, stderr = cartwheel(nil, "replay", "--results", t.TempDir(), filepath.Join(results, "latest"))
		if code != exitValid || !strings.Contains(out, "EQUAL: ") {
			t.Errorf("%s: got exit code %d, want %d and EQUAL:\n%s\n%s", flags, code, exitValid, out, stderr)
		}
	}
}

// The search must detect the weak register's violation, and print a command that reproduces it.
func TestSearchEndsAtAFailureThatCanBeRepeated(t *testing.T) {
	t.Setenv(beCartwheel, "1")
	args := []string{"--workload", "register-weak", "--nemesis", "partition", "--time", "20s"}
	code, out, stderr := cartwheel(nil, append([]string{
		"sim", "--seeds", "40", "--rate", "100",
		"--workers", "1", "--first", "7",
	}, args...)...)
	if code != exitInvalid || !strings.Contains(out, " EXPECTED FAILURE: ") ||
		!strings.Contains(out, "\nEXPECTED FAILURE: ") || strings.Contains(out, "INVALID") ||
		strings.Contains(out, "\nfigure ") || !strings.Contains(out, "violated linearizability") {
		t.Fatalf("got exit code %d, want an expected failure of linearizability, and no figures:\n%s\n%s",
			code, out, stderr)
	}

	_, repeat, found := strings.Cut(out, "repeat with: bin/cartwheel ")
	repeat, _, _ = strings.Cut(repeat, "\n")
	if !found {
		t.Fatalf("it does not say how to repeat it:\n%s", out)
	}
	if code, out, stderr := cartwheel(nil,
		append(strings.Fields(repeat), "--results", t.TempDir())...); code != exitInvalid {
		t.Errorf("%s: got exit code %d; want %d:\n%s\n%s", repeat, code, exitInvalid, out, stderr)
	}
}

func TestSearchUsageErrors(t *testing.T) {
	for _, args := range [][]string{
		{"--seeds", "0"},
		{"--workload", "nonsense"},
		{"--nemesis", "nonsense"},
		{"--cluster", "docker"},
		{"--cluster", "sim-grpc", "--ties"},
		{"--schedule", "nowhere.json"},
		{"--mutant", "M999"},
		{"--target", "etcd"},
		{"extra"},
	} {
		if code, out, stderr := cartwheel(nil, append([]string{"sim"}, args...)...); code != exitUsage {
			t.Errorf("%v: got exit code %d; want %d:\n%s\n%s", args, code, exitUsage, out, stderr)
		}
	}
}

// Replacing "test" with "sim" in a command line gives a search, or an error that explains why not.
func TestSearchAcceptsOrExplainsEveryTestFlag(t *testing.T) {
	ofNodes := []string{
		"availability", "durable-replicas", "allow-damage", "ssh", "ssh-config", "tombstones", "upgrade-from",
		"compose", "service", "without", "data",
		"attach", "capture", "client", "image", "keep", "nodes-at", "port", "promises",
		"quiescent", "ready", "replica-repair",
		"crash-exit", "crash-ignore", "crash-pattern", "keep-data", "log-file",
		"fault-time", "gap-time", "writes", "keys", "value-size", "placement",
		"faults-until", "ops-until",
		"unusual-keys", "overlap", "zones", "atomic-conditions",
		"episode", // a search in simulation draws its own faults
	}
	new(app).testCommand().Flags().VisitAll(func(f *pflag.Flag) {
		for _, command := range []string{"sim", "hunt"} {
			code, _, said := cartwheel(nil, command, "--"+f.Name+"="+f.DefValue, "--help")
			refused := code == exitUsage && strings.Contains(said, f.Name+` is for "cartwheel test"`)
			switch {
			case command == "hunt" && code == exitValid: // it also searches real nodes
			case f.Name == "planted", f.Name == "built": // only cartwheel itself passes them
			case strings.HasPrefix(f.Name, "k8s-") && (refused || command == "hunt"):
			case slices.Contains(ofNodes, f.Name) != refused, !refused && code != exitValid:
				t.Errorf("%s --%s: exit code %d: %s; want only the flags of real nodes refused",
					command, f.Name, code, said)
			}
		}
	})
}

func TestSearchLeavesReportsAndResultsForCI(t *testing.T) {
	testmark.Slow(t)
	t.Setenv(beCartwheel, "1")
	dir := t.TempDir()
	schedule := filepath.Join(dir, "none.json")
	if err := os.WriteFile(schedule, []byte("[]"), 0o600); err != nil {
		t.Fatal(err)
	}

	code, out, stderr := cartwheel(map[string]string{"CARTWHEEL_CLUSTER": "docker"}, "sim",
		"--workload", "cart-lww", "--seed", "7", "--count", "2",
		"--keep-going", "--verbose", "--rate", "200", "--time", "5s", "--schedule", schedule, "--results", dir,
		"--junit", filepath.Join(dir, "junit.xml"), "--summary", filepath.Join(dir, "job.md"))
	if code != exitInvalid || !strings.Contains(stderr, "2 seeds from 7") ||
		!strings.Contains(stderr, "seed 8 failed in ") || !strings.Contains(out, "--schedule") {
		t.Fatalf("got exit code %d, want %d, and seed 8 failed with its schedule:\n%s\n%s",
			code, exitInvalid, out, stderr)
	}

	for file, want := range map[string]string{
		"junit.xml":            `name="found: lost-writes: lost-write"`,
		"job.md":               "- EXPECTED FAILURE: 2 of 2 seeds tried: 0 valid, 0 unknown, 0 failures, 2 expected failures",
		"latest/index.html":    "lost-write",
		"latest/schedule.json": "[]",
	} {
		if text, err := os.ReadFile(filepath.Join(dir, file)); !strings.Contains(string(text), want) {
			t.Errorf("no %q in %s (%v):\n%.2000s", want, file, err, text)
		}
	}
}

func TestHuntFindsASeededBug(t *testing.T) {
	testmark.Slow(t)
	code, out, stderr := cartwheel(nil, "hunt", "--mutant", "M14", "--workload", "cart",
		"--seeds", "2", "--nemesis", "partition", "--shrink", "0", "--results", t.TempDir())
	if code != exitInvalid || !strings.Contains(out, "--mutant M14\n") ||
		!strings.Contains(out, "EXPECTED FAILURE: 2 of 2 seeds") {
		t.Errorf("got exit code %d, want %d, and 2 expected failures of M14:\n%s\n%s",
			code, exitInvalid, out, stderr)
	}
}

func TestLimitOfASeedGrowsWithItsRun(t *testing.T) {
	for _, c := range []struct {
		test engine.Test
		want time.Duration
	}{
		{engine.Test{Time: 30 * time.Second, Nodes: 5, Rate: 15}, time.Minute},
		{engine.Test{Time: 4 * time.Minute, Nodes: 5, Rate: 15}, 4 * time.Minute},
		{engine.Test{Time: 10 * time.Second, Nodes: 5, Rate: 1500}, 15 * time.Minute},
		{engine.Test{Time: time.Hour, Nodes: 5, Rate: 1e9}, 1000 * time.Minute},
	} {
		if got := search.ScaleTimeLimit(c.test, time.Minute); got != c.want {
			t.Errorf("%v at %v a second: %v, want %v", c.test.Time, c.test.Rate, got, c.want)
		}
	}
}
