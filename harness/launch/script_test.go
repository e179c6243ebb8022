package launch_test

import (
	"errors"
	"strings"
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/launch"
	"cartwheel/harness/runner"
	"cartwheel/harness/suite"
)

func TestScriptDecidesTheVerdictUnlessTheHarnessFails(t *testing.T) {
	for name, c := range map[string]struct {
		key     string
		paused  harness.NodeID
		failure error
		want    harness.Verdict
		says    string
	}{
		"met":          {"cart", "n2", nil, harness.Valid, "under 1 verified fault"},
		"not met":      {"cart", "n2", errors.New("no milk"), harness.Invalid, "1 failed step"},
		"unknown node": {"cart", "n9", errors.New("no milk"), harness.Unknown, "mistake in the script"},
		"binary key":   {"\xff", "n2", errors.New("no milk"), harness.Unknown, "needs UTF-8"},
		"empty key":    {"", "n2", errors.New("no milk"), harness.Unknown, "not empty"},
	} {
		script := func(d *runner.Driver) ([]string, error) {
			d.Do(harness.Op{F: harness.Put, Node: "n1", Key: c.key, Value: "milk"})
			d.Inject(harness.Fault{Kind: "pause", Name: "one", Nodes: []harness.NodeID{c.paused}})
			return []string{"shopping"}, c.failure
		}

		k := suite.Config{Cluster: "sim", Nodes: 3, Workload: "scenario", Nemesis: "pause", Results: t.TempDir()}
		res, err := run(t.Context(), k, launch.Env{Script: script})
		if res.Verdict != c.want || !strings.Contains(strings.Join(res.Reasons, "\n"), c.says) {
			t.Errorf("%s: got %s: %q, %v; want %s and %q", name, res.Verdict, res.Reasons, err, c.want, c.says)
		}

		if again, err := checkStored(t, res.Dir, ""); again.Verdict != c.want {
			t.Errorf("%s: the stored run is %s, %v; want %s", name, again.Verdict, err, c.want)
		}
	}
}
