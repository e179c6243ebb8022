package page

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"cartwheel/harness"
	"cartwheel/harness/search/hunt/result"
)

func TestValidHuntSaysWhatItHasLeftOut(t *testing.T) {
	r := result.Result{Verdict: harness.Valid, Plan: result.Plan{
		Target:  "shop",
		Offered: []string{"fault crash", "fault kill", "fault clock", "situation a second crash during recovery"},
		Faults:  []string{"crash=call", "crash=start", "crash=cleanup", "kill=one", "kill=all", "clock=bump"},
	}}
	r.Tally.Points.Together = map[string]int{"after writing wal": 2, "after removing wal": 0, "after syncing wal": 0}
	r.Tally.Tried = map[string]result.Row{
		"fault crash": {Runs: 1}, "fault crash=call": {Runs: 1}, "fault kill": {Runs: 1}, "fault kill=one": {Runs: 1},
	}

	want := []string{
		"not tried: fault clock",
		"no run had a second crash during recovery",
		"2 of 3 crash points not tried on all nodes at once: --nemesis crash=each+recovery",
		"not tried within the kinds that ran: --nemesis crash=start+cleanup,kill=all",
	}
	if diff := cmp.Diff(want, huntPage{r}.Scope()[1:]); diff != "" {
		t.Errorf("the lines after the count of runs (-want +got):\n%s", diff)
	}
}

func TestShortHuntSaysWhatBudgetItsFaultsNeed(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*result.Result)
		want   string
	}{
		"one of three kinds":    {func(*result.Result) {}, "4m"},
		"longer than planned":   {func(r *result.Result) { r.Took = 150 * time.Second }, "8m"},
		"a setting":             {func(r *result.Result) { r.Plan.Offered = []string{"setting w=1"} }, "2m"},
		"ended early":           {func(r *result.Result) { r.Took = 20 * time.Second }, ""},
		"busy with its failure": {func(r *result.Result) { r.Tally.Found = 1 }, ""},
		"only episodes":         {func(r *result.Result) { r.Plan.OnlyEpisodes = true }, ""},
		"every kind":            {func(r *result.Result) { r.Plan.Offered = []string{"fault kill"} }, ""},
	} {
		r := result.Result{Took: 50 * time.Second, Plan: result.Plan{
			Budget: time.Minute, Offered: []string{"fault crash", "fault kill", "fault clock"},
		}}
		r.Tally.Tried = map[string]result.Row{"fault kill": {Runs: 3}}
		c.change(&r)

		if _, got, _ := strings.Cut(strings.Join(huntPage{r}.untriedLines(), "\n"), "--budget "); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
