package lint

import (
	"flag"
	"fmt"
	"go/doc"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

var rewrite = flag.Bool("rewrite", false, "write the generated pages instead of comparing them")

const packageIndexPage = "docs/dev/PACKAGES.md"

const packageIndexStart = `# Packages

` + "`make golden`" + ` generates this page from the first sentence of each package's documentation.
[Architecture](../ARCHITECTURE.md) has the parts in the same order, and
[Compatibility](../COMPATIBILITY.md#which-packages-to-build-on) says which packages are public.
`

// A sourcePackage is a package of this module.
type sourcePackage struct{ dir, name, comment string }

func TestPackageIndexMatchesGoldenPage(t *testing.T) {
	rows := make([]string, len(parts))
	for _, p := range sourcePackages(t) {
		summary := p.summary()
		if summary == "" {
			t.Errorf("package %s has no documentation", p.dir)
		}
		if part := partOf(p.dir); part >= 0 { // another test reports the others
			rows[part] += fmt.Sprintf("| `%s` | %s |\n", p.dir, summary)
		}
	}

	page := packageIndexStart + "\n| folder | summary |\n| --- | --- |\n" + strings.Join(rows, "")
	if *rewrite {
		if err := os.WriteFile(packageIndexPage, []byte(page), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if diff := cmp.Diff(page, readText(t, packageIndexPage)); diff != "" {
		t.Errorf("%s is out of date, run \"make golden\" (-want +got):\n%s", packageIndexPage, diff)
	}
}

// sourcePackages returns the packages of all operating systems, sorted by their paths.
func sourcePackages(t *testing.T) (all []sourcePackage) {
	t.Helper()
	byPath := map[string]sourcePackage{}
	for _, file := range filesEndingIn(t, ".go") {
		if isExampleOrTestData(file) || strings.HasSuffix(file, "_test.go") {
			continue
		}

		syntax, err := parser.ParseFile(token.NewFileSet(), file, nil, parser.PackageClauseOnly|parser.ParseComments)
		if err != nil {
			t.Fatal(err)
		}

		dir := path.Dir(file)
		if byPath[dir].comment == "" || path.Base(file) == "doc.go" {
			byPath[dir] = sourcePackage{dir, syntax.Name.Name, syntax.Doc.Text()}
		}
	}

	for _, dir := range slices.Sorted(maps.Keys(byPath)) {
		all = append(all, byPath[dir])
	}
	return all
}

// summary returns the first sentence of the package's comment, for a cell of a table.
func (p sourcePackage) summary() string {
	text := strings.TrimPrefix(new(doc.Package).Synopsis(p.comment), "Package "+p.name+" ")
	return strings.NewReplacer("|", `\|`, "[", "`", "]", "`", "<", `\<`).Replace(strings.TrimSpace(text))
}
