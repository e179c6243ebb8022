package hunt

import (
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/engine"
	"cartwheel/harness/launch"
	"cartwheel/harness/search/hunt/result"
)

// newHuntWithLog returns a hunt with a log, whose runs the test makes up. Its budget is a minute.
func newHuntWithLog(t *testing.T, user engine.Test) *Hunt {
	h := &Hunt{offer: testOffer(true), abort: func(err error) { t.Error(err) }}
	h.Job.Test, h.Folder, h.Progressf = user, t.TempDir(), t.Logf
	lock, err := result.LockPart(h.Folder, 0)
	if err == nil {
		plan := result.Plan{Seeds: 9, Parts: 1, Budget: time.Minute}
		err = h.openLog(lock, result.Part{Plan: plan}, persistentState{})
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = errors.Join(h.log.Close(), lock.Close()) })
	return h
}

// endedAttempt returns an attempt with a verdict and some faults.
func endedAttempt(r round, v harness.Verdict, faults ...harness.FaultRecord) *attempt {
	res := harness.Result{Verdict: v, Reasons: []string{"why"}, Faults: faults, Stats: harness.Stats{OK: 1}}
	res.Plan.Workload = r.Workload
	return &attempt{round: r, observer: newHistoryObserver(r), Result: res}
}

func searchRoundWith(nemesis string) round {
	return round{Purpose: forSearch, Workload: "unique", Nemesis: nemesis}
}

// joinRecord returns a join that has completed, or has run out of time.
func joinRecord(took time.Duration, completed bool) harness.FaultRecord {
	f := harness.FaultRecord{Fault: harness.Fault{Kind: "membership", Name: "join"}}
	f.Evidence.Changes = []harness.MemberChange{
		{Name: "join", Node: "n4", Ended: took, Completed: completed, Pending: !completed},
	}
	return f
}

var refusedJoin = harness.FaultRecord{Fault: harness.Fault{Kind: "membership", Name: "join"}}

func TestOnlyWhatTheHuntOrTheMachineHasSpoiledIsRepeated(t *testing.T) {
	large := func(a *attempt) { a.round.ValueSize = "500KB" }
	overloaded := func(a *attempt) { a.observer.overloaded.Store(true) }
	for i, c := range []struct {
		userSize string
		spoil    func(*attempt)
		cause    string
	}{
		{"", large, "values of 500000 bytes"},
		{"500KB", large, ""},
		{"", func(a *attempt) { large(a); a.Verdict = harness.Invalid }, ""},
		{"", func(*attempt) {}, ""},
		{"", func(a *attempt) { overloaded(a); a.observer.failing = map[harness.NodeID]string{"n1": "refused"} }, ""},
		{"", overloaded, "overloaded"},
		{"", func(a *attempt) { overloaded(a); a.ranBesideOtherCluster = true }, "own clusters"},
		{"", func(a *attempt) { a.Faults = append(a.Faults, refusedJoin) }, "membership change"},
	} {
		h, a := newHuntWithLog(t, engine.Test{ValueSize: c.userSize}),
			endedAttempt(searchRoundWith("membership,kill"), harness.Unknown)
		c.spoil(a)
		h.finishAttempt(t.Context(), a)
		r, due := h.planner.nextRepeat()
		if !strings.Contains(r.Limit, c.cause) || due != (c.cause != "") ||
			due && (r.Overlap != engine.OverlapNone || r.Rate != gentleRate || r.ValueSize != "") ||
			strings.Contains(c.cause, "values") != (h.planner.offer.ValueLimit < 500_000) {
			t.Errorf("case %d: want %q, got %+v", i, c.cause, r)
		}
	}
}

func TestUnknownRunCountsUnlessItsRepeatHasAVerdict(t *testing.T) {
	for cut, unknown := range map[bool]int{false: 0, true: 1} {
		h, a := newHuntWithLog(t, engine.Test{}), endedAttempt(searchRoundWith("kill"), harness.Unknown)
		a.observer.overloaded.Store(true)
		h.finishAttempt(t.Context(), a)
		if r, ok := h.planner.next(time.Hour, nil); ok {
			t.Errorf("%+v begins after the budget", r)
		}
		r, _ := h.planner.next(0, nil)
		a = endedAttempt(r, harness.Valid)
		a.cutOff = cut
		h.finishAttempt(t.Context(), a)
		if n := h.log.Part.Tally; n.Seeds != 1 || n.Unknown != unknown || n.Valid != 1-unknown ||
			len(n.Limits) != n.Valid || len(h.log.Part.Groups) != unknown {
			t.Errorf("cut off: %t: got %+v; want 1 seed: %d unknown with a group, %d valid with a limit",
				cut, n, unknown, 1-unknown)
		}
	}
}

func TestChangeThatDidNotFinishIsRepeatedEvenAfterTheBudget(t *testing.T) {
	h := newHuntWithLog(t, engine.Test{})
	h.finishAttempt(t.Context(), endedAttempt(searchRoundWith("membership,kill"), harness.Unknown, refusedJoin))
	if r, ok := h.planner.next(time.Hour, nil); !ok || h.planner.endsWithBudget(r) {
		t.Errorf("got %+v, want a round that cannot be cut off", r)
	}
}

func TestNewFailureDoesNotHideAChangeThatDidNotFinish(t *testing.T) {
	h, a := newHuntWithLog(t, engine.Test{}), endedAttempt(searchRoundWith("membership"), harness.Invalid, refusedJoin)
	a.Findings = []harness.Finding{{Checker: "recency", Verdict: harness.Invalid}}
	h.finishAttempt(t.Context(), a)
	if limits := h.log.Part.Tally.Limits; len(limits) != 1 || !strings.Contains(limits[0], "membership=join") {
		t.Errorf("got %q, want one limit for membership=join", limits)
	}
}

func TestRoundWithoutLoadHasItsFaultsButWritesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newFakeStore()
		_, err := launch.Run(t.Context(), launch.Job{
			Nemesis: "pause", Time: 20 * time.Second,
			ExternalNodes: s, Store: s.describe(), Results: t.TempDir(), Series: new(launch.Series),
			NoLoad: true,
		})
		if err != nil || s.pauses.Load() == 0 || len(s.values) > 0 {
			t.Errorf("got %d pauses, the values %v, and %v; want some pauses, no values and no error",
				s.pauses.Load(), s.values, err)
		}
	})
}

func TestStuckJoinIsAFailureIfItEndsWithoutData(t *testing.T) {
	for _, c := range []struct {
		control    harness.FaultRecord
		name, says string
	}{
		{joinRecord(5*time.Second, true), "stuck-membership-change in join under membership", "it took 5s"},
		{joinRecord(time.Minute, false), "", "check the membership commands"},
		{joinRecord(40*time.Second, true), "", "takes 40s even without data"},
	} {
		h := newHuntWithLog(t, engine.Test{})
		h.finishAttempt(t.Context(),
			endedAttempt(searchRoundWith("membership,kill"), harness.Unknown, joinRecord(time.Minute, false)))
		r, _ := h.planner.next(time.Hour, nil)
		if len(r.Faults) != 1 || r.Purpose != forStuckChange || r.isPartOfSearch() {
			t.Fatalf("the control run is %+v; want one fault, for a stuck change, outside the search", r)
		}

		h.finishAttempt(t.Context(), endedAttempt(r, harness.Unknown, c.control))
		got, err := result.Merge(h.Folder, false)
		if err != nil || len(got.Groups) != 1 || got.Groups[0].Name != c.name || got.Tally.Seeds != 1 ||
			!strings.Contains(got.Groups[0].Problem, c.says) || (got.Verdict == harness.Invalid) != (c.name != "") {
			t.Errorf("want %q, got %s: %+v, %v", c.says, got.Verdict, got.Groups, err)
		}
		if cell := got.Tally.Grid[result.WholeClusterRow]["membership"]; strings.Join(cell.Failures, "") != c.name {
			t.Errorf("the grid has %+v, want the failures %q", cell, c.name)
		}
		if again, _ := splitFaultChoices(h.planner.offer.Faults, "membership"); len(again) > 0 {
			t.Error("the hunt would wait for another join")
		}
	}
}
