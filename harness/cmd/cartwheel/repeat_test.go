package main

import (
	"slices"
	"strings"
	"testing"

	"cartwheel/harness"
)

func TestCountRepeatsARunAndPrintsItsFailureRate(t *testing.T) {
	results := t.TempDir()
	code, out, stderr := cartwheel(nil, "test", "--figures", "--count", "2", "--cluster", "sim-ties",
		"--workload", "register-weak", "--nemesis", "partition", "--time", "12s", "--seed", "1", "--results", results)
	if code != exitInvalid {
		t.Fatalf("got exit code %d, want %d:\n%s\n%s", code, exitInvalid, out, stderr)
	}

	for _, want := range []string{
		"run 2 of 2",
		"EXPECTED FAILURE: 2 of 2 runs: 0 valid, 0 unknown, 2 failed as expected",
		"figure repro_rate 1.0000 1",
	} {
		if !strings.Contains(out, want) {
			t.Errorf("no %q in\n%s", want, out)
		}
	}
}

func TestFailureRateExcludesUnknownRuns(t *testing.T) {
	var b strings.Builder
	a := &app{out: &b, showMeasurements: true}
	a.printFailureRate([]harness.Verdict{harness.Valid, harness.Unknown, harness.Invalid, harness.Valid}, 4)
	if want := "figure repro_rate 0.3333 1"; !strings.Contains(b.String(), want) ||
		!strings.Contains(b.String(), "1 unknown") {
		t.Errorf("got %q, want %q", b.String(), want)
	}
}

func TestRepeatsThatEndEarlyAreNotValid(t *testing.T) {
	for ran, want := range map[harness.Verdict]harness.Verdict{
		harness.Valid: harness.Unknown, harness.Invalid: harness.Invalid,
	} {
		a := &app{out: new(strings.Builder)}
		if a.printFailureRate([]harness.Verdict{ran}, 2); a.verdict != want {
			t.Errorf("after 1 %s run of 2: got %s, want %s", ran, a.verdict, want)
		}
	}
}

func TestOnlyManyRunsGetAConfidenceInterval(t *testing.T) {
	for runs, want := range map[int]string{2: "2 invalid, testing the history\n", 10: "between 72.2 % and 100.0 %"} {
		var b strings.Builder
		(&app{out: &b}).printFailureRate(slices.Repeat([]harness.Verdict{harness.Invalid}, runs), runs)
		if !strings.Contains(b.String(), want) || strings.Contains(b.String(), "%") != (runs == 10) {
			t.Errorf("got %q, want %q", &b, want)
		}
	}
}
