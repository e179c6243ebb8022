package main

import (
	"os"
	"strings"
	"testing"
)

func TestUnusedTargetFileIsNoted(t *testing.T) {
	t.Chdir(t.TempDir())
	note := func(flags ...string) string {
		var out strings.Builder
		a := &app{out: &out}
		c := a.huntCommand()
		if err := c.ParseFlags(flags); err != nil {
			t.Fatal(err)
		}
		a.noteUnusedTargetFile(c)
		return out.String()
	}

	withoutFile := note()
	if err := os.WriteFile("cartwheel.yaml", nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if got := withoutFile + note("--target", "cartwheel"); got != "" {
		t.Errorf("got %q, want no note without a target file, or with --target", got)
	}
	if got, want := note(), "cartwheel hunt --target cartwheel.yaml"; !strings.Contains(got, want) {
		t.Errorf("got %q, want %q in it", got, want)
	}
}
