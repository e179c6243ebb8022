package manual

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/cobra"
)

func TestEachCommandGetsAPage(t *testing.T) {
	root := &cobra.Command{Use: "tool", Short: "Do things", Long: "Do *all* <things>."}
	root.AddCommand(&cobra.Command{
		Use: "sub", Short: "Do one thing", Run: func(*cobra.Command, []string) {},
		Long: "One of these:\n  first    a_b\n  second   c\nAnd no other.",
	})

	Add(root)
	dir := filepath.Join(t.TempDir(), "man1")
	root.SetArgs([]string{"man", dir})
	if err := root.Execute(); err != nil {
		t.Fatal(err)
	}

	for page, want := range map[string]string{
		"tool.1":     "Do *all* <things>",
		"tool-sub.1": "\n  first    a_b\n  second   c\n",
	} {
		text, err := os.ReadFile(filepath.Join(dir, page))
		if err != nil {
			t.Error(err)
		} else if !strings.Contains(string(text), want) {
			t.Errorf("%s: %q is missing in\n%s", page, want, text)
		}
	}

	if _, err := os.Stat(filepath.Join(dir, "tool-man.1")); err == nil {
		t.Error("the command that writes manuals is hidden, but has one")
	}
}
