package property_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/cause"
	"cartwheel/harness/checker/property"
)

func findingText(f harness.Finding) string {
	text := f.Summary
	for _, a := range f.Anomalies {
		text += "\n" + strings.Join(a.Story, "\n")
	}
	return text
}

func TestLossIsBlamedOnAClockOnlyIfTheSkewExplainsIt(t *testing.T) {
	const (
		inject, heal = "fault f1 inject clock bump nodes=n1; ", "fault f1 heal; "
		first        = "0 put x a ok node=n1 at=1s; "
		second       = "1 put x b ok node=n2 at=3s; "
		kill         = "fault f2 inject kill one nodes=n2; fault f2 heal; "
		end          = "final n1 x sees=a"
	)

	ahead, behind := harness.Skew{Offset: time.Minute}, harness.Skew{Offset: -time.Minute}
	for _, c := range []struct {
		name, script string
		skew         harness.Skew
		want         string // empty: no cause
	}{
		{
			"ahead for the earlier write", inject + first + heal + second + kill + end, ahead,
			"during the first the clock of n1 was 60.0 s ahead (f1)",
		},
		{
			"behind for the later write",
			first + inject + "1 put x b ok node=n1 at=3s; " + heal + kill + end, behind,
			"during the second the clock of n1 was 60.0 s behind (f1)",
		},
		{
			"a tombstone from the future",
			inject + "0 delete x ok node=n1 at=1s; " + heal + second + "final n1 x", ahead, "ahead",
		},
		{
			"a node that was not asked", first + inject + second + heal + end, behind,
			"the clock of n1 was 60.0 s behind",
		},
		{"other nodes, with a kill", first + inject + second + heal + kill + end, behind, ""},
		{"the wrong way", inject + first + heal + second + end, behind, ""},
		{"too little", inject + first + heal + second + end, harness.Skew{Offset: time.Second}, ""},
		{"between the writes", first + inject + heal + second + end, ahead, ""},
		{"the same error for both", inject + first + "1 put x b ok node=n1 at=3s; " + heal + kill + end, ahead, ""},
	} {
		t.Run(c.name, func(t *testing.T) {
			h := historyOf(t, c.script)
			for _, op := range h {
				if op.Fault != nil && op.Fault.Kind == "clock" {
					op.Fault.Skew = &c.skew
				}
			}
			f := property.FinalState{Type: property.Register}.LostWritesChecker().Check(t.Context(), h)
			if f.Verdict != harness.Invalid || !strings.Contains(findingText(f), c.want) ||
				strings.Contains(f.Summary, "clock skew") != (c.want != "") ||
				(f.Anomalies[0].Cause == cause.ClockSkew) != (c.want != "") {
				t.Errorf("got %s, want the cause %q:\n%s", f.Verdict, c.want, findingText(f))
			}
			f = property.FinalState{Type: property.Register, AnyWinner: true}.LostWritesChecker().Check(t.Context(), h)
			if f.Verdict != harness.Valid || strings.Contains(f.Summary, "clock skew") != (c.want != "") {
				t.Errorf("if any write may win: got %s: %s; want valid, with clock skew mentioned: %t",
					f.Verdict, f.Summary, c.want != "")
			}
		})
	}
}

func TestLostWriteListsFaultsBeforeFirstMissingRead(t *testing.T) {
	fault := func(id string) string {
		return "fault " + id + " inject power all nodes=n1; fault " + id + " heal; "
	}
	h := historyOf(t,
		fault("f1")+"0 put x a ok; 0 get x ok sees=a; "+fault("f2")+"0 get x ok; "+fault("f3")+"final n1 x")
	f := property.FinalState{Type: property.Register}.LostWritesChecker().Check(t.Context(), h)
	if len(f.Anomalies) != 1 || !slices.Equal(f.Anomalies[0].Faults, []string{"f2"}) {
		t.Errorf("got %+v, want one anomaly that names the power loss f2", f.Anomalies)
	}
}

func TestNonLinearizableKeyLeadsWithTheMissedWrite(t *testing.T) {
	const start = "0 put x a ok; fault f1 inject power all nodes=n1; fault f1 heal; 0 get x ok; " +
		"fault f2 inject kill all nodes=n1; fault f2 heal; "
	for end, want := range map[string]string{
		"final n1 x": "no read through n1 shows it", "final n1 x sees=a": "showed nothing",
	} {
		a := harness.Anomaly{Kind: "not-linearizable", Key: "x", Ops: []int{0, 6}, Story: []string{""}}
		property.PrependMissedWriteExplanation(&a, historyOf(t, start+end))
		if !strings.Contains(a.Story[0], want) || !slices.Equal(a.Faults, []string{"f1"}) {
			t.Errorf("%s: got %+v, want the fault f1 and %q", end, a, want)
		}
	}
}

func TestLowCountNamesTheLastFaultBeforeIt(t *testing.T) {
	h := historyOf(t, "0 add x 2 ok; fault f1 inject power all nodes=n1; fault f1 heal; 0 get x ok; "+
		"0 add x 1 ok; fault f2 inject power all nodes=n1; fault f2 heal; final n1 x sees=1")
	f := property.FinalState{Type: property.Counter}.LostWritesChecker().Check(t.Context(), h)
	if len(f.Anomalies) != 1 || !slices.Equal(f.Anomalies[0].Faults, []string{"f1"}) {
		t.Errorf("got %+v, want one anomaly that names f1", f)
	}
}
