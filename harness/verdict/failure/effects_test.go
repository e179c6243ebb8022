package failure

import (
	"strings"
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/checker/cause"
	"cartwheel/harness/finding/anomalykind"
)

// runWithAnomalies returns a run with a kill and a partition. Each anomaly is "WORKLOAD KIND KEY
// FAULT", where the fault "-" means that it came before both, and a fifth word is its cause.
func runWithAnomalies(anomalies string) harness.Result {
	res := failedRun("kill partition")
	for text := range strings.SplitSeq(anomalies, "; ") {
		w := append(strings.Fields(text), "")
		f := exampleUnder(w[0], w[1], strings.Trim(w[3], "-"), "")
		f.Workload, f.Anomalies[0].Key, f.Anomalies[0].Cause = w[0], w[2], w[4]
		if w[3] == "-" {
			f.Anomalies[0].Later = []string{"kill", "partition"}
		}
		res.Findings = append(res.Findings, f)
	}
	return res
}

func TestConsequencesBelongToTheirCause(t *testing.T) {
	const otherKey = "cart phantom a partition " + cause.OtherKey
	for anomalies, want := range map[string]string{
		"cart lost-element b kill; " + otherKey:                       "phantom; lost-element of phantom",
		"cart lost-element a kill; " + otherKey:                       "phantom; lost-element of phantom",
		"set lost-element a kill; unique lost-write b kill":           "lost-write; lost-element of lost-write",
		"ttl expired-early a kill; unique lost-write b kill":          "lost-write; expired-early of lost-write",
		"delete resurrected a -; delete lost-write b -":               "lost-write; resurrected of lost-write",
		"delete resurrected a kill; delete false-sibling a kill":      "false-sibling; resurrected of false-sibling",
		"register stale-read a kill; register lost-write a partition": "lost-write; stale-read of lost-write",
		"liveness unrecovered - kill; crashes oom-kill - kill":        "oom-kill; unrecovered of oom-kill",
		"set divergent a -; set copy-went-back b -; set lost-write c -": "lost-write; divergent of copy-went-back; " +
			"copy-went-back of lost-write",

		// These are two bugs.
		"unique lost-write b kill; " + otherKey:                    "lost-write; phantom",
		"cart lost-element b -; " + otherKey:                       "lost-element; phantom",
		"crashes oom-kill - partition; " + otherKey:                "oom-kill; phantom",
		"cart lost-element b kill; cart phantom a kill":            "lost-element; phantom",
		"delete lost-write a kill; delete resurrected b partition": "lost-write; resurrected",
		"unique lost-write a kill; delete resurrected b kill":      "lost-write; resurrected",
		"unique lost-write a kill; unique false-sibling b kill":    "lost-write; false-sibling",
	} {
		var got []string
		for _, f := range new(Triage).Classify(InstancesInRun(runWithAnomalies(anomalies), nil)) {
			got = append(got, strings.TrimSuffix(f.Kind+" of "+AnomalyKind(f.ConsequenceOf), " of "))
		}
		if strings.Join(got, "; ") != want {
			t.Errorf("%s: got %q, want %q", anomalies, got, want)
		}
	}
}

func TestConsequenceOfAKnownFailureIsStillNew(t *testing.T) {
	res := runWithAnomalies("cart lost-element a kill; cart phantom a kill " + cause.OtherKey)
	triage := Triage{Known: Known{Failures: map[string]string{"phantom under kill": "r"}}}

	got := triage.Classify(InstancesInRun(res, nil))
	if len(got) != 2 || !got[0].Known || got[1].Known || got[1].Name != "lost-element under kill" {
		t.Errorf("got %+v, want the known phantom and a new lost element", got)
	}
}

func TestConsequenceRulesHaveOnlyKindsOfTheTable(t *testing.T) {
	for _, r := range consequenceRules {
		for id := range strings.FieldsSeq(r.causes + " " + r.effects) {
			if anomalykind.Of(id).ID == "" {
				t.Errorf("%q is no kind of anomaly", id)
			}
		}
	}
}
