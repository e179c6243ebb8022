package scaffold

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	stores "cartwheel/harness/target"
)

func TestWritesAValidTargetFileAndOverwritesNothing(t *testing.T) {
	const text = "services: {db: {image: store}}"
	for _, has := range []string{"client.py", "Dockerfile", "go.mod", "compose.yaml"} {
		dir := t.TempDir()
		if err := os.WriteFile(filepath.Join(dir, has), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := Write(dir, func(string, bool) {}); err != nil {
			t.Fatal(err)
		}
		if s, err := stores.Read(filepath.Join(dir, "cartwheel.yaml")); err != nil || s.Pods == nil {
			t.Errorf("with %s: the store cannot be started: %v", has, err)
		}
		if got, err := os.ReadFile(filepath.Join(dir, has)); string(got) != text {
			t.Errorf("%s has changed: %v", has, err)
		}
	}
}

func TestTargetFileIncludesTheOverrideFile(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"compose.yaml":          "services: {db: {image: store}}",
		"compose.override.yaml": "services: {db: {scale: 4}}",
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := Write(dir, func(string, bool) {}); err != nil {
		t.Fatal(err)
	}
	if s, err := stores.Read(filepath.Join(dir, "cartwheel.yaml")); err != nil || s.Nodes != 4 {
		t.Errorf("got %d nodes, want 4: %v", s.Nodes, err)
	}
}

func TestTheClientIsThatOfTheManual(t *testing.T) {
	if want, err := os.ReadFile("../../docs/examples/client.py"); !bytes.Equal(client, want) {
		t.Errorf("copy docs/examples/client.py to this package: %v", err)
	}
}
