package legacy_test

import (
	"testing"

	"cartwheel/harness/history/legacy"
)

func TestNemesisRenamesOnlyDiskFaults(t *testing.T) {
	for stored, want := range map[string]string{
		"":                              "",
		"disk":                          "disk",
		"disk=old":                      "disk=rollback",
		"kill=one, disk=slow+empty+old": "kill=one,disk=slow+wipe+rollback",
		"./old,operator=empty":          "./old,operator=empty",
	} {
		if got := legacy.Nemesis(stored); got != want {
			t.Errorf("%q: got %q, want %q", stored, got, want)
		}
	}
}
