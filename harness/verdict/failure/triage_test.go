package failure

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/checker/cause"
	"cartwheel/harness/history/legacy"
)

// failedRun returns a mixed run with faults, whose ids are their kinds.
func failedRun(kinds string, findings ...harness.Finding) harness.Result {
	res := harness.Result{Plan: harness.Plan{Workload: "register+unique"}, Findings: findings}
	for kind := range strings.FieldsSeq(kinds) {
		res.Faults = append(res.Faults, harness.FaultRecord{Fault: harness.Fault{ID: kind, Kind: kind}})
	}
	return res
}

// findingWithAnomaly returns a finding with an anomaly, and the faults that were near it and that
// came later.
func findingWithAnomaly(checker, kind, near, later string) harness.Finding {
	a := harness.Anomaly{Near: strings.Fields(near), Later: strings.Fields(later)}
	a.Kind, a.Site, _ = strings.Cut(kind, " in ")
	return harness.Finding{
		Checker: checker, Workload: legacy.WorkloadOfChecker(checker, "register+unique"),
		Verdict: harness.Invalid, Anomalies: []harness.Anomaly{a},
	}
}

func TestEachInstanceIsNamedByItsOwnEvidence(t *testing.T) {
	const register, unique, stale = "register recency", "unique recency", "stale-read"
	stuck := findingWithAnomaly("liveness", "unrecovered", "kill", "")
	stuck.Anomalies[0].AllRunning = true
	for _, c := range []struct {
		listed, earlier string
		run             harness.Result
		want            string
	}{
		{"", "", failedRun("kill", findingWithAnomaly(register, stale, "", "kill")), "stale-read without faults in register"},
		{"", "pause", failedRun("kill", findingWithAnomaly(register, stale, "", "kill")), "stale-read under pause"},
		{
			"", "", failedRun("", findingWithAnomaly(register, stale, "", ""),
				findingWithAnomaly(unique, stale, "", "")),
			"stale-read without faults",
		},
		{"", "", failedRun("kill pause power", findingWithAnomaly(register, stale, "kill", "power")), "stale-read under kill?"},
		{
			"", "", failedRun("kill pause",
				findingWithAnomaly(register, stale, "kill pause", ""), findingWithAnomaly(unique, stale, "kill", "")),
			"stale-read under kill?",
		},
		{"", "", failedRun("kill power", findingWithAnomaly(unique, "lost-write", "kill power", "")), "lost-write under power?"},
		{
			"", "", failedRun("power disk", findingWithAnomaly("crashes", "unexplained-exit", "power disk", "")),
			"unexplained-exit under disk,power",
		},
		{
			"", "", failedRun("kill membership packet",
				findingWithAnomaly(unique, stale, "kill membership packet", "")),
			"stale-read under kill,membership,packet",
		},
		{
			"", "", failedRun("kill", findingWithAnomaly("crashes", "crash in f", "kill", ""),
				findingWithAnomaly("liveness", "unrecovered", "", "")),
			"crash in f",
		},
		{
			"", "", failedRun("kill", findingWithAnomaly(register, "false-sibling", "kill", ""),
				findingWithAnomaly(register, "too-many-siblings", "kill", ""),
				findingWithAnomaly(unique, "unequal-siblings", "kill", "")),
			"false-sibling under kill; unequal-siblings under kill",
		},
		{
			"crash in f without faults", "", failedRun("kill", findingWithAnomaly("crashes", "crash in f", "kill", "")),
			"known crash in f",
		},
		{
			"stale-read under kill", "", failedRun("kill pause", findingWithAnomaly(register, stale, "pause", "")),
			"known stale-read under kill",
		},
		{
			"stale-read under kill", "pause",
			failedRun("pause kill",
				findingWithAnomaly(unique, stale, "kill", ""), findingWithAnomaly(register, stale, "pause", "kill")),
			"known stale-read under kill; stale-read under pause",
		},
		{
			"stale-read under kill,pause", "kill", failedRun("pause", findingWithAnomaly(register, stale, "pause", "")),
			"stale-read under pause",
		},
		{
			"lost-write under kill", "kill", failedRun("pause", findingWithAnomaly("earlier", "lost-write", "", "")),
			"known lost-write under kill",
		},
		{
			"stale-read without faults in register", "",
			failedRun("kill", findingWithAnomaly(register, stale, "kill", ""),
				findingWithAnomaly(unique, stale, "kill", "")),
			"known stale-read without faults in register?; stale-read under kill",
		},
		{
			"", "", failedRun("kill", findingWithAnomaly("liveness", "unrecovered", "kill", ""),
				findingWithAnomaly("liveness", "hang", "", "kill")),
			"hang without faults",
		},
		{"crash in f", "", failedRun("kill", findingWithAnomaly("crashes", "crash in f", "", ""), stuck), "known crash in f; unrecovered under kill"},
	} {
		triage := Triage{WorkloadIfFaultFree: true}
		if c.listed != "" {
			if err := triage.Known.Add(Item{Failure: c.listed, Reason: "r"}); err != nil {
				t.Fatal(err)
			}
		}

		instances := InstancesInRun(c.run, strings.Fields(c.earlier))
		var got []string
		for _, f := range triage.Classify(instances) {
			got = append(got, map[bool]string{true: "known "}[f.Known]+f.Name+map[bool]string{true: "?"}[f.Unsure])
		}
		if strings.Join(got, "; ") != c.want {
			t.Errorf("with %q listed: got %q, want %q", c.listed, got, c.want)
		}

		// The printed names make the same run known.
		for _, name := range triage.New {
			pasted, err := parseKnown([]byte(FormatKnownEntry(name)))
			if err != nil {
				t.Fatal(err)
			}
			triage.Known.Include(pasted)
		}

		next := Triage{Known: triage.Known}
		if next.Classify(instances); len(next.New) > 0 {
			t.Errorf("after accepting %q, %q is new", triage.New, next.New)
		}
	}
}

func TestEntryHasSeveralNames(t *testing.T) {
	known, err := parseKnown([]byte(FormatKnownEntry("stale-read under kill", "phantom under power")))
	triage := Triage{Known: known}
	got := triage.Classify(InstancesInRun(failedRun("power", findingWithAnomaly("sanity", "phantom", "", "")), nil))
	if err != nil || len(got) != 1 || !got[0].Known || got[0].Name != "stale-read under kill" {
		t.Errorf("got %+v, %v; want the known failure \"stale-read under kill\"", got, err)
	}
	for _, bad := range []string{
		"- {failure: a under b, also: [c], reason: r}", "- {fault: b, also: [a under b], reason: r}",
	} {
		if _, err := parseKnown([]byte(bad)); err == nil {
			t.Errorf("%s was accepted", bad)
		}
	}
}

// lostWriteFinding returns a finding with a lost write, whose explanation names the given faults.
func lostWriteFinding(key, faults string) harness.Finding {
	f := findingWithAnomaly("unique lasting", "lost-write", faults, "")
	a := &f.Anomalies[0]
	a.Key, a.Ops, a.Faults = key, []int{1}, append([]string{}, a.Near...)
	return f
}

func TestNameAgreesWithItsExample(t *testing.T) {
	early, late := lostWriteFinding("early", ""), lostWriteFinding("late", "partition")
	for want, res := range map[string]harness.Result{
		"lost-write without faults in unique: early": failedRun("partition", early),
		"lost-write under partition: late":           failedRun("partition", early, late),
		"lost-write under pause: k":                  failedRun("pause partition", lostWriteFinding("k", "pause")),
	} {
		released := []string{"lost-write under partition", "lost-write under kill"}
		for _, before := range [][]string{nil, released} {
			triage := Triage{WorkloadIfFaultFree: true, New: before}
			got := triage.Classify(InstancesInRun(res, nil))
			if len(got) != 1 || got[0].Name+": "+got[0].Key != want {
				t.Errorf("after %q: got %+v, want %s", before, got, want)
			}
		}
		if InstancesInRun(res, nil)[0].Among(released) == "" {
			t.Errorf("%s: a released list no longer matches", want)
		}
	}
}

// exampleUnder returns a finding with an anomaly whose operations had the active faults.
func exampleUnder(checker, kind, active, near string) harness.Finding {
	f := findingWithAnomaly(checker, kind, active+" "+near, "")
	f.Anomalies[0].Ops, f.Anomalies[0].Faults = []int{1}, strings.Fields(active)
	return f
}

// Each case has the name that earlier releases gave it. That name must not be reused for a new
// failure, but must still accept it.
func TestNameBlamesOnlyTheFaultsOfItsExample(t *testing.T) {
	for _, c := range []struct {
		released, want string
		example        harness.Finding
	}{
		{"lost-write under pause", "lost-write under kill", exampleUnder("c", "lost-write", "kill", "pause")},
		{"resurrected under kill", "resurrected under partition", exampleUnder("c", "resurrected", "partition", "kill")},
		{"stale-read under power", "stale-read under pause", exampleUnder("c", "stale-read", "", "pause")},
		{"phantom under power", "phantom under kill,pause", exampleUnder("c", "phantom", "pause kill", "power")},
	} {
		instances := InstancesInRun(failedRun("kill partition pause power", c.example), nil)

		triage := Triage{New: []string{c.released}}
		if got := triage.Classify(instances); len(got) != 1 || got[0].Name != c.want {
			t.Errorf("got %+v, want only %q", got, c.want)
		}

		triage = Triage{Known: Known{Failures: map[string]string{c.released: "r"}}}
		if got := triage.Classify(instances); len(got) != 1 || !got[0].Known {
			t.Errorf("got %+v, want only the known %q", got, c.released)
		}
	}
}

func TestScriptThatNoNameCanHoldStillGivesAFailure(t *testing.T) {
	res := failedRun("f1", exampleUnder("c", "stale-read", "f1", ""))
	res.Faults[0].Fault.Kind, res.Faults[0].Fault.Name = "script", "./drop.sh in eth"

	if got := new(Triage).Classify(InstancesInRun(res, nil)); len(got) != 1 || !got[0].Is(got[0].Name) {
		t.Errorf("got %+v, want one failure that matches its name", got)
	}
}

func TestEveryNameOfARunHasItsOwnExample(t *testing.T) {
	both := exampleUnder("register c", "stale-read", "kill pause", "")
	other := exampleUnder("unique c", "stale-read", "partition", "")
	triage := Triage{New: []string{"stale-read under pause", "stale-read under kill"}}

	for _, f := range triage.Classify(InstancesInRun(failedRun("kill pause partition", other, both), nil)) {
		if kind := Parse(f.Name).Kinds[0]; !slices.Contains(f.Faults, kind) {
			t.Errorf("the example of %q has the faults %q, want %s among them", f.Name, f.Faults, kind)
		}
	}
}

func TestEarlierKindAcceptsOnlyTheAnomaliesThatHadIt(t *testing.T) {
	renamed := exampleUnder("register expiry", "lost-write", "kill", "")
	renamed.Anomalies[0].Aliases = []string{"expired-early"}
	res := failedRun("kill", renamed, exampleUnder("unique lasting", "lost-write", "kill", ""))

	triage := Triage{Known: Known{Failures: map[string]string{"expired-early under kill": "r"}}}
	got := triage.Classify(InstancesInRun(res, nil))
	if len(got) != 2 || !got[0].Known || got[1].Known {
		t.Errorf("got %+v, want a known failure and a new one", got)
	}
}

func TestFailuresByWorkloadHaveTheirOwnSizes(t *testing.T) {
	counted := func(checker string, n int) harness.Finding {
		f := findingWithAnomaly(checker, "lost-write", "kill", "")
		f.Counts = map[string]int{"lost-write": n}
		return f
	}

	res := failedRun("kill", counted("register a", 2), counted("unique a", 7), counted("unique b", 941),
		findingWithAnomaly("crashes", "crash in f", "", ""))
	for byWorkload, want := range map[bool]string{
		false: "lost-write under kill: 941; crash in f: 1; ",
		true:  "lost-write under kill in register: 2; lost-write under kill in unique: 941; crash in f: 1; ",
	} {
		triage, got := Triage{AlwaysNameWorkload: byWorkload, New: []string{"lost-write under kill"}}, ""
		for _, f := range triage.Classify(InstancesInRun(res, nil)) {
			got += fmt.Sprintf("%s: %d; ", f.Name, f.Size)
		}
		if got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestInstancesShareTheCountOfACheckerOfTheWholeRun(t *testing.T) {
	const kind = "forgotten-write"
	res := failedRun("power", harness.Finding{
		Checker: "replicas", Verdict: harness.Invalid, Counts: map[string]int{kind: 158},
		Anomalies: []harness.Anomaly{
			{Kind: kind, Key: "register--a", Count: 149},
			{Kind: kind, Key: "register--b"},
			{Kind: kind, Key: "unique--a", Count: 8},
		},
	}, harness.Finding{
		Checker: "crashes", Verdict: harness.Invalid, Counts: map[string]int{"crash": 7},
		Anomalies: []harness.Anomaly{{Kind: "crash", Site: "f", Count: 5}, {Kind: "crash", Site: "g", Count: 2}},
	})

	var sizes []int
	for _, in := range InstancesInRun(res, nil) {
		sizes = append(sizes, in.Size)
	}
	if want := []int{150, 150, 8, 5, 2}; !slices.Equal(sizes, want) {
		t.Errorf("got the sizes %v, want %v", sizes, want)
	}
}

func TestHarmOfAFailureIsThatOfItsWorstWorkload(t *testing.T) {
	var findings []harness.Finding
	for i, workload := range []string{"register", "unique"} {
		f := findingWithAnomaly(workload+" lasting", "lost-write", "kill", "")
		f.Counts, f.Summary = map[string]int{"lost-write": 2 + i}, fmt.Sprint(2+i, " keys were lost")
		findings = append(findings, f)
	}

	got := new(Triage).Classify(InstancesInRun(failedRun("kill", findings...), nil))
	if want := "in unique, 3 keys were lost"; len(got) != 1 || got[0].Harm != want {
		t.Errorf("got %+v, want one failure with the harm %q", got, want)
	}
}

func TestEntryCanAcceptAWorkloadUnderAnyFault(t *testing.T) {
	const name = "phantom under any fault in register"
	known, err := parseKnown([]byte(FormatKnownEntry(name)))
	if err != nil {
		t.Fatal(err)
	}
	for _, kinds := range []string{"", "kill", "disk power"} {
		triage := Triage{Known: known}
		got := triage.Classify(InstancesInRun(failedRun(kinds, findingWithAnomaly("register c", "phantom", "", ""),
			findingWithAnomaly("unique c", "phantom", "", "")), nil))
		if len(got) != 2 || got[0].Name != name || !got[0].Known || got[0].Unsure || got[1].Known {
			t.Errorf("under %q: got %+v; want the known failure %q and a new one", kinds, got, name)
		}
	}
}

func TestLessExactNameAcceptsACrashButDoesNotNameIt(t *testing.T) {
	res := failedRun("", findingWithAnomaly("crashes", "crash in exact", "", ""))
	res.Findings[0].Anomalies[0].Aliases = []string{"old"}
	for want, triage := range map[string]Triage{
		"crash in old":   {Known: Known{Failures: map[string]string{"crash in old": "r"}}},
		"crash in exact": {New: []string{"crash in old"}},
	} {
		if got := triage.Classify(InstancesInRun(res, nil)); got[0].Name != want {
			t.Errorf("got %s, want %s", got[0].Name, want)
		}
	}
	if _, err := ChooseSymptom(res, "crash in old"); err != nil {
		t.Error("the crash was not found by its old name")
	}
}

func TestFailureSaysIfItsExampleLacksTheFaultOfItsName(t *testing.T) {
	restarted := failedRun("kill", lostWriteFinding("k", "kill"))
	restarted.Faults[0].Fault.Name = harness.OwnCrash
	recovering := failedRun("kill", lostWriteFinding("k", "kill"))
	recovering.Findings[0].Anomalies[0].Faults = nil

	for want, res := range map[string]harness.Result{
		"":                         failedRun("kill", lostWriteFinding("k", "kill")),
		"points to clock skew":     failedRun("kill", lostWriteBySkew("k", "kill")),
		"crashed by itself":        restarted,
		"in an earlier run":        failedRun("", lostWriteFinding("k", "")),
		"No kill fault was active": recovering,
	} {
		triage := Triage{New: []string{"lost-write under kill"}}
		got := triage.Classify(InstancesInRun(res, []string{"kill"}))[0].Caveat()
		if !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func lostWriteBySkew(key, near string) harness.Finding {
	f := lostWriteFinding(key, near)
	f.Anomalies[0].Cause = cause.ClockSkew
	return f
}

func TestExampleThatBlamesSkewStandsOnlyForAClockFault(t *testing.T) {
	const faults = "clock power"
	res := failedRun(faults, lostWriteBySkew("skewed", faults), lostWriteFinding("unsynced", faults))
	for kind, want := range map[string]string{"power": "unsynced", "clock": "skewed"} {
		name := "lost-write under " + kind
		triage := Triage{New: []string{name}}
		if got := triage.Classify(InstancesInRun(res, nil))[0]; got.Key != want || got.Caveat() != "" {
			t.Errorf("%s: got the key %s with the caveat %q, want %s without one", name, got.Key, got.Caveat(), want)
		}
	}
}

func TestHasNameIgnoresGenericArgumentsOfRust(t *testing.T) {
	crash := Symptom{
		Kind: "crash", Site: "panic in kv::Store::get, called from kv::Wal::open",
	}
	for name, want := range map[string]bool{
		"crash (panic in kv::Store<T,U>::get, called from kv::io::<impl kv::Wal>::open)": true,
		"crash (panic in kv::Store<T,U>::put, called from kv::Wal::open)":                false,
	} {
		if got := crash.HasName(name); got != want {
			t.Errorf("%s: got %v, want %v", name, got, want)
		}
	}
}

func TestKnownFailureHidesOnlyEffectsInItsOwnKeys(t *testing.T) {
	for _, c := range []struct {
		effect       harness.Anomaly
		wantFailures int
	}{
		{harness.Anomaly{Key: "a"}, 1},
		{harness.Anomaly{Key: "b", Duplicate: true}, 1},
		{harness.Anomaly{Key: "b"}, 2},
	} {
		lost := findingWithAnomaly("unique lasting", "lost-write", "", "")
		unlisted := findingWithAnomaly("unique listings", "unlisted-key", "", "")
		lost.Anomalies[0].Key = "a"
		unlisted.Anomalies[0].Key, unlisted.Anomalies[0].Duplicate = c.effect.Key, c.effect.Duplicate

		triage := Triage{Known: Known{Failures: map[string]string{"lost-write without faults": "not fixed yet"}}}
		if got := triage.Classify(InstancesInRun(failedRun("", lost, unlisted), nil)); len(got) != c.wantFailures {
			t.Errorf("%+v: got %d failures, want %d", c.effect, len(got), c.wantFailures)
		}
	}
}
