package hunt

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/engine"
	"cartwheel/harness/launch"
	"cartwheel/harness/search/repro"
	"cartwheel/harness/verdict/failure"
)

func TestOldFailuresComeFirstAndThenWhatWasTriedLeast(t *testing.T) {
	for _, least := range []string{"pause=all", "kill=one", "partition=halves"} {
		s := persistentState{Planned: map[string]int{}, Failures: map[string]oldFailure{
			"a without faults": {Run: repro.Run{Test: engine.Test{Workload: "bank"}}},
		}}
		for _, f := range expandFaultChoices(testOffer(true).Faults) {
			if f.String() != least {
				s.Planned[combinationName(f, inTurn.name)] = 19
			}
		}
		p := newTestPlanner(testOffer(true), engine.Test{Time: time.Second}, 0, s)
		old, r := p.passSeed(), round{}
		for r.Pattern != inTurn.name {
			r = p.passSeed()
		}
		if old.Workload != "bank" || r.Nemesis != least {
			t.Errorf("got %s, and then %s; want bank, and then %s", old.Workload, r.Nemesis, least)
		}
	}
}

func TestEverySecondRoundLeavesOutTheFaultsOfAKnownFailure(t *testing.T) {
	p := newTestPlanner(testOffer(true), engine.Test{}, 0, persistentState{})
	p.known.Failures = map[string]string{
		"a under kill": "r", "a under pause": "r", "b under partition": "r", "c without faults": "r",
	}
	count := map[string]int{}
	for seed := range uint64(200) {
		list := p.passDraw().Nemesis
		hasA := engine.ListsFaultKind(list, "kill") || engine.ListsFaultKind(list, "pause")
		hasB := engine.ListsFaultKind(list, "partition")
		count[fmt.Sprint(seed%2 == 1, hasA, hasB)]++
	}

	// Each symptom's faults are searched for the other, and ordinary rounds keep them all.
	if count["true true true"] > 0 || count["true false true"] < 10 || count["true true false"] < 10 ||
		count["false true true"] < 10 {
		t.Errorf("rounds by whether they are controls, and have the faults of a and b: %v", count)
	}
}

func TestExcludingPowerAlsoExcludesItAtCrashPoints(t *testing.T) {
	var h Hunt
	h.Job.Nemesis = "all,-power,-kill=all"
	h.offer.Faults = []launch.FaultChoice{
		{Kind: "power"},
		{Kind: "pause"},
		{Kind: "kill", Names: []string{"one", "all"}},
		{Kind: "crash", Names: []string{"call", "power", "power-all"}},
	}

	if err := h.readKnownFailures(); err != nil {
		t.Fatal(err)
	}

	const want = "[{pause [] false} {kill [one] true} {crash [call] true}]"
	if err := h.excludeFaults(); err != nil || fmt.Sprint(h.offer.Faults) != want {
		t.Errorf("got %v, %v; want %s", h.offer.Faults, err, want)
	}
}

func TestOldFailureKeepsItsLoadButRunsNothingOfItsOwn(t *testing.T) {
	p := newTestPlanner(testOffer(true), engine.Test{}, 0, persistentState{})
	old := repro.Run{Test: engine.Test{
		Where: harness.Where{Client: "./other"}, Workload: "register+unique", Time: time.Minute,
		Rate: 900, Writes: 90, OpsUntil: 7,
	}}
	r, err := p.roundFromOldRun(old)
	if err != nil || r.Client != "" || r.Rate != 900 || r.OpsUntil != 7 || r.Availability != "none" || r.Writes != 90 {
		t.Errorf("got %+v, %v; want the old load without its client", r, err)
	}

	for _, bad := range []repro.Run{
		{Test: engine.Test{Workload: "unique+./other"}},
		{Test: old.Test, Faults: []harness.Fault{{Kind: "script", Name: "./other"}}},
		{Test: old.Test, Faults: []harness.Fault{{Kind: "clock", Name: "strobe"}}},
	} {
		if _, err := p.roundFromOldRun(bad); !strings.Contains(fmt.Sprint(err), "this hunt has no") {
			t.Errorf("%+v: %v, want an error with \"this hunt has no\"", bad, err)
		}
	}
}

func TestOldFailureWithAnEarlierNameOfARollbackIsRepeated(t *testing.T) {
	offer := testOffer(true)
	offer.Faults = []launch.FaultChoice{{Kind: "disk", Names: []string{"rollback"}, NeedsNames: true}}
	p := newTestPlanner(offer, engine.Test{}, 0, persistentState{})
	old := repro.Run{Test: engine.Test{Workload: "register"}, Faults: []harness.Fault{{Kind: "disk", Name: "old"}}}

	if r, err := p.roundFromOldRun(old); err != nil || len(r.Faults) != 1 || r.Faults[0].Name != "old" {
		t.Errorf("got %+v, %v; want the stored fault", r.Faults, err)
	}
}

func TestTargetFileLeavesOutOnlyFaultsThatTheUserDoesNotName(t *testing.T) {
	for list, want := range map[string]string{
		"all":          "[kill=all power]",
		"all,-pause":   "[kill=all pause power]",
		"kill,crash":   "[kill=all power]",
		"power,pause":  "[kill=all]",
		"crash=power":  "[kill=all]",
		"kill=one+all": "[power]",
	} {
		var h Hunt
		h.Job.Nemesis = list
		h.offer.Known = failure.Known{
			Faults:   map[string]string{"power": "r", "kill=all": "r"},
			Failures: map[string]string{"divergent under kill": "r"},
		}
		err := errors.Join(h.readKnownFailures(), h.addKnownOfTarget())
		got := fmt.Sprint(slices.Sorted(maps.Keys(h.known.Faults)))
		if err != nil || got != want || !h.known.Mentions("divergent") {
			t.Errorf("%s: got %+v, %v; want %s", list, h.known, err, want)
		}
	}
}

func TestMostRoundsLeaveOutOnlyTheWorkloadThatCrashesNodes(t *testing.T) {
	p := newTestPlanner(testOffer(true), engine.Test{}, 0, persistentState{})
	p.known.Failures = map[string]string{"crash in main.remove": "r"}
	crashed := harness.Result{Findings: []harness.Finding{{Checker: "crashes", Verdict: harness.Invalid}}}
	count := map[string]int{}
	for range 200 {
		r, res := p.passDraw(), harness.Result{}
		if strings.Contains(r.Workload, "delete") {
			res = crashed
		}
		countNodeFailures(p.tried, &attempt{round: r, Result: res, observer: newHistoryObserver(r)})
		count[r.Workload]++
	}

	if with, without := count["register+unique+delete"], count["register+unique"]; with == 0 ||
		without < 2*with || count["register+delete"]+count["unique+delete"] > 3 {
		t.Errorf("got %v, want most rounds, but not all, to leave out only delete", count)
	}
}

func TestCrashesAreBlamedOnTheWorkloadWhoseRequestsFailedFirst(t *testing.T) {
	seen := newHistoryObserver(round{Workload: "set+ttl"})
	for i, first := range []string{"ttl", "set", "ttl"} {
		_, _ = fmt.Fprintf(seen, `{"kind":"ok","node":"n1","key":"set--a"}
{"kind":"fail","node":"n1","key":"%s--a","error":"EOF"}
{"kind":"fail","node":"n1","key":"set--b","error":"refused"}
{"process":-1,"kind":"ok","action":"inject","fault":{"name":"crashed","nodes":["n1"]}}
`, first)
		if got, want := seen.crashingWorkload(), []string{"", "", "ttl"}[i]; got != want {
			t.Errorf("after %d crashes: got %q, want %q", i+1, got, want)
		}
	}
}

func TestEveryHuntBeginsWithTellingFaults(t *testing.T) {
	o, s := testOffer(true), persistentState{Planned: map[string]int{inTurn.name: 99}}
	o.Repairs = true
	_, o.Faults = splitFaultChoices(o.Faults, "partition") // a long one would come first
	for _, f := range expandFaultChoices(o.Faults) {
		s.Planned[combinationName(f, inTurn.name)] = 99 * int(f.weight()-1)
	}
	r := newTestPlanner(o, engine.Test{}, 0, s).passDraw()
	if r.Pattern != inTurn.name || !slices.Contains(parseFaultList(r.Nemesis), namedFault{"pause", "one"}) {
		t.Errorf("got %s with %s, want %s with pause=one", r.Pattern, r.Nemesis, inTurn.name)
	}
}

func TestShortHuntsMixInAWorkloadThatHasCrashedNodes(t *testing.T) {
	o, mixed := testOffer(true), 0
	o.Repairs = true
	s := persistentState{Planned: map[string]int{
		runCountPrefix + "workload delete":         1,
		nodeFailureCountPrefix + "workload delete": 1,
	}}
	for night := range uint64(3) {
		p := newTestPlanner(o, engine.Test{}, night*100_000, s)
		p.known.Failures = map[string]string{"crash in main.remove": "r"}
		for range 3 {
			mixed += strings.Count(p.passSeed().Workload, "+delete")
		}
		addCounts(s.Planned, p.tried)
	}

	if mixed < 1 || mixed > 2 {
		t.Errorf("%d of 9 rounds had it, want 1 or 2", mixed)
	}
}
