package page

import (
	"slices"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"cartwheel/harness"
	"cartwheel/harness/search/hunt/result"
)

func screenOf(t *testing.T, r result.Result) string {
	t.Helper()
	var b strings.Builder
	if err := Screen(r).Write(&b); err != nil {
		t.Fatal(err)
	}

	lines := strings.Split(strings.TrimSuffix(b.String(), "\n"), "\n")
	isTooWide := func(line string) bool { return utf8.RuneCountInString(line) > 120 }
	if len(lines) > 30 || slices.ContainsFunc(lines, isTooWide) || strings.Count(b.String(), ": cartwheel ") > 3 {
		t.Errorf("want at most 30 lines of 120 columns and 3 commands, got\n%s", &b)
	}
	return b.String()
}

func TestScreenHasTheTableOfTheFirstFailure(t *testing.T) {
	res := runUnder("kill", "register lost-write b", "set stale-set a")
	lost := slices.IndexFunc(res.Findings, func(f harness.Finding) bool { return len(f.Anomalies) > 0 })
	res.Findings[lost].Anomalies[0].Table = &harness.EvidenceTable{
		Rows: slices.Repeat([]harness.EvidenceRow{{What: "put v1", Result: "ok"}}, 14),
	}

	got := screenOf(t, huntOf("", runUnder(""), res))
	expectInReport(t, got, "INVALID: ", "It <broke>.", "put v1", "stale-set", "report: out/hunt.html", "repeat: ")
	if strings.Count(got, "put v1") != 14 || strings.Contains(got, "no faults  ") || strings.Contains(got, "not tried") {
		t.Errorf("want all 14 rows, and neither the grid nor the untried faults:\n%s", got)
	}
}

func TestScreenOfANoisyHuntKeepsItsSize(t *testing.T) {
	expectInReport(t, screenOf(t, noisyHunt()), "further failures are on the page", "report: ")
}

func TestScreenGivesTheReasonOfUnknownRunsWithItsNumbers(t *testing.T) {
	r := huntOf("", runUnder(""), runUnder("kill", "register lost-write b"))
	r.Groups = append(r.Groups, result.Group{
		End: string(harness.Unknown), What: "fault f# was not verified",
		Count: 1, Problem: "UNKNOWN: fault f2 was not verified",
	})
	expectInReport(t, screenOf(t, r), "unknown in 1 of 2 runs, for example: fault f2 was not verified")
}

func TestScreenOfAValidHuntSaysWhatWasLeftOut(t *testing.T) {
	r := result.Result{Verdict: harness.Valid, Took: 5 * time.Minute, Plan: result.Plan{
		Target: "shop", Budget: 5 * time.Minute, Episodes: 200,
		Offered: []string{"fault kill", "fault clock", "setting copies=2", "situation unusual keys"},
	}}
	r.Tally.Tried = map[string]result.Row{
		"fault kill": {Runs: 2}, "episode kill": {Runs: 1}, "episode pause": {Runs: 1},
	}

	expectInReport(t, screenOf(t, r),
		"not tried: fault clock and setting copies=2", "every setting needs --budget 16m", "no run had unusual keys",
		"ran 2 of 200 episodes (1.0%); at this pace, all need --budget 9h")
}
