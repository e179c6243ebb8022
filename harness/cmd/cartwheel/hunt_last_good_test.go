package main

import (
	"os"
	"strings"
	"testing"

	"cartwheel/internal/git/gittest"
)

func TestHuntWithoutLastGoodCommitIsUnknownUntilOneIsNamed(t *testing.T) {
	hunt := append([]string{
		"hunt", "--seeds", "1", "--shrink", "0", "--allow-unknown", "--baseline", "last-good",
		"--state", "state.json",
	}, inQueueProject(t, true)...)
	t.Setenv("GIT_CONFIG_GLOBAL", os.DevNull)
	gittest.Run(t, "init")
	head := gittest.Commit(t, nil)

	expectOutput(t, hunt, exitUnknown, "UNKNOWN: ", "its state was lost", "--last-good COMMIT")
	if _, err := os.Stat("state.json"); err == nil {
		t.Error("the hunt has saved a state, which would hide an older one in a cache")
	}

	gittest.WriteExecutables(t, gittest.Files{"state.json": "damaged"})
	expectOutput(t, hunt, exitUsage, "not a readable state file")
	gittest.WriteExecutables(t, gittest.Files{"state.json": ""})
	expectOutput(t, hunt, exitUnknown, "its state was lost")

	expectOutput(t, append(hunt, "--last-good", "missing"), exitUsage, "--last-good needs a commit")
	code, out, stderr := cartwheel(map[string]string{"CARTWHEEL_LAST_GOOD": "HEAD"}, hunt...)
	if want := "last-good is now commit " + head[:7]; code != exitValid || !strings.Contains(out, want) {
		t.Errorf("got exit code %d, want 0 and %q:\n%s%s", code, want, out, stderr)
	}
}
