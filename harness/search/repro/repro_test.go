package repro

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/engine"
	"cartwheel/harness/verdict/failure"
)

// fakeRunner returns a runner whose n-th run has an anomaly, "" for none or "?" if it is unknown.
func fakeRunner(anomaly func(c Case, n int) string) Runner {
	n := 0
	return func(_ context.Context, c Case) (harness.Result, error) {
		n++
		return resultWithAnomaly(c.Run, anomaly(c, n)), nil
	}
}

func resultWithAnomaly(r Run, anomaly string) harness.Result {
	res := harness.Result{Verdict: harness.Valid, Plan: harness.Plan{Schedule: r.Faults}}
	for _, f := range r.Faults {
		e := harness.Evidence{Injected: 1, Healed: 2, Probes: []harness.Probe{{}}}
		res.Faults = append(res.Faults, harness.FaultRecord{Fault: f, Evidence: e})
	}
	if anomaly == "?" {
		res.Verdict = harness.Unknown
	} else if anomaly != "" {
		res.Verdict = harness.Invalid
		res.Findings = []harness.Finding{{Verdict: res.Verdict, Counts: map[string]int{anomaly: 1}}}
	}
	return res
}

func lostIf(lost bool) string {
	if lost {
		return "lost"
	}
	return ""
}

func caseUnder(kinds ...string) Case {
	c := Case{Failure: failure.Name("lost", kinds), Test: engine.Test{Time: time.Second}}
	c.Shown, c.Tries = 3, 3
	for _, kind := range kinds {
		c.Faults = append(c.Faults, harness.Fault{Kind: kind})
	}
	return c
}

func TestReproducingTriesLongerAndEarlierRuns(t *testing.T) {
	c := caseUnder("kill")
	c.Earlier = []Run{c.Run}
	for want, anomaly := range map[string]func(Case, int) string{
		"2 of 8 replays":  func(_ Case, n int) string { return lostIf(n%5 == 0) },
		"0 of 20 replays": func(Case, int) string { return "other" },
		"2 of 2 replays":  func(_ Case, n int) string { return []string{"lost", "?", "?"}[n%3] },
		"2 of 2 replays of twice the length": func(c Case, _ int) string {
			return lostIf(len(c.Faults) == 2 && c.Test.Time == 2*time.Second)
		},
		"2 of 2 replays after the earlier runs of its nodes": func(c Case, _ int) string {
			return lostIf(len(c.Earlier) == 1)
		},
	} {
		got, err := fakeRunner(anomaly).Reproduce(t.Context(), c, 2, 20)
		if err != nil || got.String() != "failed again in "+want {
			t.Errorf("got %s and %v, want %s", got, err, want)
		}
	}
}

func TestRareFailureNeedsMoreRunsToCountAsFixed(t *testing.T) {
	for _, row := range [][3]int{{3, 3, 3}, {1, 4, 16}, {1, 20, verifyRunsMax}} {
		if got := (Case{Shown: row[0], Tries: row[1]}).RequiredPasses(); got != row[2] {
			t.Errorf("%v: got %d, want %d", row, got, row[2])
		}
	}

	known := failure.Known{Failures: map[string]string{"old under kill": "r", "lost under kill": "r"}}
	for last, want := range map[string]harness.Verdict{
		"": harness.Valid, "old": harness.Valid, "lost": harness.Invalid, "?": harness.Unknown,
		"other": harness.Valid,
	} {
		run := fakeRunner(func(_ Case, n int) string {
			if n < 5 {
				return ""
			}
			return last
		})
		got, err := run.VerifyFixed(t.Context(), caseUnder("kill"), 5, known)
		others := map[string]string{"old": "{old under kill true }", "other": "{other under kill false }"}
		if got.Verdict != want || fmt.Sprint(got.Others) != "["+others[last]+"]" ||
			errors.Is(err, ErrInconclusive) != (last == "?") {
			t.Errorf("%q: got %+v, %v; want %s", last, got, err, want)
		}
	}
}

// An earlier release has saved the test under a fault that the example lacks, or under another
// kind.
func TestRegressionTestOfAnEarlierReleaseStillFails(t *testing.T) {
	c := caseUnder("kill", "pause")
	c.Faults[0].ID, c.Faults[1].ID = "f1", "f2"
	run := Runner(func(_ context.Context, c Case) (harness.Result, error) {
		res := resultWithAnomaly(c.Run, "lost-write")
		res.Findings[0].Anomalies = []harness.Anomaly{
			{Kind: "lost-write", Faults: []string{"f1"}, Aliases: []string{"expired-early"}},
		}
		return res, nil
	})

	for _, c.Failure = range []string{"lost-write under pause", "expired-early under kill"} {
		got, err := run.VerifyFixed(t.Context(), c, 3, failure.Known{})
		if err != nil || got.Verdict != harness.Invalid {
			t.Errorf("%s: got %+v, %v; want the failure to be back", c.Failure, got, err)
		}
	}
}

func TestKnownFailureWithTheSameSymptomIsToldApartByControlRuns(t *testing.T) {
	for _, row := range []struct {
		listed string
		causes []string // of the store's bugs; "" needs no fault
		want   harness.Verdict
	}{
		{"lost without faults", []string{""}, harness.Unknown},
		{"lost without faults", []string{"a"}, harness.Invalid},
		{"lost without faults", nil, harness.Valid},
		{"lost under b", []string{"b"}, harness.Unknown},
		{"lost under b", []string{"a", "b"}, harness.Invalid},
		{"lost under a", []string{"a"}, harness.Invalid},
	} {
		run := fakeRunner(func(c Case, _ int) string {
			return lostIf(slices.ContainsFunc(row.causes, func(kind string) bool {
				return kind == "" || slices.Contains(failure.FaultKinds(c.Faults), kind)
			}))
		})
		c := caseUnder("a", "b")
		c.Failure = "lost under a"
		known := failure.Known{Failures: map[string]string{row.listed: "r"}}
		if got, err := run.VerifyFixed(t.Context(), c, 3, known); err != nil || got.Verdict != row.want {
			t.Errorf("%+v: got %+v, %v; want %s", row, got, err, row.want)
		}
	}
}

func TestFixedNeedsProofThatTheFailureWasLookedFor(t *testing.T) {
	for want, change := range map[string]func(*Case, *harness.Result){
		"not seen in 1 run;":     func(*Case, *harness.Result) {},
		"no replay has ever":     func(c *Case, _ *harness.Result) { c.Shown = 0 },
		"did not run":            func(_ *Case, r *harness.Result) { r.Findings = r.Findings[:2] },
		"decided nothing: empty": func(_ *Case, r *harness.Result) { r.Findings[2].Unchecked = true },
		`"W = 2", which was violated`: func(_ *Case, r *harness.Result) {
			r.Claims[0].Outcome = harness.ClaimNotChecked
		},
		"only 9 operations":       func(_ *Case, r *harness.Result) { r.Stats.OK = 9 },
		"kill was verified":       func(_ *Case, r *harness.Result) { r.Faults[0].Evidence.Probes = nil },
		`"other" decided nothing`: func(c *Case, _ *harness.Result) { c.Checker, c.Claims = "", nil },
	} {
		c := caseUnder("kill")
		c.Checker, c.Claims, c.Operations = "copies", []string{"W = 2"}, 100
		res := resultWithAnomaly(c.Run, "another")
		res.Stats.OK = 60
		res.Claims = []harness.ClaimResult{{Name: "W = 2", Checker: "copies", Outcome: harness.ClaimHeld}}
		res.Findings = append(res.Findings, harness.Finding{Checker: "other", Verdict: harness.Unknown},
			harness.Finding{Checker: "copies", Verdict: harness.Valid, Summary: "empty"})
		change(&c, &res)
		run := Runner(func(context.Context, Case) (harness.Result, error) { return res, nil })
		got, err := run.VerifyFixed(t.Context(), c, 1, failure.Known{})
		fixed := strings.HasPrefix(want, "not seen")
		if !strings.Contains(fmt.Sprint(got.Why, err), want) || (got.Verdict == harness.Valid) != fixed {
			t.Errorf("want %q, got %+v, %v", want, got, err)
		}
	}
}

func TestCrashIsNotFixedByAnotherCrashOrByASlowerStore(t *testing.T) {
	crashIn := func(site string) harness.Finding {
		a := harness.Anomaly{Kind: "crash", Site: site}
		return harness.Finding{Checker: "crashes", Verdict: harness.Invalid, Anomalies: []harness.Anomaly{a}}
	}

	known := failure.Known{Failures: map[string]string{"crash in accepted": "r"}}
	for _, row := range []struct {
		site      string // of its crashes, after 90 operations
		perSecond int
		want      harness.Verdict
	}{
		{"", 100, harness.Valid},
		{"", 50, harness.Valid},
		{"accepted", 100, harness.Valid},
		{"renamed", 100, harness.Unknown},
		{"f", 50, harness.Invalid},
		{"f", 85, harness.Invalid},
	} {
		c := caseUnder()
		c.Failure, c.Checker, c.Operations = "crash in f", "crashes", 100
		run := Runner(func(_ context.Context, c Case) (harness.Result, error) {
			res := resultWithAnomaly(c.Run, "")
			res.Stats.OK = row.perSecond * int(c.Test.Time.Seconds())
			res.Findings = []harness.Finding{{Checker: "crashes", Verdict: harness.Valid}}
			if row.site != "" && res.Stats.OK > 90 {
				res.Verdict, res.Findings[0] = harness.Invalid, crashIn(row.site)
			}
			return res, nil
		})
		if got, err := run.VerifyFixed(t.Context(), c, 3, known); err != nil || got.Verdict != row.want {
			t.Errorf("%+v: got %+v, %v; want %s", row, got, err, row.want)
		}
	}
}

func TestFileHasNoPathOfItsMachineAndIsValidated(t *testing.T) {
	c := caseUnder("/ci/f.sh")
	c.Test.Nemesis, c.Faults[0] = "kill,/ci/f.sh", harness.Fault{Kind: "script", Name: "/ci/f.sh"}
	c.Test.Where = harness.Where{Dir: "/ci", Client: "sh /ci/c.sh", Compose: []string{"/ci"}}
	c.Earlier = []Run{c.Run}
	text := string(c.WithoutLocalPaths().Encode())
	if got, err := Decode([]byte("\ufeff" + text)); err != nil || got.Test.Client != "sh ./c.sh" ||
		got.CheckCanFail() != nil || strings.Contains(text, "/ci") {
		t.Errorf("got %v for %s, want a case that can fail, with relative paths", err, text)
	}

	for _, edited := range []Run{{Test: c.Test}, {Faults: c.Faults}} {
		if (Case{Failure: c.Failure, Run: edited}).CheckCanFail() == nil {
			t.Errorf("%+v would always pass", edited)
		}
	}

	for _, bad := range []string{
		text + "}", "{,",
		"", "{}", text + text, text[:len(text)/2], strings.Replace(text, "seed", "sed", 1),
		strings.Replace(text, " under ", "", 1), strings.Replace(text, `"shown": 3`, `"shown": 4`, 1),
	} {
		if _, err := Decode([]byte(bad)); !errors.Is(err, engine.ErrInvalid) {
			t.Errorf("got %v for %s, want ErrInvalid", err, bad)
		}
	}
}

func TestEarlierRunThatFailsUnderAnotherFaultDecidesNothing(t *testing.T) {
	run := Runner(func(context.Context, Case) (harness.Result, error) {
		return resultWithAnomaly(caseUnder("kill").Run, "lost"), errors.New("earlier run 1 of 1 is invalid")
	})
	if got, _ := run.VerifyFixed(t.Context(), caseUnder("pause"), 1, failure.Known{}); got.Verdict != harness.Unknown {
		t.Errorf("got %+v, want an unknown verdict", got)
	}
}

func FuzzDecode(f *testing.F) {
	f.Add(caseUnder("kill").Encode())
	f.Fuzz(func(t *testing.T, data []byte) {
		c, err := Decode(data)
		if err != nil {
			return
		}
		if again, err := Decode(c.Encode()); err != nil || again.Failure != c.Failure {
			t.Errorf("got %+v and %v, want %+v", again, err, c)
		}
	})
}

func TestCaseWhoseNodeCrashedByItselfCanBeRun(t *testing.T) {
	crashing := func(_ context.Context, c Case) (harness.Result, error) {
		res := resultWithAnomaly(c.Run, "lost")
		res.Faults = []harness.FaultRecord{{Fault: harness.Fault{Kind: "kill", Name: harness.OwnCrash}}}
		return res, nil
	}

	res, _ := crashing(t.Context(), Case{})
	saved, err := CaseOf(res, engine.Test{Time: time.Second}, "lost")
	saved.Shown, saved.Tries = 3, 3
	c, unread := Decode(saved.Encode())
	if err := errors.Join(err, unread, c.CheckCanFail()); err != nil {
		t.Fatal(err)
	}
	if c.Failure != "lost under kill" || !c.NeedsSpontaneousCrash() {
		t.Errorf("got %+v, want \"lost under kill\" with the node's own crash", c)
	}

	fixed := fakeRunner(func(Case, int) string { return "" })
	for want, run := range map[harness.Verdict]Runner{harness.Invalid: crashing, harness.Valid: fixed} {
		if got, err := run.VerifyFixed(t.Context(), c, 3, failure.Known{}); err != nil || got.Verdict != want {
			t.Errorf("got %+v and %v, want %s", got, err, want)
		}
	}
}

func TestCaseIgnoresItsSymptomInOtherWorkloads(t *testing.T) {
	run := caseUnder("kill").Run
	run.Test.Workload = "set+unique"
	lostIn := func(workloads ...string) harness.Result {
		res := resultWithAnomaly(run, "lost")
		f := res.Findings[0]
		res.Plan.Workload, res.Findings = run.Test.Workload, nil
		for _, workload := range workloads {
			f.Checker, f.Workload = workload+" lasting", workload
			res.Findings = append(res.Findings, f)
		}
		return res
	}

	both := lostIn("set", "unique")
	for _, name := range []string{"lost under kill in unique", "lost under pause in unique"} {
		c, err := CaseOf(both, run.Test, "lost", name)
		c = c.WithChecksOf(both)
		if err != nil || c.Failure != "lost under kill in unique" || c.Checker != "unique lasting" ||
			!c.isShownBy(both) || c.isShownBy(lostIn("set")) {
			t.Errorf("%s: got %+v, %v; want \"lost under kill in unique\"", name, c, err)
		}
		if c.Checker = "set lasting"; !c.isShownBy(lostIn("set")) {
			t.Error("a file of an earlier release can no longer fail")
		}
	}
}

func TestVerifyCountsNoReplayThatMissedItsCrashPoint(t *testing.T) {
	for outcomes, want := range map[string]string{
		"reached":                 "",
		"reached reached missed":  "",
		"missed":                  "no node came to the crash point on entering f0",
		"reached missed":          "no node came to the crash point on entering f1",
		"reached reached removed": "no longer has the function f2",
	} {
		c := caseUnder(slices.Repeat([]string{"crash"}, len(strings.Fields(outcomes)))...)
		var run Runner = func(context.Context, Case) (harness.Result, error) {
			res := resultWithAnomaly(c.Run, "")
			for i, outcome := range strings.Fields(outcomes) {
				record := &res.Faults[i]
				record.Fault.Point = &harness.Point{Function: fmt.Sprint("f", i)}
				switch outcome {
				case "reached":
					record.Evidence.Reached = record.Fault.Point
				case "removed":
					record.Evidence.MissingFunction = record.Fault.Point.Function
				}
			}
			return res, nil
		}

		got, err := run.VerifyFixed(t.Context(), c, 3, failure.Known{})
		if (got.Verdict == harness.Valid) != (want == "") || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: got %s with the error %v, want the error %q", outcomes, got.Verdict, err, want)
		}
	}
}

func TestCaseWithAtLeastIgnoresSmallerOldFailure(t *testing.T) {
	c := caseUnder("kill")
	c.AtLeast = 10

	for violations, want := range map[int]harness.Verdict{2: harness.Valid, 10: harness.Invalid} {
		run := Runner(func(context.Context, Case) (harness.Result, error) {
			res := resultWithAnomaly(c.Run, "lost")
			res.Findings[0].Counts["lost"] = violations
			return res, nil
		})

		if got, err := run.VerifyFixed(t.Context(), c, 3, failure.Known{}); got.Verdict != want || err != nil {
			t.Errorf("with %d violations: got %+v and %v, want %s", violations, got, err, want)
		}
	}
}

func TestCaseThatFailedWithoutItsCrashPointPassesWithoutIt(t *testing.T) {
	runner := func(anomaly string, reachesPoint bool) Runner {
		return func(_ context.Context, c Case) (harness.Result, error) {
			res := resultWithAnomaly(c.Run, anomaly)
			res.Faults[0].Fault.Point = &harness.Point{Function: "flush"}
			if reachesPoint {
				res.Faults[0].Evidence.Reached = res.Faults[0].Fault.Point
			}
			return res, nil
		}
	}

	for failedAtPoint, want := range map[bool]harness.Verdict{true: harness.Unknown, false: harness.Valid} {
		saved, err := runner("lost", failedAtPoint).Reproduce(t.Context(), caseUnder("crash"), 3, 3)
		if err != nil {
			t.Fatal(err)
		}

		got, err := runner("", false).VerifyFixed(t.Context(), saved.Case, 3, failure.Known{})
		if got.Verdict != want {
			t.Errorf("failed at its point: %t: got %s and %v, want %s", failedAtPoint, got.Verdict, err, want)
		}
	}
}
