package mutation

import (
	"context"
	"strings"
	"testing"

	"cartwheel/harness"
)

func TestAnyViolationDetectsABugFromOutside(t *testing.T) {
	visible, invisible := fakeMutant("M1"), fakeMutant("M2")
	visible.Outside, invisible.Invisible = "register quorum=strict; kill,pause", "nobody calls it"
	o := Options{Mutants: FromOutside([]Mutant{visible, invisible})}

	for verdict, want := range map[harness.Verdict]bool{harness.Invalid: true, harness.Unknown: false} {
		x, tried, err := run(t, t.Context(), o, func(_ context.Context, tr Trial) (harness.Result, error) {
			if tr.Mutant == Control {
				return valid()
			}
			return result(verdict, "replicas", "missing-replica"), nil
		})
		if err != nil || len(x.Mutants) != 1 || x.Mutants[0].Killed != want {
			t.Fatalf("%s: got %+v and error %v, want one row with Killed = %v", verdict, x.Mutants, err, want)
		}
		for _, tr := range tried {
			if tr.Workload != "register quorum=strict" || tr.Nemesis != "kill,pause" {
				t.Errorf("%s ran %q under %q, want its run from outside", tr.Mutant, tr.Workload, tr.Nemesis)
			}
		}
	}
}

func TestPageTellsMissedBugsFromInvisibleOnes(t *testing.T) {
	all, err := Catalogue()
	if err != nil {
		t.Fatal(err)
	}

	visible := FromOutside(all)
	detection := Attempt{Findings: []Report{{"replicas", "missing-replica", 1}}}
	page, err := Published{}.document(Published{Outside: true, Mutants: []Row{
		{Mutant: visible[0], Killed: true, Attempts: []Attempt{{}, detection}},
		{Mutant: visible[1], Attempts: []Attempt{{Verdict: harness.Valid}, {Verdict: harness.Unknown}}},
	}})
	if err != nil {
		t.Fatal(err)
	}

	for _, want := range []string{
		"**From outside, 1 of the ",
		"| replicas: missing-replica, in run 2 of " + visible[0].Outside + " |\n",
		"| **missed** in 2 runs (1 unknown) of " + visible[1].Outside + " |\n",
		"| not measured yet |\n",
		"| invisible: the file's client has no sessions |\n",
	} {
		if !strings.Contains(string(page), want) {
			t.Errorf("the page lacks %q", want)
		}
	}
}
