package compat

import (
	"os"
	"strings"
	"testing"
)

// excepted has the entries of testdata/exceptions.txt. Each line is a kind, a test's message, " #
// " and a reason.
type excepted map[string]bool

func exceptions(t *testing.T) excepted {
	t.Helper()
	text, err := os.ReadFile("testdata/exceptions.txt")
	if err != nil {
		t.Fatal(err)
	}
	out := excepted{}
	for line := range strings.Lines(string(text)) {
		line = strings.TrimSpace(line)
		if line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		what, reason, _ := strings.Cut(line, " # ")
		if strings.TrimSpace(reason) == "" {
			t.Errorf("testdata/exceptions.txt gives no reason for %q", what)
		}
		out[strings.TrimSpace(what)] = true
	}
	return out
}

// complain fails the test for an incompatible change, unless the change is a listed exception.
// advice tells the author how to fix it.
func (e excepted) complain(t *testing.T, kind, what, advice string) {
	t.Helper()
	if !e[kind+": "+what] {
		t.Errorf("%s\n\t%s (docs/COMPATIBILITY.md)", what, advice)
	}
}
