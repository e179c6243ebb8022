package report

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/hunt"
)

func TestHuntPageShowsRareFailuresAndEscapesText(t *testing.T) {
	const text = "<script>"
	seed := hunt.Example{Seed: 4711, Repeat: text}
	sample := hunt.Sample{Example: seed, Smallest: hunt.Smallest{Shape: text, Size: text}}
	r := hunt.Result{
		Plan: hunt.Plan{Seeds: 2e6, Parts: 2, Flags: []string{text}}, Build: text,
		Verdict: harness.Invalid, Tally: hunt.Tally{Seeds: 1e6, Failures: 3},
		Problems: []string{"missing parts: 1", text},
		Groups: []hunt.Group{{
			Kind:  hunt.Kind{End: text, Checker: text, What: text},
			Count: 3, First: seed, Says: text, Samples: []hunt.Sample{sample},
		}},
	}
	dir := t.TempDir()
	if err := WriteHunt(dir, r); err != nil {
		t.Fatal(err)
	}
	page, err := os.ReadFile(filepath.Join(dir, HuntFile))
	if err != nil || strings.Contains(string(page), text) {
		t.Fatalf("got %v and\n%s", err, page)
	}
	for _, want := range []string{
		"INVALID", "1000000 of 2000000 seeds", "3 seeds (0.00030%)", "missing parts: 1",
		"1 of 1 shrunk, first seed 4711",
	} {
		if !strings.Contains(string(page), want) || !strings.Contains(HuntText(r), want) {
			t.Errorf("the page or this text lacks %q:\n%s", want, HuntText(r))
		}
	}
}
