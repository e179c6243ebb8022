package compat

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"cartwheel/harness/verdict/failure"
)

// The files in these tests are those of testdata/record/nights.sh.

func TestPartsOfHuntsOnRealNodesAreMerged(t *testing.T) {
	texts := map[string][]string{
		"valid":      {"2 runs"},
		"unfinished": {"missing part numbers: 0"},
		"garbled":    {"phantom without faults", "2 of 2 runs", "which no client wrote"},
		"etcd":       {"2 of the search", "partition", "cartwheel replay etcd/runs/"},
	}
	eachShopIn(t, "nights.tar.gz", nil, func(s shop) {
		for name, code := range exitCodes(s.T, s.dir) {
			s.expect("hunt merge "+name, code, "report: ")
			s.expect("hunt merge --verbose "+name, code, texts[name]...)
		}
	})
}

const nextNight = "hunt STORE --target ./plain.yaml --workload register --time 1s --seeds 1 " +
	"--first 2 --shrink 0 "

func TestStateRemembersAFailureThatIsGone(t *testing.T) {
	eachShopIn(t, "nights.tar.gz", nil, func(s shop) {
		day := regexp.MustCompile(`\d{4}-\d\d-\d\d`).FindString(s.read("garbled-state.json"))
		// A failure that is not listed would be forgotten some weeks after the recording.
		s.expect(nextNight+"--state garbled-state.json --known garbled-known.yaml", 0,
			"not seen since "+day, "phantom without faults")
	})
}

func TestPrintedListAcceptsItsFailure(t *testing.T) {
	eachShopIn(t, "nights.tar.gz", []string{"garbles"}, func(s shop) {
		s.expect(nextNight+"--known garbled-known.yaml", 0, "phantom without faults", "not fixed yet")
	})
}

func TestPrintedListKeepsAllItsNames(t *testing.T) {
	eachRelease(t, "nights.tar.gz", func(t *testing.T, path string) {
		file := filepath.Join(unpack(t, path), "rows-known.yaml")
		known, err := failure.ReadKnown(file)
		printed := regexp.MustCompile(`"[^"]+"`).FindAllString(strings.Join(lines(t, file), "\n"), -1)
		if err != nil || len(printed) == 0 {
			t.Fatalf("the list has %d names: %v; want some", len(printed), err)
		}
		for _, name := range printed {
			if !slices.Contains(known.Names(), strings.Trim(name, `"`)) {
				t.Errorf("%s is not among %q", name, known.Names())
			}
		}
	})
}
