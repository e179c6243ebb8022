package compat

import (
	"strings"
	"testing"
)

// expectInChangelog fails the test for a change that breaks users, unless the changelog has the
// name of what has changed, in backquotes, in its section on the next release.
func expectInChangelog(t *testing.T, name, change string) {
	t.Helper()
	_, unreleased, _ := strings.Cut(strings.Join(lines(t, "../../../CHANGELOG.md"), "\n"), "\n## Unreleased\n")
	unreleased, _, _ = strings.Cut(unreleased, "\n## ")

	if !strings.Contains(unreleased, "`"+name+"`") {
		t.Errorf("%s\n\tundo this, or give the upgrade step for `%s` in CHANGELOG.md", change, name)
	}
}
