package suite_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/runner"
	"cartwheel/harness/suite"
)

func TestScriptDecidesTheVerdictUnlessTheHarnessFails(t *testing.T) {
	for name, c := range map[string]struct {
		paused  harness.NodeID
		failure error
		want    harness.Verdict
		says    string
	}{
		"met":              {"n2", nil, harness.Valid, "under 1 verified fault"},
		"not met":          {"n2", errors.New("no milk"), harness.Invalid, "1 failed step"},
		"unverified fault": {"n9", errors.New("no milk"), harness.Unknown, "was not verified"},
	} {
		script := func(d *runner.Driver) ([]string, error) {
			d.Do(harness.Op{F: harness.Put, Node: "n1", Key: "cart", Value: "milk"})
			d.Inject(harness.Fault{Kind: "pause", Name: "one", Nodes: []harness.NodeID{c.paused}})
			return []string{"shopping"}, c.failure
		}

		k := suite.Config{Cluster: "sim", Nodes: 3, Workload: "scenario", Nemesis: "pause", Results: t.TempDir()}
		res, err := suite.Run(t.Context(), k, suite.Hooks{Script: script})
		if res.Verdict != c.want || !strings.Contains(strings.Join(res.Reasons, "\n"), c.says) {
			t.Errorf("%s: got %s: %q, %v; want %s and %q", name, res.Verdict, res.Reasons, err, c.want, c.says)
		}

		if again, _, err := suite.CheckStored(t.Context(), res.Dir, "", time.Minute); again.Verdict != c.want {
			t.Errorf("%s: the stored run is %s, %v; want %s", name, again.Verdict, err, c.want)
		}
	}
}
