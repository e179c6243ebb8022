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
[Architecture](../ARCHITECTURE.md) says how the parts fit together.
`

// A packageStatus is a section of the index.
type packageStatus struct{ title, meaning string }

var (
	forUsers = packageStatus{
		"For users", "[Compatibility](../COMPATIBILITY.md#which-packages-to-build-on) recommends these for users' code.",
	}
	commandPackages = packageStatus{"Commands", "These are programs, and cannot be imported."}
	publicParts     = packageStatus{
		"Public parts",
		"These are parts of the programs. They were released outside of `internal`, so their exported names\nmust stay.",
	}
	internalParts      = packageStatus{"Internal parts", "These may change freely. New packages go here."}
	deprecatedPackages = packageStatus{"Deprecated", "These only keep released names working."}
)

// A sourcePackage is a package of this module.
type sourcePackage struct{ importPath, name, comment string }

func TestPackageIndexMatchesGoldenPage(t *testing.T) {
	_, recommended, _ := strings.Cut(readText(t, "docs/COMPATIBILITY.md"), "## Which packages to build on")
	recommended, _, _ = strings.Cut(recommended, "\n## ")

	rows := map[packageStatus][]string{}
	for _, p := range sourcePackages(t) {
		summary := p.summary()
		if summary == "" {
			t.Errorf("package %s has no documentation", p.importPath)
		}

		status := p.status(recommended)
		rows[status] = append(rows[status], fmt.Sprintf("| `%s` | %s |\n", p.importPath, summary))
	}

	page := packageIndexStart
	for _, s := range []packageStatus{forUsers, commandPackages, publicParts, internalParts, deprecatedPackages} {
		page += fmt.Sprintf("\n## %s\n\n%s\n\n| package | summary |\n| --- | --- |\n%s",
			s.title, s.meaning, strings.Join(rows[s], ""))
	}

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

		importPath := path.Join("cartwheel", path.Dir(file))
		if byPath[importPath].comment == "" || path.Base(file) == "doc.go" {
			byPath[importPath] = sourcePackage{importPath, syntax.Name.Name, syntax.Doc.Text()}
		}
	}

	for _, importPath := range slices.Sorted(maps.Keys(byPath)) {
		all = append(all, byPath[importPath])
	}
	return all
}

// status takes the text that recommends packages to users.
func (p sourcePackage) status(recommended string) packageStatus {
	switch {
	case strings.Contains("\n"+p.comment, "\nDeprecated:"):
		return deprecatedPackages
	case p.name == "main":
		return commandPackages
	case strings.Contains(p.importPath+"/", "/internal/"):
		return internalParts
	case strings.Contains(recommended, "`"+p.importPath+"`"):
		return forUsers
	}
	return publicParts
}

// summary returns the first sentence of the package's comment, and the replacement of a deprecated
// package, for a cell of a table.
func (p sourcePackage) summary() string {
	firstSentence := new(doc.Package).Synopsis

	text := strings.TrimPrefix(firstSentence(p.comment), "Package "+p.name+" ")
	if _, replacement, found := strings.Cut(p.comment, "Deprecated:"); found {
		text += " Deprecated: " + firstSentence(strings.TrimSpace(replacement))
	}
	return strings.NewReplacer("|", `\|`, "[", "`", "]", "`", "<", `\<`).Replace(strings.TrimSpace(text))
}
