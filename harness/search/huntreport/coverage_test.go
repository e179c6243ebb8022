package huntreport

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"cartwheel/harness"
	"cartwheel/harness/search/hunt"
)

func TestValidHuntSaysWhatItHasLeftOut(t *testing.T) {
	r := hunt.Result{Verdict: harness.Valid, Plan: hunt.Plan{
		Target:  "shop",
		Offered: []string{"fault crash", "fault kill", "fault clock", "situation a second crash during recovery"},
		Faults:  []string{"crash=call", "crash=start", "crash=cleanup", "kill=one", "kill=all", "clock=bump"},
	}}
	r.Tally.Points.Together = map[string]int{"after writing wal": 2, "after removing wal": 0, "after syncing wal": 0}
	r.Tally.Tried = map[string]hunt.Row{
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
