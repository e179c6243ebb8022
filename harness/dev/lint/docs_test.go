package lint

import (
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"cartwheel/harness/bridge"
)

var (
	codeBlock    = regexp.MustCompile("(?ms)^```.*?^```")
	markdownLink = regexp.MustCompile(`\]\(([^)\s]+)\)`)
	heading      = regexp.MustCompile(`(?m)^#+ (.*)$`)
	notInAnchor  = regexp.MustCompile(`[^\pL\pN_ -]`)
	// A path that follows other directories is part of a URL or of another project.
	docsPath = regexp.MustCompile(
		`(?:^|[^\w/.-]|\.\./)(docs/[\w/-]+\.(?:md|py|go|sh|png)(?:#[\w-]+)?)`)
	yamlTag = regexp.MustCompile(`yaml:"([\w-]+)`)
)

func TestRelativeLinksResolve(t *testing.T) { checkRelativeLinks(t) }

func TestLinksResolveInTheInstalledManual(t *testing.T) {
	manual := t.TempDir()
	if out, err := exec.Command("harness/dev/packaging/manual.sh", manual).CombinedOutput(); err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	t.Chdir(manual)
	checkRelativeLinks(t)
}

// A page for users states the facts that users need, because docs/dev is written for contributors.
func TestUserPagesDoNotLinkToDeveloperPages(t *testing.T) {
	userPage := regexp.MustCompile(`^(README\.md|docs/(guides|reference|store)/)`)
	for _, page := range filesEndingIn(t, ".md") {
		if !userPage.MatchString(page) {
			continue
		}
		for _, m := range markdownLink.FindAllStringSubmatch(prose(t, page), -1) {
			if strings.HasPrefix(path.Join(path.Dir(page), m[1]), "docs/dev/") {
				t.Errorf("%s links to %s: state the fact there instead", page, m[1])
			}
		}
	}
}

// Other tests load or run the example files, so the guides must show exactly those files.
func TestGuidesQuoteTheExampleFiles(t *testing.T) {
	for example, guide := range map[string]string{
		"targets/quorum.yaml": "YOUR-STORE.md",
		"targets/zones.yaml":  "RECIPES.md",
		"written_once.py":     "EXTEND.md",
		"fault.sh":            "EXTEND.md",
	} {
		if !strings.Contains(readText(t, "docs/guides/"+guide), readText(t, "docs/examples/"+example)) {
			t.Errorf("%s does not show the present text of %s", guide, example)
		}
	}
}

// checkRelativeLinks checks all pages below the working directory.
func checkRelativeLinks(t *testing.T) {
	t.Helper()
	for _, page := range filesEndingIn(t, ".md") {
		for _, m := range markdownLink.FindAllStringSubmatch(prose(t, page), -1) {
			file, anchor, _ := strings.Cut(m[1], "#")
			if strings.Contains(file, ":") {
				continue
			}
			to := page
			if file != "" {
				to = path.Join(path.Dir(page), file)
			}
			if err := checkLink(t, to, anchor); err != nil {
				t.Errorf("%s: link to %s: %v", page, m[1], err)
			}
		}
	}
}

func TestDocsThatCodeNamesExist(t *testing.T) {
	for _, name := range filesEndingIn(t, ".go", ".sh", ".py", ".yml", ".yaml", ".html", ".txt",
		".proto", ".md", "Makefile", "Dockerfile") {
		// a released id that is never printed
		text := strings.ReplaceAll(readText(t, name), bridge.RuleResponseFormat, "")
		for _, m := range docsPath.FindAllStringSubmatch(text, -1) {
			file, anchor, _ := strings.Cut(m[1], "#")
			if err := checkLink(t, file, anchor); err != nil {
				t.Errorf("%s names %s: %v", name, m[1], err)
			}
		}
	}
}

func TestEveryFieldOfTargetFilesIsDocumented(t *testing.T) {
	const page = "docs/reference/TARGET-FILES.md"
	text, fields := readText(t, page)+readText(t, "harness/target/builtin/README.md"), 0
	for _, name := range filesEndingIn(t, ".go") {
		if path.Dir(name) != "harness/target" || strings.HasSuffix(name, "_test.go") {
			continue
		}
		for _, m := range yamlTag.FindAllStringSubmatch(readText(t, name), -1) {
			fields++
			if m[1] != "-" && !strings.Contains(text, "`"+m[1]+"`") &&
				!strings.Contains(text, "  "+m[1]+": ") {
				t.Errorf("%s lacks the field %s of %s", page, m[1], name)
			}
		}
	}
	if fields == 0 {
		t.Error("found no fields in harness/target")
	}
}

// checkLink reports a missing file, or an anchor that GitHub derives from none of its headings.
func checkLink(t *testing.T, file, anchor string) error {
	t.Helper()
	if _, err := os.Stat(file); err != nil || anchor == "" {
		return err
	}
	for _, m := range heading.FindAllStringSubmatch(prose(t, file), -1) {
		title := notInAnchor.ReplaceAllString(strings.ToLower(m[1]), "")
		if strings.ReplaceAll(title, " ", "-") == anchor {
			return nil
		}
	}
	return fmt.Errorf("%s has no such heading", file)
}

// prose returns a page without its code blocks.
func prose(t *testing.T, page string) string {
	t.Helper()
	return codeBlock.ReplaceAllString(readText(t, page), "")
}

func readText(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(name)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

// filesEndingIn lists source files, without the output of builds and runs.
func filesEndingIn(t *testing.T, suffixes ...string) (names []string) {
	t.Helper()
	err := filepath.WalkDir(".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case d.IsDir() && (slices.Contains([]string{".git", "bin", "dist"}, name) ||
			path.Dir(name) == "results"):
			return fs.SkipDir
		case d.Type().IsRegular() &&
			slices.ContainsFunc(suffixes, func(s string) bool { return strings.HasSuffix(name, s) }):
			names = append(names, name)
		}
		return nil
	})
	if err != nil || len(names) == 0 {
		t.Fatalf("found %d files that end in %v: %v; want some", len(names), suffixes, err)
	}
	return names
}
