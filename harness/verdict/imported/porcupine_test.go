package imported

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"cartwheel/internal/testmark"
)

// Porcupine's module has logs of a store that appends text, with their verdicts in their names.
func TestPorcupinesStoreLogsGetTheirPublishedVerdicts(t *testing.T) {
	testmark.Slow(t)
	dir, err := exec.CommandContext(t.Context(), "go", "list", "-m", "-f", "{{.Dir}}",
		"github.com/anishathalye/porcupine").Output()
	if err != nil {
		t.Fatal(err)
	}

	logs, err := filepath.Glob(filepath.Join(strings.TrimSpace(string(dir)), "test_data", "kv", "*"))
	if err != nil || len(logs) != 6 {
		t.Fatalf("%d logs, %v; want 6 logs", len(logs), err)
	}

	for _, name := range logs {
		want := valid
		if strings.HasSuffix(name, "-bad.txt") {
			want = invalid
		}
		if got, out := checkFile(t, name, "register"); got != want {
			t.Errorf("%s: got %s, want %s\n%s", filepath.Base(name), got, want, out)
		}
	}
}
