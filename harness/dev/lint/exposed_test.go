package lint

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// releasedExposures lists the public declarations that had an internal type when they were released.
const releasedExposures = "harness/dev/lint/testdata/released-exposures.txt"

// Users cannot name an internal type, and yet its fields and methods would have to stay compatible.
// A type alias is the way to make such a type public on purpose.
func TestPublicDeclarationsHaveNoInternalTypes(t *testing.T) {
	var found []string
	for _, file := range filesEndingIn(t, ".go") {
		isInternal := strings.Contains("/"+file, "/internal/")
		if isInternal || isExampleOrTestData(file) || strings.HasSuffix(file, "_test.go") {
			continue
		}

		syntax, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		if syntax.Name.Name != "main" {
			for _, name := range declarationsWithInternalTypes(syntax) {
				found = append(found, path.Dir(file)+"."+name)
			}
		}
	}

	released, err := os.ReadFile(releasedExposures)
	if err != nil {
		t.Fatal(err)
	}

	slices.Sort(found)
	if diff := cmp.Diff(strings.Fields(string(released)), found); diff != "" {
		t.Errorf("public declarations with internal types (-released +now):\n%s", diff)
	}
}

func declarationsWithInternalTypes(file *ast.File) (names []string) {
	isInternal := map[string]bool{}
	for _, spec := range file.Imports {
		name := path.Base(strings.Trim(spec.Path.Value, `"`))
		if spec.Name != nil {
			name = spec.Name.Name
		}
		isInternal[name] = strings.Contains(spec.Path.Value, "/internal/")
	}

	ast.FileExports(file)
	for name, declared := range publicTypesByName(file) {
		if slices.ContainsFunc(slices.Collect(ast.Preorder(declared)), func(node ast.Node) bool {
			selector, isSelector := node.(*ast.SelectorExpr)
			return isSelector && isInternal[types.ExprString(selector.X)]
		}) {
			names = append(names, name)
		}
	}
	return names
}

// publicTypesByName returns the type of each declaration in a file that has only its exports left.
func publicTypesByName(file *ast.File) map[string]ast.Expr {
	all := map[string]ast.Expr{}
	ast.Inspect(file, func(node ast.Node) bool {
		switch d := node.(type) {
		case *ast.File, *ast.GenDecl:
			return true
		case *ast.FuncDecl:
			name := d.Name.Name
			if d.Recv != nil {
				name = strings.TrimPrefix(types.ExprString(d.Recv.List[0].Type), "*") + "." + name
			}
			if token.IsExported(name) {
				all[name] = d.Type
			}
		case *ast.TypeSpec:
			if !d.Assign.IsValid() {
				all[d.Name.Name] = d.Type
			}
		case *ast.ValueSpec:
			if d.Type != nil {
				all[d.Names[0].Name] = d.Type
			}
		}
		return false
	})
	return all
}
