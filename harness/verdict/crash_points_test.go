package verdict

import (
	"strings"
	"testing"

	"cartwheel/harness"
)

func TestCrashPointsThatWereNotTested(t *testing.T) {
	passed := []string{"before writing wal"}
	for name, c := range map[string]struct {
		evidence     harness.Evidence
		doubt, limit string
	}{
		"no calls":        {doubt: `set "data"`},
		"only watched":    {evidence: harness.Evidence{Passed: passed}, doubt: "raise --time"},
		"reached":         {evidence: harness.Evidence{Passed: passed, Reached: new(harness.Point)}},
		"a hook failed":   {harness.Evidence{Reached: new(harness.Point), Untested: []string{"hook"}}, "", "hook"},
		"no writes":       {evidence: harness.Evidence{Reached: new(harness.Point), Idle: "x"}, doubt: "crash=each"},
		"a lost function": {evidence: harness.Evidence{MissingFunction: "main.f"}, doubt: "no function main.f"},
	} {
		e := c.evidence
		e.Injected, e.Healed, e.Probes = 1, 2, []harness.Probe{{}}
		record := harness.FaultRecord{Fault: harness.Fault{Kind: "crash", Point: new(harness.Point)}, Evidence: e}
		record.Fault.Name = "degraded"

		doubts, limits := crashPointCoverageGaps([]harness.FaultRecord{record})
		doubt, limit := strings.Join(doubts.Texts(), "; "), strings.Join(limits, "; ")
		if (doubt == "") != (c.doubt == "") || !strings.Contains(doubt, c.doubt) || limit != c.limit {
			t.Errorf("%s: got the doubt %q and the limit %q, want %q and %q", name, doubt, limit, c.doubt, c.limit)
		}
	}
}
