package compat

import (
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	makeTarget   = regexp.MustCompile(`(?m)^([a-z][a-z/-]*):(?:[^=].*)?## `)
	makeVariable = regexp.MustCompile(
		`(?m)^([A-Z]+) +\?=|\$\(or \$\(([A-Z]+)\)|\$\(if \$\(([A-Z]+)\)`,
	)
)

// makefile lists the targets and names that "make help" shows, and the variables that a user may
// set.
func makefile(t *testing.T, path string) []string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	found := map[string]bool{}
	for _, m := range makeTarget.FindAllStringSubmatch(string(text), -1) {
		found["make "+strings.Replace(m[1], "/", " NAME=", 1)] = true
	}
	for _, m := range makeVariable.FindAllStringSubmatch(string(text), -1) {
		found["make "+m[1]+m[2]+m[3]+"="] = true
	}
	return slices.Sorted(maps.Keys(found))
}

func TestMakeKeepsItsTargets(t *testing.T) {
	if release, folder, ok := strings.Cut(*record, "="); ok {
		save(t, release, "make.txt", makefile(t, filepath.Join(folder, "Makefile")))
	}
	now := makefile(t, "../../../Makefile")
	eachRelease(t, "make.txt", func(t *testing.T, path string) {
		for _, line := range lines(t, path) {
			if !slices.Contains(now, line) {
				expectInChangelog(t, line, line+" is gone")
			}
		}
	})
}
