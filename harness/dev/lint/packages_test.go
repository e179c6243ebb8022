package lint

import (
	"go/parser"
	"go/token"
	"maps"
	"path"
	"slices"
	"strings"
	"testing"
)

// The test parses the files itself, so that it sees the packages of all operating systems.
func TestEveryPackageHasADocComment(t *testing.T) {
	isDocumented := map[string]bool{}
	for _, file := range filesEndingIn(t, ".go") {
		if isExampleOrTestData(file) || strings.HasSuffix(file, "_test.go") {
			continue
		}

		syntax, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.PackageClauseOnly|parser.ParseComments)
		if err != nil {
			t.Fatal(err)
		}

		dir := path.Dir(file)
		isDocumented[dir] = isDocumented[dir] || syntax.Doc.Text() != ""
	}

	for _, dir := range slices.Sorted(maps.Keys(isDocumented)) {
		if !isDocumented[dir] {
			t.Errorf("package %s has no doc comment; add a doc.go", dir)
		}
	}
}
