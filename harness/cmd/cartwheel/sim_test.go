package main

import (
	"os"
	"strings"
	"testing"
)

// beCartwheel makes this test binary the program: a search starts itself as its workers.
const beCartwheel = "CARTWHEEL_TEST_BE_CARTWHEEL"

func TestMain(m *testing.M) {
	if os.Getenv(beCartwheel) != "" || len(os.Args) == 2 && os.Args[1] == searchName {
		main()
	}
	os.Exit(m.Run())
}

func TestASearchRunsItsSeedsAndSumsUp(t *testing.T) {
	t.Setenv(beCartwheel, "1")
	code, out, stderr := cartwheel(nil, "sim", "--seeds", "4", "--time", "20s", "--rate", "60",
		"--nemesis", "partition", "--workers", "2", "--allow-unknown")
	if code != exitValid || !strings.Contains(out, "VALID: 4 seeds") || !strings.Contains(out,
		"figure sim_seeds_per_minute ") {
		t.Errorf("got exit code %d; output:\n%s\n%s", code, out, stderr)
	}
}

// The weak register must be found out, and the seed be named that does it.
func TestASearchEndsAtAFailureThatCanBeRepeated(t *testing.T) {
	t.Setenv(beCartwheel, "1")
	args := []string{"--workload", "register-weak", "--nemesis", "partition", "--time", "20s"}
	code, out, stderr := cartwheel(nil, append([]string{
		"sim", "--seeds", "40", "--rate", "100",
		"--workers", "1", "--first", "7",
	}, args...)...)
	if code != exitInvalid || !strings.Contains(out, " FOUND, AS IT MUST BE: ") ||
		!strings.Contains(out, "\nFOUND, AS IT MUST BE: ") || strings.Contains(out, "INVALID") ||
		!strings.Contains(out, "not-linearizable") {
		t.Fatalf("got exit code %d; output:\n%s\n%s", code, out, stderr)
	}
	_, repeat, found := strings.Cut(out, "repeat with: bin/cartwheel ")
	repeat, _, _ = strings.Cut(repeat, "\n")
	if !found {
		t.Fatalf("it does not say how to repeat it:\n%s", out)
	}
	if code, out, stderr := cartwheel(nil, append(strings.Fields(repeat), "--results",
		t.TempDir())...); code != exitInvalid {
		t.Errorf("%s: got exit code %d:\n%s\n%s", repeat, code, out, stderr)
	}
}

func TestASearchForNothingIsAUsageError(t *testing.T) {
	for _, args := range [][]string{
		{"--seeds", "0"},
		{"--workload", "nonsense"},
		{"--nemesis", "nonsense"},
		{"extra"},
	} {
		if code, out, stderr := cartwheel(nil, append([]string{"sim"},
			args...)...); code != exitUsage {
			t.Errorf("%v: got exit code %d:\n%s\n%s", args, code, out, stderr)
		}
	}
}
