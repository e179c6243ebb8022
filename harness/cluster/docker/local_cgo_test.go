package docker

import (
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
)

func TestFailedBuildNamesCgo(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"go.mod":    "module kv\n",
		"main.go":   "package main\n\nfunc main() { answer() }\n",
		"answer.go": "package main\n\nimport \"C\"\n\nfunc answer() {}\n",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}

	const want = "The package kv uses cgo"
	if _, err := (Local{Path: dir}).loadBinary(t.Context(), runtime.GOARCH); !strings.Contains(fmt.Sprint(err), want) {
		t.Errorf("got %v, want %q", err, want)
	}
}
