package repro

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/internal/engine"
	"cartwheel/internal/search/failure"
)

// fake returns a runner whose n-th run has an anomaly, "" for none or "?" if it is unknown.
func fake(anomaly func(c Case, n int) string) Runner {
	n := 0
	return func(_ context.Context, c Case) (harness.Result, error) {
		n++
		return result(c.Run, anomaly(c, n)), nil
	}
}

func result(r Run, anomaly string) harness.Result {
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

func lostIf(lost bool) string { return map[bool]string{true: "lost"}[lost] }

func caseUnder(kinds ...string) Case {
	c := Case{Failure: failure.Name("lost", kinds), Run: Run{Test: engine.Test{Time: time.Second}}}
	for _, kind := range kinds {
		c.Faults = append(c.Faults, harness.Fault{Kind: kind})
	}
	return c
}

func TestExperimentsFindTheFaultsThatAFailureNeeds(t *testing.T) {
	for _, row := range []struct {
		bugs          []string // each has the kinds that it needs
		unknown, want string
	}{
		{[]string{""}, "", "lost without faults"},
		{[]string{"b"}, "", "lost under b"},
		{[]string{"a", "c"}, "", "lost under a; lost under c"},
		{[]string{"ac"}, "", "lost under a,c"},
		{[]string{"a", "bc"}, "", "lost under a; lost under b,c"},
		{nil, "", "lost under a,b,c?"},
		{[]string{"a"}, "b", "lost under a; lost under a,b,c?"},
	} {
		run := fake(func(c Case, _ int) string {
			has := strings.Join(failure.Kinds(c.Faults), "")
			if strings.ContainsAny(has, row.unknown) {
				return "?"
			}
			return lostIf(slices.ContainsFunc(row.bugs, func(needs string) bool {
				return strings.Trim(needs, has) == ""
			}))
		})
		r := caseUnder("a", "b", "c").Run
		names, err := run.Isolate(t.Context(), r, result(r, "lost"), []string{"lost"})
		var got []string
		for _, n := range names {
			got = append(got, n.Name+map[bool]string{true: "?"}[n.Unsure])
		}
		if err != nil || strings.Join(got, "; ") != row.want {
			t.Errorf("%+v: got %q, %v", row, got, err)
		}
	}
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
		got, err := fake(anomaly).Reproduce(t.Context(), c, 2, 20)
		if err != nil || got.String() != "failed again in "+want {
			t.Errorf("got %s and %v, want %s", got, err, want)
		}
	}
}

func TestARareFailureNeedsMoreRunsToCountAsFixed(t *testing.T) {
	for _, row := range [][3]int{{3, 3, 3}, {1, 4, 16}, {1, 20, verifyMax}} {
		if got := (Case{Shown: row[0], Tries: row[1]}).Runs(); got != row[2] {
			t.Errorf("%v: got %d", row, got)
		}
	}
	known := failure.Known{Failures: map[string]string{"old under kill": "r", "lost under kill": "r"}}
	for last, want := range map[string]harness.Verdict{
		"": harness.Valid, "old": harness.Valid, "lost": harness.Invalid, "?": harness.Unknown,
		"other": harness.Unknown,
	} {
		run := fake(func(_ Case, n int) string { return map[bool]string{true: last}[n >= 5] })
		got, err := run.Verify(t.Context(), caseUnder("kill"), 5, known)
		if got.Verdict != want || errors.Is(err, ErrInconclusive) != (last == "?") {
			t.Errorf("%q: got %+v, %v", last, got, err)
		}
	}
}

func TestAFileHasNoPathOfItsMachineAndIsValidated(t *testing.T) {
	c := caseUnder("/ci/f.sh")
	c.Test.Nemesis, c.Faults[0] = "kill,/ci/f.sh", harness.Fault{Kind: "script", Name: "/ci/f.sh"}
	c.Test.Where = harness.Where{Dir: "/ci", Client: "sh /ci/c.sh", Compose: []string{"/ci"}}
	c.Earlier = []Run{c.Run}
	text := string(c.Portable().Encode())
	if got, err := Decode([]byte("\ufeff" + text)); err != nil || got.Test.Client != "sh ./c.sh" ||
		got.CanFail() != nil || strings.Contains(text, "/ci") {
		t.Errorf("got %v for %s", err, text)
	}
	for _, edited := range []Run{{Test: c.Test}, {Faults: c.Faults}} {
		if (Case{Failure: c.Failure, Run: edited}).CanFail() == nil {
			t.Errorf("%+v would always pass", edited)
		}
	}
	for _, bad := range []string{
		text + "}", "{,",
		"", "{}", text + text, text[:len(text)/2], strings.Replace(text, "seed", "sed", 1),
		strings.Replace(text, " under ", "", 1), strings.Replace(text, `"shown": 0`, `"shown": 1`, 1),
	} {
		if _, err := Decode([]byte(bad)); !errors.Is(err, engine.ErrInvalid) {
			t.Errorf("got %v for %s", err, bad)
		}
	}
}

func TestAnEarlierRunThatFailsUnderAnotherFaultDecidesNothing(t *testing.T) {
	run := Runner(func(context.Context, Case) (harness.Result, error) {
		return result(caseUnder("kill").Run, "lost"), errors.New("earlier run 1 of 1 is invalid")
	})
	if got, _ := run.Verify(t.Context(), caseUnder("pause"), 1, failure.Known{}); got.Verdict !=
		harness.Unknown {
		t.Errorf("got %+v", got)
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
