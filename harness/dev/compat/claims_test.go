package compat

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"cartwheel/harness/bridge/bridgetest"
	"cartwheel/harness/target"
)

// The files in these tests are those of testdata/record/claims.sh.

func TestClaimsKeepTheirMeaning(t *testing.T) {
	eachRelease(t, "claims.tar.gz", func(t *testing.T, path string) {
		s, err := target.Named(filepath.Join(unpack(t, path), "store.yaml"))
		if err != nil {
			t.Fatal(err)
		}
		const faults = " map[clock:the manual asks for synchronized clocks]\n"
		for w, want := range map[string]string{
			"2": "quorum 3 2 false true linearizable true 500ms map[]" + faults,
			"1": "eventual 3 1 true true linearizable true 500ms " +
				"map[phantom without faults:the manual warns of w=1]" + faults,
		} {
			settings := map[string]string{"w": w}
			c, err := s.Claims(settings)
			if err != nil {
				t.Fatal(err)
			}
			known, err := s.Known(settings)
			if err != nil {
				t.Fatal(err)
			}
			r := c.Replication
			got := fmt.Sprintln(c.Model, r.N, r.W, r.Sloppy, r.Converges, c.Listings.Model,
				c.Listings.Ordered, c.TTLGranularity, known.Failures, known.Faults)
			if got != want {
				t.Errorf("w=%s: got %q, want %q", w, got, want)
			}
		}
	})
}

func TestRunsWithClaimsAreRead(t *testing.T) {
	t.Parallel()
	eachRelease(t, "claims.tar.gz", func(t *testing.T, path string) {
		dir := unpack(t, path)
		for name, want := range exitCodes(t, dir) {
			checkTestFile(t, filepath.Join(dir, name))
			if out, code := runIn(t, dir, programs(t), nil, "cartwheel", "check", name); code != want {
				t.Errorf("check %s exits with %d, want %d:\n%s", name, code, want, out)
			}
		}
	})
}

// A shop is the release's folder with the target file and the client of a store.
type shop struct {
	*testing.T
	archive string
	dir     string
	env     []string
}

// eachShop runs a test for every release that has a shop, whose client then has these defects.
func eachShop(t *testing.T, defects []string, test func(shop)) {
	eachShopIn(t, "claims.tar.gz", defects, test)
}

// eachShopIn is like eachShop, for the shops in another archive.
func eachShopIn(t *testing.T, archive string, defects []string, test func(shop)) {
	t.Parallel()
	env := []string{bridgetest.Python(t)}
	eachRelease(t, archive, func(t *testing.T, path string) {
		t.Parallel() // a run spends most of its time waiting
		s := shop{t, path, unpack(t, path), env}
		for _, name := range defects {
			if err := os.WriteFile(filepath.Join(s.dir, name), nil, 0o644); err != nil {
				t.Fatal(err)
			}
		}
		test(s)
	})
}

// read returns the text of one of the shop's files.
func (s shop) read(name string) string {
	return strings.Join(lines(s.T, filepath.Join(s.dir, name)), "\n")
}

// expect runs a command of cartwheel, in which STORE stands for the flags that describe the store.
func (s shop) expect(command string, want int, texts ...string) {
	s.Helper()
	if strings.Contains(command, "STORE") || strings.HasPrefix(command, "regress") {
		skipUnlessSampled(s.T, s.archive)
	}

	args := strings.Fields(strings.Replace(command, "STORE", s.read("arguments.txt"), 1))
	out, code := runIn(s.T, s.dir, programs(s.T), s.env, "cartwheel", args...)
	if code != want {
		s.Errorf("%s exits with %d, want %d:\n%s", command, code, want, out)
	}
	for _, text := range texts {
		if !strings.Contains(out, text) {
			s.Errorf("%s does not print %q:\n%s", command, text, out)
		}
	}
}

func TestOptionalFunctionsOfAClientWork(t *testing.T) {
	eachShop(t, nil, func(s shop) {
		command, fields := "--workload scan --time 2s", []string{`"owners":[`, `"listing":{`}
		if !testing.Short() { // values take some seconds to expire
			command, fields = "--workload scan+ttl --time 10s", append(fields, `"ttl":`)
		}
		s.expect("test STORE --seed 7 "+command, 0)
		history := s.read("results/latest/history.jsonl")
		for _, field := range fields {
			if !strings.Contains(history, field) {
				s.Errorf("the history has no %s", field)
			}
		}
	})
}

func TestLocalReadsOfAClientShowMissingCopies(t *testing.T) {
	eachShop(t, []string{"keeps-one-copy"}, func(s shop) {
		s.expect("test STORE --seed 7 --workload unique --time 1s", 1, "fewer than W copies")
	})
}

func TestHuntReadsItsStateAndTheKnownFailures(t *testing.T) {
	eachShop(t, []string{"garbles"}, func(s shop) {
		// The release exited with 0, although the garbled copies leave the claim of W unchecked.
		s.expect("hunt STORE --workload register --time 1s --seeds 1 --shrink 0 "+
			"--known known.yaml --state state.json", 2, "https://example.org/issues/12",
			"(1 with known failures)", "not checked in any run: W = 2")
		// A hunt that cannot read the state counts from 0.
		if state := s.read("state.json"); !strings.Contains(state, `"rounds":2`) {
			s.Errorf("the state does not count the runs of both hunts:\n%s", state)
		}
	})
}

func TestRegressionTestTellsABugFromItsFix(t *testing.T) {
	eachShop(t, []string{"garbles"}, func(s shop) {
		s.expect("regress", 1, "phantom without faults")
		if err := os.Remove(filepath.Join(s.dir, "garbles")); err != nil {
			s.Fatal(err)
		}
		s.expect("regress --count 1", 0, "phantom without faults")
	})
}
