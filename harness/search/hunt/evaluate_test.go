package hunt

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/dev/noisetest"
	"cartwheel/harness/engine"
	"cartwheel/harness/runner"
	"cartwheel/harness/search/hunt/result"
	"cartwheel/harness/verdict/failure"
)

// huntWithKnownFailures returns a hunt of the workload unique with a list of known failures.
func huntWithKnownFailures(t *testing.T, names ...string) *Hunt {
	h := &Hunt{KnownFile: filepath.Join(t.TempDir(), "known.yaml")}
	h.Workloads = []string{"unique"}
	text := ""
	for _, name := range names {
		text += failure.FormatKnownEntry(name)
	}
	if err := os.WriteFile(h.KnownFile, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	return h
}

func newNames(r result.Result) (names []string) {
	for _, g := range r.Groups {
		if g.Name != "" && r.Plan.Known[g.Name] == "" {
			names = append(names, g.Name)
		}
	}
	return names
}

func TestAcceptedFailureHidesNoOtherWithItsSymptom(t *testing.T) {
	const accepted = "not-linearizable under kill"
	after := func(faults *atomic.Int32) bool { return faults.Swap(0) > 0 }
	for want, second := range map[string]func(*fakeStore, string) bool{
		"":                                func(*fakeStore, string) bool { return false },
		"not-linearizable under pause":    func(s *fakeStore, _ string) bool { return after(&s.pauses) },
		"not-linearizable without faults": func(_ *fakeStore, key string) bool { return strings.HasSuffix(key, "7") },
	} {
		synctest.Test(t, func(t *testing.T) {
			s := newFakeStore()
			s.drops = func(key string) bool { return after(&s.restarts) || second(s, key) }
			r, out := s.hunt(t, huntWithKnownFailures(t, accepted), "kill=one,pause=one", 4)
			if strings.Join(newNames(r), "; ") != want || (r.Verdict == harness.Valid) != (want == "") {
				t.Errorf("want %q, got %s: %+v\n%s", want, r.Verdict, r.Groups, out)
			}
		})
	}
}

func TestGridShowsFailureThatOnlyAReplayHasFound(t *testing.T) {
	for _, onBaseline := range []bool{false, true} {
		kill := harness.FaultRecord{Fault: harness.Fault{ID: "f1", Kind: "kill"}}
		kill.Evidence = harness.Evidence{Injected: 1, Healed: 2, Probes: []harness.Probe{{}}}
		replay := round{Purpose: forComparison, OnBaseline: onBaseline, Workload: "set+unique"}

		a := endedAttempt(replay, harness.Invalid, kill)
		lost := harness.Anomaly{Kind: "lost-write", Near: []string{"f1"}}
		a.Findings = []harness.Finding{
			{Checker: "set lasting", Workload: "set", Verdict: harness.Valid},
			{Checker: "unique lasting", Workload: "unique", Verdict: harness.Invalid, Anomalies: []harness.Anomaly{lost}},
		}

		h := &Hunt{planner: newTestPlanner(testOffer(true), engine.Test{}, 0, persistentState{})}
		e, _ := h.evaluateAttempt(a)

		var want result.Grid
		if !onBaseline {
			want = result.Grid{"unique": {"kill": {Runs: 1, Failed: 1, Failures: []string{"lost-write under kill"}}}}
		}
		if got := e.Summary.Record.Grid; !reflect.DeepEqual(got, want) {
			t.Errorf("on the baseline: %v: got %+v, want %+v", onBaseline, got, want)
		}
	}
}

func TestRunCountsOnlyForTheVariedSettingsThatItHad(t *testing.T) {
	offer := testOffer(true)
	offer.Sizes, offer.Values = []int{3, 5}, map[string][]string{"quorum": {"sloppy", "strict"}}
	h := &Hunt{offer: offer, planner: newTestPlanner(offer, engine.Test{}, 0, persistentState{})}
	h.Progressf = t.Logf

	var plan result.Plan
	h.recordAndPrintOffer(&plan)
	for pattern, want := range map[*faultPattern][]string{
		inTurn:             {"setting nodes=3", "setting quorum=strict"},
		rapidFaultsPattern: {"setting nodes=3", "setting nodes=5", "setting quorum=sloppy", "setting quorum=strict"},
	} {
		r := round{Purpose: forSearch, Pattern: pattern.name}
		r.Nodes, r.Settings = 5, []string{"token=secret", "quorum=sloppy"}
		e, _ := h.evaluateAttempt(endedAttempt(r, harness.Valid))

		isSetting := func(row string) bool { return strings.HasPrefix(row, result.SettingRowName("")) }
		untried := filter(without(plan.Offered, e.Summary.Tried), isSetting)
		if !slices.Equal(untried, want) || !containsAll(plan.Offered, e.Summary.Tried) {
			t.Errorf("%s: got %q tried and %q not tried, want %q not tried", pattern.name, e.Summary.Tried, untried, want)
		}
	}
}

func TestSentencesOfARunDecideNothingInItsEntry(t *testing.T) {
	for name, addBug := range map[string]func(*fakeStore){
		"lost writes":    func(s *fakeStore) { s.drops = func(string) bool { return s.restarts.Swap(0) > 0 } },
		"undone deletes": func(s *fakeStore) { s.undeletes = "d" },
		"hang":           func(s *fakeStore) { s.hangsAt = time.Now().Add(20 * time.Second) },
	} {
		synctest.Test(t, func(t *testing.T) {
			s, h := newFakeStore(), &Hunt{}
			h.Workloads, h.Job.Time = []string{"delete"}, 30*time.Second
			addBug(s)
			s.hunt(t, h, "kill=one", 1)

			kept := filter(h.planner.log, func(e *logEntry) bool {
				return e.Summary != nil && e.Summary.Run != "" && e.Summary.Verdict != harness.Valid
			})
			if len(kept) == 0 {
				t.Fatalf("%s: got only valid runs, want one to judge again", name)
			}

			for _, e := range kept {
				res, err := runner.Stored(filepath.Join(h.Folder, e.Summary.Run))
				if err != nil {
					t.Fatal(err)
				}

				noisetest.ExpectSame(t, res, func(res harness.Result) logEntry {
					a := &attempt{Result: res, round: e.Round, observer: newHistoryObserver(e.Round)}
					again, _ := h.evaluateAttempt(a)
					return again
				})
			}
		})
	}
}

func TestInterruptionLosesNoFailure(t *testing.T) {
	for _, at := range []string{"found not-linearizable", ", new\n"} {
		synctest.Test(t, func(t *testing.T) {
			s, h := newFakeStore(), &Hunt{StateFile: filepath.Join(t.TempDir(), "state.json")}
			h.Workloads = []string{"register"}
			s.drops = func(string) bool { return s.restarts.Load() > 0 }
			r, out, err := s.huntUntil(t.Context(), t, h, "kill=one", 5, at)
			state, _ := readState(h.StateFile, "fake")
			if !errors.Is(err, context.Canceled) || r.Verdict != harness.Invalid || r.Tally.Seeds != 1 ||
				len(state.Failures) == 0 || state.Rounds != 1 {
				t.Fatalf("at %q: got %s, %v, %+v; want a canceled, invalid hunt with its failure saved\n%s",
					at, r.Verdict, err, state, out)
			}
			if _, err := os.Stat(filepath.Join(h.Folder, r.Groups[0].First.Run, "index.html")); err != nil {
				t.Error(err)
			}
		})
	}
}

func TestKnownFailureLeavesTheDoubtsOfItsRun(t *testing.T) {
	run := func(failed string, doubts ...string) *attempt {
		return &attempt{
			Verdict: harness.Invalid, Doubts: doubts, Findings: []harness.Finding{
				{Checker: "own", Verdict: harness.Unknown, Summary: "idle"},
				{Checker: failed, Verdict: harness.Invalid},
			},
		}
	}
	if got := run("sanity", "f1").unknownReasons(); !slices.Equal(got, []string{"f1", "own: idle"}) {
		t.Errorf("got %q, want \"f1\" and \"own: idle\"", got)
	}

	cut := run("sanity", "f1")
	cut.interrupted = true
	if got := append(run("crashes", "f1").unknownReasons(), cut.unknownReasons()...); got != nil {
		t.Errorf("beside a crash, or in a run that was cut off: got %q", got)
	}
}

func TestNextHuntGoesOnShrinkingAFailureThatWasAccepted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const name = "not-linearizable under kill"
		file, sizes := filepath.Join(t.TempDir(), "state.json"), []int{}
		for night, h := range []*Hunt{
			huntWithKnownFailures(t), huntWithKnownFailures(t, name), huntWithKnownFailures(t, name),
		} {
			s := newFakeStore()
			s.drops = func(string) bool { return s.restarts.Swap(0) > 0 }
			h.StateFile, h.First, h.Shrink, h.Job.Time = file, uint64(100*night), 1, 20*time.Second
			h.Budget = []time.Duration{70 * time.Second, time.Hour, time.Hour}[night]
			r, out := s.hunt(t, h, "kill=one", 2)
			state, _ := readState(file, "fake")
			sizes = append(sizes, len(state.Failures[name].Faults))
			if (r.Verdict == harness.Valid) != (night > 0) || strings.Contains(out, "shrunk") != (night < 2) {
				t.Errorf("night %d: got %s, want valid after night 0 and shrinking before night 2\n%s",
					night, r.Verdict, out)
			}
		}

		if sizes[0] < 2 || sizes[1] != 1 {
			t.Errorf("the state had runs with %v faults; want at least 2, and then 1", sizes)
		}
	})
}

func TestOnlyTheChecksThatAFailedNodePreventedAreExcused(t *testing.T) {
	got := markClaimsUncheckable([]harness.ClaimResult{
		{Name: "convergence", Checker: "convergence", Outcome: harness.ClaimNotChecked},
		{Name: "workload scan", Outcome: harness.ClaimNotChecked},
		{Name: "recency", Checker: "recency", Outcome: harness.ClaimHeld},
	})
	if got[0].Missed() || got[0].Outcome != harness.ClaimNotChecked || !got[1].Missed() || got[2].Detail != "" {
		t.Errorf("got %+v, want only the first claim excused", got)
	}
}

func TestOnlyAKnownHangExplainsTimeoutsThatTheCheckerDoubts(t *testing.T) {
	doubted := harness.Result{Verdict: harness.Unknown, Findings: []harness.Finding{
		{Checker: "liveness", Verdict: harness.Unknown, Summary: "it may be waiting for a clock"},
	}}
	for listed, want := range map[string]bool{
		"hang without faults": true, "hang under pause": false, "crash in f": false,
	} {
		h := &Hunt{known: failure.Known{Failures: map[string]string{listed: "r"}}}
		if got := h.blameTimeoutOnKnownHang(doubted); nodesFailed(got) != want || nodesFailed(doubted) {
			t.Errorf("with %s listed: %+v, want failed nodes: %t", listed, got, want)
		}
	}
}

func TestObserverSeesNodesThatStillTimeOut(t *testing.T) {
	for line, want := range map[string]bool{
		`"f":"node-state","result":{"times_out":"reads"}`:                  true,
		`"f":"node-state","result":{"exited":true}`:                        false,
		`"f":"replica-read","error":"no","error_kind":"frequent-timeouts"`: true,
		`"f":"replica-read","error":"connection refused"`:                  false,
	} {
		seen := newHistoryObserver(round{})
		_, _ = seen.Write([]byte(`{"process":-2,"kind":"ok",` + line + "}\n"))
		if seen.timedOut.Load() != want {
			t.Errorf("%s: want %t", line, want)
		}
	}
}

func TestMisspelledKindOfFaultIsPointedOut(t *testing.T) {
	for name, want := range map[string]bool{
		"lost-write under kil": true, "lost-write under kill,new": true,
		"lost-write under kill,upgrade": false, "own under ./cut.sh": false, "crash in f": false,
	} {
		if got := whyInvalidFailureName(name); (got != "") != want {
			t.Errorf("%s: got %q, want a reason: %t", name, got, want)
		}
	}
}

func TestNewFailuresAreShrunkBeforeKnownOnes(t *testing.T) {
	p := newTestPlanner(testOffer(true), engine.Test{}, 0, persistentState{})
	p.part.Plan.Earlier = map[string]result.Seen{"old": {Shrinks: 1}}
	p.part.Plan.Shrink, p.known.Failures = 1, map[string]string{"old": "r", "small": "r"}
	for _, name := range []string{"old", "small", "new", "new"} {
		p.applyEntry(failedRun(name))
	}
	if got := p.roundsToShrink(); len(got) != 2 || got[0].About != "new" || got[1].About != "old" {
		t.Errorf("got %+v, want the new failure and then the old one", got)
	}
}
