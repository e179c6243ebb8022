package launch

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/cluster/fixed"
)

func TestSurveyKeepsANodeDownOnlyIfTheStoreTakesWritesThen(t *testing.T) {
	for _, c := range []struct {
		terms harness.Terms
		want  string
	}{
		{harness.Terms{}, "each"},
		{harness.Terms{Availability: "none"}, "each"},
		{harness.Terms{Availability: "majority"}, "degraded"},
		{harness.Terms{Replication: harness.Replication{N: 3, W: 2}}, "degraded"},
		{harness.Terms{Availability: "away=1", Replication: harness.Replication{N: 3, W: 3}}, "each"},
	} {
		got := withOneWayThroughCrashPoints([]string{"each", "degraded"}, c.terms, 5)
		if !slices.Equal(got, []string{c.want}) {
			t.Errorf("%+v: got %q, want %s", c.terms, got, c.want)
		}
	}
}

func TestSurveyPutsValuesThatRuleOutStaleReadsFirst(t *testing.T) {
	const file = `name: s
protocol: redis
port: 6379
image: s
promises: '{{if eq .Settings.reads "quorum"}}quorum{{else}}eventual{{end}}'
settings: {reads: [one, two, quorum], log: [a, b]}
`
	var j Job
	j.Dir, j.Target, j.Workload = t.TempDir(), "t.yaml", "register"
	j.ExternalNodes = fixed.New(map[harness.NodeID]string{"n1": "", "n2": "", "n3": ""})
	if err := os.WriteFile(filepath.Join(j.Dir, j.Target), []byte(file), 0o644); err != nil {
		t.Fatal(err)
	}

	got := j.withStrongestValuesFirst(t.Context(), map[string][]string{
		"reads": {"one", "two", "quorum"}, "log": {"b", "a"},
	})
	if !slices.Equal(got["reads"], []string{"quorum", "one", "two"}) || !slices.Equal(got["log"], []string{"b", "a"}) {
		t.Errorf("got %v, want reads=quorum first, and the other values in their order", got)
	}
}
