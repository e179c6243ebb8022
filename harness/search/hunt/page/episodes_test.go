package page

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"cartwheel/harness"
	"cartwheel/harness/search/hunt/result"
)

func TestEpisodesAreListedWithTheFailedOnesFirst(t *testing.T) {
	r := result.Result{Plan: result.Plan{Target: "shop", Episodes: 366}}
	r.Tally.Tried = map[string]result.Row{
		"fault kill":                {Runs: 4},
		"episode isolate":           {Runs: 1},
		"episode kill":              {Runs: 1, Unknown: 1},
		"episode partition.returns": {Runs: 2, Invalid: 1},
	}

	var got []string
	for _, row := range (huntPage{r}).Episodes() {
		got = append(got, row.Name+" "+string(row.Verdict))
		if row.Sentence == "" {
			t.Errorf("%s has no sentence", row.Name)
		}
	}

	want := []string{
		"partition.returns " + string(harness.Invalid), "kill " + string(harness.Unknown),
		"isolate " + string(harness.Valid),
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("the episodes (-want +got):\n%s", diff)
	}
	if got, want := (huntPage{r}).EpisodeCount(), "3 of 366 episodes"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
