package main

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestSearchThatHitsALimitNamesTheFlagThatRaisesIt(t *testing.T) {
	// Sixty indeterminate cas operations may each take effect before any of the reads.
	text := ednHistory("0 invoke write 0", "0 ok write 0")
	for p := range 60 {
		text += ednHistory(fmt.Sprintf("%d invoke cas [%d %d]", p+1, p%7, (p/7+p+1)%7))
	}

	for i := range 40 {
		text += ednHistory("0 invoke read nil", fmt.Sprintf("0 ok read %d", []int{i, i * i}[i%2]%7))
	}

	name := filepath.Join(t.TempDir(), "hard")
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}

	for _, c := range []struct {
		flag, limit string
		code        int
		want        string
	}{
		{"--memory", "1", exitUnknown, "ran out of its memory of 1 MiB; 'cartwheel check --memory'"},
		{"--budget", "100ms", exitUnknown, "; 'cartwheel check --budget' gives it more"},
		{"--memory", "0", exitUsage, "want 1 MiB or more"},
	} {
		var out bytes.Buffer
		code := run(t.Context(), []string{"check", "--model", "cas-register", c.flag, c.limit, name},
			func(string) (string, bool) { return "", false }, &out, &out)
		if code != c.code || !strings.Contains(unwrap(out.String()), c.want) {
			t.Errorf("%s %s: exit code %d, want %d and %q in\n%s", c.flag, c.limit, code, c.code, c.want, out.String())
		}
	}
}
