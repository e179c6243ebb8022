package property_test

import (
	"strings"
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/checker"
	"cartwheel/harness/checker/checkertest"
	"cartwheel/harness/checker/property"
	"cartwheel/harness/checker/replica"
)

// checkThroughNodes checks a history whose final reads are ordinary reads. It returns the verdict,
// and the summary with all explanations.
func checkThroughNodes(t *testing.T, c harness.Checker, script string) (harness.Verdict, string) {
	t.Helper()
	h := checkertest.History(t, strings.ReplaceAll(script, "; ", "\n"))
	f := checker.Under(checker.Claims{ThroughNodes: true}, c)[0].Check(t.Context(), h)
	text := f.Summary
	for _, a := range f.Anomalies {
		text += " " + strings.Join(a.Story, " ")
	}
	if strings.Contains(strings.ReplaceAll(text, "replica-read", ""), "replica") ||
		strings.Contains(text, "copies") || strings.Contains(text, " hold") {
		t.Errorf("reads through nodes are described as copies: %s", text)
	}
	return f.Verdict, text
}

func TestLossCountsOnlyTheNodesThatAnswered(t *testing.T) {
	registers := property.FinalState{Type: property.Register}.LostWritesChecker()
	for _, c := range []struct {
		checker     harness.Checker
		reads, want string
	}{
		{replica.LostWrites(), "final n2 x; final n3 x", "no read through n1, n2, n3 shows it"},
		{replica.LostWrites(), "final n2 x; final n3 x fail", "no read through n1, n2 shows it"},
		{replica.LostWrites(), "final n2 x fail; final n3 x fail", "no read through n1 shows it"},
		{registers, "final n2 x; final n3 x", "no read through n1, n2, n3 shows it"},
		{registers, "final n2 x; final n3 x fail", "no read through n1, n2 shows it"},
		{registers, "final n2 x fail; final n3 x fail", "no read through n1 shows it"},
	} {
		got, text := checkThroughNodes(t, c.checker, "0 put x a ok; final n1 x; "+c.reads)
		if got != harness.Invalid || !strings.Contains(text, c.want) {
			t.Errorf("%s: got %s, want %q in %s", c.reads, got, c.want, text)
		}
	}
}

func TestIndeterminateWriteBetweenTwoReadsIsNoDivergence(t *testing.T) {
	const (
		first  = "0 put x a ok sees=a token=t; "
		put    = first + "0 put x b ctx=t info; "
		remove = first + "0 delete x ctx=t info; "
		a, ab  = "final n1 x sees=a; final n2 x sees=a; ", "final n1 x sees=a; final n2 x sees=b; "
		gone   = "final n1 x sees=a; final n2 x; "
	)
	for script, want := range map[string]harness.Verdict{
		put + ab:     harness.Unknown,
		put + a + ab: harness.Unknown,
		put + ab + "final n1 x sees=b; final n2 x sees=b": harness.Valid,
		put + ab + ab: harness.Invalid,
		put + "final n1 x sees=b; final n2 x sees=a": harness.Invalid,
		remove + gone:        harness.Unknown,
		remove + gone + gone: harness.Invalid,
	} {
		for _, c := range []harness.Checker{
			replica.Convergence(), property.FinalState{Type: property.Register}.ConvergenceChecker(),
		} {
			if got, text := checkThroughNodes(t, c, script); got != want {
				t.Errorf("%s: got %s, want %s: %s", script, got, want, text)
			}
		}
	}
}
