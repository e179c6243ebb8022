package failure

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"cartwheel/harness"
)

func TestEverySymptomOfARunIsNamedOnce(t *testing.T) {
	invalid := func(checker string, a ...harness.Anomaly) harness.Finding {
		return harness.Finding{Checker: checker, Verdict: harness.Invalid, Anomalies: a}
	}
	lost := harness.Anomaly{Kind: "lost-write"}
	res := harness.Result{Findings: []harness.Finding{
		invalid("lasting", lost, lost), invalid("earlier", lost), invalid("own"),
		invalid("crashes", harness.Anomaly{Kind: "crash", Site: "main.a"},
			harness.Anomaly{Kind: "crash", Site: "it  broke"}),
		{Verdict: harness.Invalid, Counts: map[string]int{"phantom": 1, "future": 0}},
		{Verdict: harness.Valid, Counts: map[string]int{"stale-read": 1}},
	}}

	var symptoms []Symptom
	for _, f := range res.Findings {
		symptoms = append(symptoms, exampleSymptoms(f)...)
	}

	const want = "[lost-write lost-write lost-write own crash in main.a crash (it broke) phantom]"
	if got := fmt.Sprint(symptoms); got != want {
		t.Errorf("got %s, want %s", got, want)
	}

	kinds := FaultKinds([]harness.Fault{
		{Kind: "crash", Name: "power"},
		{Kind: "power"},
		{Kind: "script", Name: "./a.sh"},
		{Kind: "kill", Upgrade: true},
	})
	if got := Name("lost-write", kinds); got != "lost-write under ./a.sh,power,upgrade" {
		t.Errorf("got %s, want lost-write under ./a.sh,power,upgrade", got)
	}
}

func TestBadListsAreRefusedWithTheirLine(t *testing.T) {
	for text, want := range map[string]string{
		"- failure: a under kill":             `line 1: add a "reason"`,
		"\n- {failure: lost, reason: r}":      `line 2: "lost" is not a name`,
		"- {failure: a, fault: b, reason: r}": "either",
		"-":                                   "either",
		"- {failur: a}":                       "failur",
		"- {failure: a under b=c, reason: r}": "never match",
		"failure: a":                          "list",
	} {
		if _, err := parseKnown([]byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: got %v, want %s", text, err, want)
		}
	}
	if _, err := ReadKnown("missing.yaml"); err == nil {
		t.Error("a list that was named may be missing")
	}
}

func TestSpacesInANameDoNotMatter(t *testing.T) {
	k, err := parseKnown([]byte("- failure: >\n    lost\u00a0under  power, kill\n  reason: r"))
	if err != nil || k.Failures["lost under kill,power"] != "r" {
		t.Errorf("got %v, %v; want an entry for \"lost under kill,power\"", k, err)
	}
}

func checkPasted(t *testing.T, site string) {
	symptom := Symptom{Kind: "crash", Site: site}.String()
	for _, kinds := range [][]string{nil, {"power", "kill"}} {
		name := Name(symptom, kinds)
		k, err := parseKnown([]byte(FormatKnownEntry(name)))
		if err != nil || k.Failures[name] == "" || !k.Mentions(symptom) {
			t.Fatalf("%q: got %v, %v; want an entry for that name", name, k, err)
		}
	}
}

func TestPastedEntryMatchesItsFailure(t *testing.T) {
	parts := []string{underSeparator, withoutFaults, anyFault, `"`, `\`, "#", ": ", "\n", "\xff", "é", "\u2028", ",", "a"}
	for seed := range uint64(300) {
		r, site := rand.New(rand.NewPCG(seed, 0)), ""
		for range r.IntN(6) {
			site += parts[r.IntN(len(parts))]
		}
		checkPasted(t, site)
	}
}

func FuzzKnown(f *testing.F) {
	f.Add(FormatKnownEntry("lost-write under power"))
	f.Fuzz(func(t *testing.T, text string) {
		_, _ = parseKnown([]byte(text)) // it must not panic
		checkPasted(t, text[:min(len(text), 300)])
	})
}
