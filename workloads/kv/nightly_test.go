package kv_test

import (
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func TestNightlyJobRunsEveryTrialWithinAWeek(t *testing.T) {
	script, err := os.ReadFile("../../harness/dev/make/nightly.sh")
	if err != nil {
		t.Fatal(err)
	}
	list := regexp.MustCompile(`(?m)^stores=\((.*)\)$`).FindStringSubmatch(string(script))
	if list == nil {
		t.Fatal("nightly.sh has no list of stores")
	}
	nights := strings.Fields(strings.ReplaceAll(list[1], `"`, ""))
	if len(nights) != 7 {
		t.Errorf("got the stores %q, want those of seven nights", nights)
	}

	schedules = t.TempDir()
	scheduled, err := selectedTrials(strings.Join(nights, ","))
	if err != nil {
		t.Fatal(err)
	}
	all, err := selectedTrials("")
	if err != nil {
		t.Fatal(err)
	}
	for _, want := range all {
		if !slices.ContainsFunc(scheduled, func(got trial) bool { return got.says == want.says }) {
			t.Errorf("no night checks that %s", want.says)
		}
	}
}
