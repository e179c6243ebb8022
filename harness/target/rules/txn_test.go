package rules

import (
	"strings"
	"testing"
	"time"

	"cartwheel/harness/bridge"
	"cartwheel/harness/bridge/bridgetest"
)

func TestTransactionRulesAreChecked(t *testing.T) {
	t.Parallel()
	python := bridgetest.Python(t)
	for mistake, want := range map[string]string{
		"none": "there are only lists", "no values": "here [1,2]",
		"only reads": "must repeat its args",
	} {
		o := bridge.Options{Command: []string{"testdata/txn.py", mistake}, Env: []string{python}}
		all, _ := results(t, timeLimits{answer: time.Minute}, nil, o)
		last := all[len(all)-1]
		if last.Skipped != (mistake == "none") || !strings.Contains(last.Problem+last.Remedy, want) {
			t.Errorf("%s: got %+v, want %q", mistake, last, want)
		}
	}
}
