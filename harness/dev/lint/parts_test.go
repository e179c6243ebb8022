package lint

import (
	"go/parser"
	"go/token"
	"path"
	"slices"
	"strings"
	"testing"
)

// parts lists the folders of the module from the top down. A part imports only itself and the parts
// after it. A package belongs to the longest folder that contains it, and "." is the root package.
var parts = []string{
	"harness/dev",
	".",
	"harness/cmd",
	"workloads/spec",
	"harness/lab",
	"harness/scenario",
	"harness/suite",
	"harness/search",
	"harness/launch",
	"harness/target",
	"harness/reference",
	"harness/cluster",
	"harness/engine",
	"harness/report",
	"harness/runner",
	"harness/verdict",
	"nemesis",
	"workloads",
	"harness/checker",
	"harness/bridge",
	"harness/generator",
	"harness/history",
	"harness/finding",
	"harness/optional",
	"harness",
	"store",
	"internal",
	"docker",
}

// partOf returns the position in [parts] of a package's folder, or -1. Package harness has no
// subpackages in its part, so that a new folder there needs a place in the list.
func partOf(dir string) int {
	for folder := dir; ; folder = path.Dir(folder) {
		if folder != dir && (folder == "harness" || folder == ".") {
			return -1
		}
		if i := slices.Index(parts, folder); i >= 0 {
			return i
		}
	}
}

func TestPartsImportOnlyLaterParts(t *testing.T) {
	imports := 0
	for _, file := range filesEndingIn(t, ".go") {
		if isExampleOrTestData(file) {
			continue
		}
		own := partOf(path.Dir(file))
		if own < 0 {
			t.Errorf("%s belongs to no part", file)
			continue
		}
		// Tests of the harness may run whole tests. The store must not know that it is tested.
		if strings.HasSuffix(file, "_test.go") && own < slices.Index(parts, "store") {
			continue
		}

		for _, dir := range importedFolders(t, file) {
			imports++
			if other := partOf(dir); other >= 0 && other < own {
				t.Errorf("%s imports %s, but %s comes before %s", file, dir, parts[other], parts[own])
			}
		}
	}
	if imports == 0 {
		t.Error("found no imports to check")
	}
}

// importedFolders returns the folders of this module that a file imports.
func importedFolders(t *testing.T, file string) (dirs []string) {
	t.Helper()
	syntax, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.ImportsOnly)
	if err != nil {
		t.Fatal(err)
	}
	for _, spec := range syntax.Imports {
		if dir, ours := strings.CutPrefix(strings.Trim(spec.Path.Value, `"`)+"/", "cartwheel/"); ours {
			dirs = append(dirs, path.Clean(dir))
		}
	}
	return dirs
}

func TestArchitectureListsThePartsInOrder(t *testing.T) {
	_, table, _ := strings.Cut(readText(t, "docs/ARCHITECTURE.md"), "| part |")
	table, _, _ = strings.Cut(table, "\n\n")

	var listed []string
	for line := range strings.Lines(table) {
		if cell, isRow := strings.CutPrefix(line, "| `"); isRow {
			folder, _, _ := strings.Cut(cell, "`")
			listed = append(listed, folder)
		}
	}
	if !slices.Equal(listed, parts) {
		t.Errorf("docs/ARCHITECTURE.md lists %q, want %q", listed, parts)
	}
}
