package result

import (
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/search/seeds"
)

func TestTallyHasTheWorstVerdictOfItsSeeds(t *testing.T) {
	report := func(v harness.Verdict) seeds.Report {
		return seeds.Report{
			Sum:  1,
			Data: []byte(`{"verdict":"` + string(v) + `","reasons":["because"]}`),
		}
	}

	valid := seeds.Outcome{End: seeds.Passed, Report: report(harness.Valid), Took: time.Second}
	unknown := seeds.Outcome{End: seeds.Passed, Report: report(harness.Unknown)}
	for _, c := range []struct {
		name     string
		outcomes []seeds.Outcome
		want     harness.Verdict
		says     string // expected remark for the last outcome
	}{
		{"nothing", nil, harness.Unknown, ""},
		{"valid", []seeds.Outcome{valid}, harness.Valid, ""},
		{"unknown only", []seeds.Outcome{unknown, unknown}, harness.Unknown, "UNKNOWN: because"},
		{
			"some unknown",
			[]seeds.Outcome{valid, valid, unknown},
			harness.Unknown,
			"UNKNOWN: because",
		},
		{"some unknown, last valid", []seeds.Outcome{unknown, valid}, harness.Unknown, ""},
		{
			"invalid",
			[]seeds.Outcome{valid, {End: seeds.Failed, Report: report(harness.Invalid)}},
			harness.Invalid, "INVALID: because",
		},
		{
			"not run",
			[]seeds.Outcome{{End: seeds.Failed, Report: seeds.Report{Error: "ouch"}}},
			harness.Invalid, "COULD NOT BE RUN: ouch",
		},
		{
			"invalid and diverged",
			[]seeds.Outcome{{
				End: seeds.Failed, Differs: true,
				Report: report(harness.Invalid), Again: &seeds.Report{Sum: 2},
			}},
			harness.Invalid,
			"INVALID: because\n  DIVERGED: it ran twice and gave 1, then 2",
		},
		{"invalid, then crashed", []seeds.Outcome{{
			End: seeds.Failed, Differs: true,
			Report: report(harness.Invalid),
		}}, harness.Invalid, "INVALID: because\n  DIVERGED"},
		{
			"crashed",
			[]seeds.Outcome{valid, {End: seeds.Crashed, Stderr: "panic: ouch"}},
			harness.Invalid, "CRASHED:\n  panic: ouch",
		},
		{
			"hung",
			[]seeds.Outcome{{End: seeds.Hung, Stderr: strings.Repeat("x\n", 99)}},
			harness.Invalid, "HUNG:\n  x",
		},
		{
			"diverged",
			[]seeds.Outcome{valid, {
				End: seeds.Diverged, Differs: true,
				Report: report(harness.Valid), Again: &seeds.Report{Sum: 2},
			}},
			harness.Unknown,
			"gave 1, then 2",
		},
	} {
		var tl Tally
		said := ""
		for _, o := range c.outcomes {
			tl.Add(o)
			said = DescribeProblem(o)
		}
		if got := tl.Verdict(Rules{}, true); got != c.want || !strings.Contains(said, c.says) ||
			(said == "") != (c.says == "") {
			t.Errorf("%s: got %s and %q, want %s and %q", c.name, got, said, c.want, c.says)
		}
	}
}

func TestUnknownOKStillNeedsAValidSeed(t *testing.T) {
	unknown := seeds.Outcome{
		End:    seeds.Passed,
		Report: seeds.Report{Data: []byte(`{"verdict":"unknown"}`)},
	}

	valid := seeds.Outcome{
		End:    seeds.Passed,
		Report: seeds.Report{Data: []byte(`{"verdict":"valid"}`)},
	}

	var tl Tally
	tl.Add(unknown)
	if got := tl.Verdict(Rules{UnknownOK: true}, true); got != harness.Unknown {
		t.Errorf("one unknown seed alone: got %s; want unknown", got)
	}

	tl.Add(valid)
	if got := tl.Verdict(Rules{UnknownOK: true}, true); got != harness.Valid {
		t.Errorf("an unknown and a valid one: got %s", got)
	}
}

func TestHangReportShowsGoroutinesBlockedOnAMutex(t *testing.T) {
	const idle, stuck = "goroutine 1 [select (durable), synctest bubble 1]:\nidle()",
		"goroutine 2 gp=0x1 [sync.Mutex.Lock, synctest bubble 1]:\nstuck()"
	for in, want := range map[string]string{
		"SIGQUIT: quit\n\n" + idle + "\n\n" + stuck + "\n\n" + idle: stuck,
		"SIGQUIT: quit\n\n" + idle:                                  "SIGQUIT: quit\n\n" + idle,
		"panic: in a Mutex.":                                        "panic: in a Mutex.",
	} {
		if got := timeStallingGoroutines(in); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// A short run may miss a required event, but some seed of the search must show it.
func TestRequiredEventsAreCheckedAcrossSeeds(t *testing.T) {
	outcome := func(text string) seeds.Outcome {
		return seeds.Outcome{End: seeds.Passed, Report: seeds.Report{Data: []byte(text)}}
	}
	thin := outcome(`{"verdict":"unknown","reasons":["it never happened"],"thin":true,"missing":["cart: hinted"]}`)
	full := outcome(`{"verdict":"valid","seen":["cart: hinted"]}`)
	other := outcome(`{"verdict":"valid","seen":["register: repaired"]}`)
	for _, c := range []struct {
		name     string
		outcomes []seeds.Outcome
		want     harness.Verdict
		never    int
	}{
		{"one lacks what another shows", []seeds.Outcome{thin, full}, harness.Valid, 0},
		{"nobody shows it", []seeds.Outcome{thin, other}, harness.Unknown, 1},
		{"alone", []seeds.Outcome{thin}, harness.Unknown, 1},
	} {
		var tl Tally
		for _, o := range c.outcomes {
			tl.Add(o)
			if said := DescribeProblem(o); said != "" {
				t.Errorf("%s: said %q, want no remark", c.name, said)
			}
		}
		if got := tl.Verdict(Rules{}, true); got != c.want || len(tl.MissingEvents(Rules{})) != c.never {
			t.Errorf("%s: got %s, %v never; want %s, %d", c.name, got, tl.MissingEvents(Rules{}), c.want, c.never)
		}
	}
}
