package main

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"unicode/utf8"
)

var (
	verdictPrefix = regexp.MustCompile(`(?m)^(VALID|INVALID|UNKNOWN|EXPECTED FAILURE): `)
	commandLine   = regexp.MustCompile(`(?m)^[\w ]+: \S*cartwheel `)
	tableHeader   = regexp.MustCompile(`(?m)^  op +start +took +process +node +operation +result$`)
)

func TestCommandsEndOnOneScreen(t *testing.T) {
	t.Setenv(beCartwheel, "1")
	run, results := staleRun(t), t.TempDir()
	simulated := []string{
		"test", "--cluster", "sim", "--nodes", "3", "--time", "6s", "--seed", "2", "--results", results,
	}
	for name, c := range map[string]struct {
		args     []string
		hasTable bool
	}{
		"valid test":   {append(simulated, "--workload", "register", "--nemesis", "partition,kill"), false},
		"failing test": {append(simulated, "--workload", "cart-lww", "--nemesis", "partition,kill"), true},
		"check":        {[]string{"check", run}, true},
		"replay":       {[]string{"replay", "--results", results, run}, true},
		"shrink":       {[]string{"shrink", "--results", results, run}, true},
		"hunt":         {lossyHuntArgs(filepath.Join(results, "hunt")), false},
	} {
		_, out, stderr := cartwheel(nil, c.args...)
		verdicts := verdictPrefix.FindAllStringIndex(out, -1)
		if len(verdicts) != 1 {
			t.Errorf("%s: got %d verdicts, want one:\n%s%s", name, len(verdicts), out, stderr)
			continue
		}

		screen, height := out[verdicts[0][0]:], 0
		for line := range strings.Lines(screen) {
			width := utf8.RuneCountInString(line) - 1
			if height += (width + 119) / 120; width > 120 && !strings.Contains(line, results) {
				t.Errorf("%s: got a line of %d columns, want at most 120: %s", name, width, line)
			}
		}

		if height > 30 || len(commandLine.FindAllString(screen, -1)) > 3 ||
			tableHeader.MatchString(screen) != c.hasTable {
			t.Errorf("%s: want at most 30 lines, at most 3 commands, and a table: %t; got\n%s", name, c.hasTable, screen)
		}
	}
}

func TestVerbosePrintsWhatTheScreenLeavesOut(t *testing.T) {
	run := staleRun(t)
	_, short, _ := cartwheel(nil, "check", run)
	_, long, _ := cartwheel(nil, "check", "--verbose", run)
	for _, detail := range []string{"\noperations: ", "\nfaults:", "\nVALID    ", "counterexample: "} {
		if strings.Contains(short, detail) || !strings.Contains(long, detail) {
			t.Errorf("want %q only with --verbose, got\n%s\nand\n%s", detail, short, long)
		}
	}
}

// unwrap joins the lines that a screen has wrapped.
func unwrap(out string) string {
	return strings.NewReplacer(" \\\n    ", " ", "\n    ", " ").Replace(out)
}
