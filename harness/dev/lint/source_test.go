package lint

import (
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path"
	"strings"
	"testing"
)

func TestPackagesHaveDocFiles(t *testing.T) {
	packages := map[string]bool{}
	for _, file := range filesEndingIn(t, ".go") {
		if !isExampleOrTestData(file) && !strings.Contains(file, "/cmd/") {
			packages[path.Dir(file)] = true
		}
	}

	for dir := range packages {
		if _, err := os.Stat(path.Join(dir, "doc.go")); err != nil {
			t.Errorf("package %s needs a doc.go: %v", dir, err)
		}
	}
}

// Nothing waits for a goroutine that a go statement has started.
func TestSourceHasNoGoStatements(t *testing.T) {
	for _, file := range filesEndingIn(t, ".go") {
		if isExampleOrTestData(file) || strings.HasSuffix(file, "_test.go") {
			continue
		}

		positions := token.NewFileSet()
		syntax, err := parser.ParseFile(positions, file, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}

		for node := range ast.Preorder(syntax) {
			if _, found := node.(*ast.GoStmt); found {
				t.Errorf("%s: got a go statement, want WaitGroup.Go or an errgroup", positions.Position(node.Pos()))
			}
		}
	}
}

func isExampleOrTestData(file string) bool {
	return strings.HasPrefix(file, "docs/") || strings.Contains(file, "/testdata/")
}
