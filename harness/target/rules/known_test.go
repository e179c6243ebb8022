package rules

import (
	"slices"
	"strings"
	"testing"

	"cartwheel/harness/bridge"
	"cartwheel/harness/bridge/bridgetest"
	"cartwheel/harness/verdict/failure"
)

func TestDeviationsOfTheStore(t *testing.T) {
	t.Parallel()
	const truncated, ignored = "truncated-listing without faults", "ignored-condition without faults"
	tried := slices.DeleteFunc(allRules(), func(r rule) bool {
		return !strings.Contains(r.name, " cas ") && !strings.Contains(r.name, "special")
	})
	for _, c := range []struct{ deviations, known, want string }{
		{"", truncated, ""},
		{"upserts", "", "broken: " + ignored},
		{"upserts", ignored, "accepted: " + ignored},
		{"overwrites", truncated, "broken: " + ignored},
		{"applies", ignored, "broken: failed-visible without faults"},
		{"trims", "changed-value without faults", "accepted: changed-value without faults"},
		{"truncates", "truncated-listing under kill", "broken: " + truncated},
		{"truncates", truncated + " in scan", "accepted: " + truncated + " in scan"},
		{"truncates drops-query", truncated, "broken: listed-phantom-key without faults"},
	} {
		o := bridge.Options{
			Command: strings.Fields("testdata/deviating.py " + c.deviations),
			Env:     []string{bridgetest.Python(t)},
		}
		known := &failure.Known{Failures: map[string]string{c.known: "by design"}}
		all, _ := resultsWith(t, Claims{Known: known}, immediate, tried, o)
		got := ""
		for _, r := range all {
			if !r.OK {
				got += "broken: " + r.Failure
			} else if r.Accepted == "by design" {
				got += "accepted: " + r.Failure
			}
		}
		if got != c.want {
			t.Errorf("%q with %q known: got %q, want %q", c.deviations, c.known, got, c.want)
		}
	}
}
