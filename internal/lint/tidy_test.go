package lint

import (
	"bytes"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"iter"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"unicode/utf8"
)

// moved maps the packages of earlier releases to their new paths. Only a doc.go of deprecated
// aliases remains at the old path, and nothing in this module may import it.
var moved = map[string]string{
	"store/transport/trunk":  "store/transport/callstream",
	"harness/anomaly":        "harness/lab/anomaly",
	"harness/core":           "harness/counterexample",
	"harness/paper":          "harness/lab/paper",
	"harness/hunt":           "internal/search/hunt",
	"store/bench":            "harness/lab/bench",
	"store/ring/history":     "store/ring/transition",
	"store/ring/strategy":    "harness/lab/strategy",
	"store/version/ancestor": "harness/lab/ancestor",
}

// pure lists the packages that only compute: no context, goroutine, clock, global randomness, I/O
// or logger. Checkers are not listed, because they take a context as their time budget and run a
// worker pool.
var pure = []string{
	"store/version", "harness/lab/ancestor", "store/ring", "store/ring/transition",
	"harness/lab/strategy", "store/quorum", "store/merkle", "store/crdt",
	"harness/generator", "harness/generator/gentest", "nemesis/grudge", "nemesis/schedule",
}

// A ban is a call that is forbidden outside the listed packages.
type ban struct {
	call   string // package.Func as written
	except []string
	reason string
}

var bans = []ban{
	{"time.Now", []string{
		"store/clock", "store/cmd", "harness/lab/bench", "harness", "workloads",
		"nemesis", "internal",
	}, "take a clock.Clock, or a monotonic func() time.Duration"},
	{"time.Since", []string{
		"store/clock", "store/cmd", "harness/lab/bench", "harness", "workloads",
		"nemesis", "internal",
	}, "take a monotonic func() time.Duration"},
	{"context.TODO", nil, "pass the caller's context"},
	{"slog.Default", nil, "take a *slog.Logger in Options"},
	{"log.Fatal", nil, "return an error"},
	{"log.Fatalf", nil, "return an error"},
	{"log.Printf", nil, "use the injected slog.Logger"},
	{"runtime.NumCPU", []string{
		"harness/lab/bench", "store/machine", // these divide the CPUs among processes
	}, "ask runtime.GOMAXPROCS(0), which also knows the limit of a container"},
	{"os.Exit", []string{
		"store/cmd", "harness/cmd", "harness/packaging/archive", "workloads/spec/tell",
		"harness/lab/bench/client",
	}, "return an error; main exits"},
	{"os.Getenv", []string{
		"store/cmd", "harness/cmd",
		"harness/cluster/docker", // finds its engine as the docker command does
	}, "only commands read the environment"},
}

// columnsMax is the maximum line length, with tabs counted as four. Lines with string literals may
// be longer, so that messages stay searchable, and so may tables and code in comments.
const columnsMax = 120

func TestTreeKeepsTheHouseRules(t *testing.T) {
	packages := map[string]bool{}
	err := filepath.WalkDir(".", func(file string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() && (strings.HasPrefix(d.Name(), ".") && file != "." || d.Name() == "bin" ||
			d.Name() == "results" || d.Name() == "testdata") {
			return filepath.SkipDir
		}
		if _, err := os.Stat(filepath.Join(file, "go.mod")); err == nil && d.IsDir() &&
			file != "." {
			return filepath.SkipDir // an example with its own module
		}
		if filepath.Ext(file) != ".go" {
			return nil
		}
		src, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		// example programs with this build tag belong to no package
		if !bytes.HasPrefix(src, []byte("//go:build ignore\n")) {
			packages[filepath.ToSlash(filepath.Dir(file))] = true
		}
		for _, complaint := range inspect(t, filepath.ToSlash(file), src) {
			t.Error(complaint)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	for p := range packages {
		if _, err := os.Stat(filepath.Join(filepath.FromSlash(p), "doc.go")); err != nil &&
			!strings.Contains(p, "/cmd/") {
			t.Errorf("%s: has no doc.go", p)
		}
	}
	for p := range moved {
		if !packages[p] || !packages[moved[p]] {
			t.Errorf("%s moved to %s: one of them is not in the tree", p, moved[p])
		}
	}
}

// A module that imports package cartwheel links the runner, the faults, the checkers and the
// report, but no store.
func TestTheCoreLinksNoStore(t *testing.T) {
	out, err := exec.Command("go", "list", "-deps", "-test", ".").Output()
	if err != nil {
		t.Fatal(err)
	}
	deps := strings.Fields(string(out))
	for _, core := range []string{"harness/runner", "nemesis", "harness/checker", "internal/report"} {
		if !slices.Contains(deps, "cartwheel/"+core) {
			t.Errorf("%s is not covered by this test", core)
		}
	}
	stores := regexp.MustCompile(`^cartwheel/(store|harness/(target|suite)|internal/target/reference)\b|` +
		`pebble|k8s\.io|docker|grpc|gocql|redigo|nats-io|tarantool|aws`)
	for _, p := range deps {
		if stores.MatchString(p) {
			t.Errorf("package cartwheel depends on %s", p)
		}
	}
}

func TestSuitesOfTheReferenceStoreLinkNoDrivers(t *testing.T) {
	out, err := exec.Command("go", "list", "-tags=nodrivers", "-deps", "./workloads/spec").Output()
	if err != nil {
		t.Fatal(err)
	}
	drivers := regexp.MustCompile(`gocql|redigo|nats-io|tarantool|aws|pgx|mysql|compose-go`)
	if p := drivers.Find(out); p != nil {
		t.Errorf("the tag nodrivers leaves a dependency on %s", p)
	}
}

// The Kubernetes client is slow to compile. Only the packages that "make test" skips may depend on
// it, in their code or their tests.
func TestOnlyTheCommandCompilesKubernetes(t *testing.T) {
	out, err := exec.Command("go", "list", "-test", "-f", "{{.ImportPath}} {{.Deps}}",
		"./...").Output()
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(string(out)) {
		p, deps, _ := strings.Cut(strings.TrimPrefix(line, "cartwheel/"), " ")
		if strings.Contains(deps, "k8s.io/") && !strings.HasPrefix(p, "harness/cluster/k8s") &&
			!strings.HasPrefix(p, "harness/cmd/cartwheel") {
			t.Errorf("%s depends on k8s.io", p)
		}
		if strings.Contains(deps, "k8s.io/client-go/kubernetes") {
			t.Errorf("%s depends on the generated clientset: use package kube", p)
		}
	}
}

// wide yields the lines that are too long.
func wide(fset *token.FileSet, f *ast.File, src []byte) iter.Seq[int] {
	quoted := map[int]bool{}
	ast.Inspect(f, func(n ast.Node) bool {
		if l, ok := n.(*ast.BasicLit); ok && l.Kind == token.STRING {
			for line := fset.Position(l.Pos()).Line; line <= fset.Position(l.End()).Line; line++ {
				quoted[line] = true
			}
		}
		return true
	})
	return func(yield func(int) bool) {
		n := 0
		for line := range strings.Lines(string(src)) {
			n++
			columns := utf8.RuneCountInString(line) - 1 + 3*strings.Count(line, "\t")
			if columns > columnsMax && !quoted[n] && !strings.Contains(line, "://") &&
				!strings.HasPrefix(line, "//\t") && !yield(n) {
				return
			}
		}
	}
}

// inspect returns what is wrong with one file.
func inspect(t *testing.T, file string, src []byte) (complaints []string) {
	t.Helper()
	fset := token.NewFileSet()
	f, err := parser.ParseFile(fset, file, src, parser.ParseComments)
	if err != nil {
		return []string{err.Error()}
	}
	if ast.IsGenerated(f) {
		return nil
	}
	in, test := path.Dir(file), strings.HasSuffix(file, "_test.go")
	complain := func(at token.Pos, format string, args ...any) {
		complaints = append(complaints, fmt.Sprintf("%s: %s", fset.Position(at), fmt.Sprintf(format,
			args...)))
	}
	for _, imp := range f.Imports {
		name, _ := strconv.Unquote(imp.Path.Value)
		if why := importViolation(in, name, test); why != "" {
			complain(imp.Pos(), "%s", why)
		}
	}
	if test {
		return complaints
	}
	for line := range wide(fset, f, src) {
		complain(fset.File(f.Pos()).LineStart(line), "ends after column %d", columnsMax)
	}
	ast.Inspect(f, func(n ast.Node) bool {
		switch n := n.(type) {
		case *ast.FuncDecl:
			if n.Name.Name == "init" && n.Recv == nil {
				complain(n.Pos(), "no init functions")
			}
			if n.Name.IsExported() && n.Doc == nil && in != "." && receiverExported(n) {
				complain(n.Pos(), "%s is exported and has no comment", n.Name.Name)
			}
		case *ast.GoStmt:
			complain(n.Pos(), "naked go statement: who waits for it? use WaitGroup.Go or an errgroup")
		case *ast.SelectorExpr:
			if x, ok := n.X.(*ast.Ident); ok && x.Obj == nil {
				if why := banned(in, x.Name+"."+n.Sel.Name); why != "" {
					complain(n.Pos(), "%s.%s: %s", x.Name, n.Sel.Name, why)
				}
			}
		}
		return true
	})
	return complaints
}

// receiverExported reports whether n is a function or a method of an exported type. Methods of
// unexported types need no comment, because their interface documents them.
func receiverExported(n *ast.FuncDecl) bool {
	if n.Recv == nil {
		return true
	}
	typ := n.Recv.List[0].Type
	if star, ok := typ.(*ast.StarExpr); ok {
		typ = star.X
	}
	if gen, ok := typ.(*ast.IndexExpr); ok {
		typ = gen.X
	}
	id, ok := typ.(*ast.Ident)
	return !ok || id.IsExported()
}

// importViolation returns why a package may not import another, or "". Tests are exempt,
// except that the store's tests must not import the harness.
func importViolation(from, name string, test bool) string {
	ours := name == "cartwheel" || strings.HasPrefix(name, "cartwheel/")
	to := strings.TrimPrefix(name, "cartwheel/")
	switch {
	case moved[from] != "":
		return ""
	case moved[to] != "":
		return fmt.Sprintf("%s has moved to %s", to, moved[to])
	case to == "internal/text/plaintext": // any package may import it
		return ""
	case ours && under(from, "store") && !under(to, "store") && !under(to, "internal"):
		return fmt.Sprintf("the store does not know that it is tested: %s imports %s", from, to)
	case test:
		return ""
	case name == "github.com/docker/docker/client" && from != "harness/cluster/docker":
		return "only harness/cluster/docker talks to an engine"
	case name == "math/rand" || name == "crypto/rand" && under(from, "store") &&
		from != "store/client" && from != "store/credentials/certtest" && !under(from, "store/cmd"):
		return fmt.Sprintf("%s: randomness comes from a seed, given in Options", name)
	case slices.Contains(pure, from) && slices.Contains([]string{
		"context", "os", "net", "log/slog",
		"io", "sync",
	}, name):
		return fmt.Sprintf("%s is pure: no %s", from, name)
	}
	return ""
}

// seeded lists the allowed names: those of math/rand/v2 that use the caller's source, and those of
// crypto/rand, which has its own rule. All others use the unseeded global source.
var seeded = []string{
	"New", "NewPCG", "NewChaCha8", "NewZipf", "Rand", "Source", "PCG", "ChaCha8", "Zipf",
	"Read", "Reader", "Text",
}

func banned(in, call string) string {
	for _, b := range bans {
		if b.call == call && !slices.ContainsFunc(b.except, func(p string) bool {
			return under(in, p)
		}) {
			return b.reason
		}
	}
	if name, ok := strings.CutPrefix(call, "rand."); ok && !slices.Contains(seeded, name) {
		return "global randomness; take a *rand.Rand or a store.Rand"
	}
	return ""
}

func under(p, dir string) bool { return p == dir || strings.HasPrefix(p, dir+"/") }

// Each rule must report code that violates it.
func TestRulesReportViolations(t *testing.T) {
	for _, c := range []struct{ name, file, src, want string }{
		{
			"store imports harness", "store/ring/x.go", "import _ \"cartwheel/harness\"",
			"does not know that it is tested",
		},
		{
			"store test imports harness", "store/ring/x_test.go", "import _ \"cartwheel/harness\"",
			"does not know that it is tested",
		},
		{"pure with context", "store/version/x.go", "import _ \"context\"", "is pure"},
		{"old random", "harness/runner/x.go", "import _ \"math/rand\"", "randomness"},
		{
			"global random", "nemesis/x.go", "import \"math/rand/v2\"\nvar _ = rand.N(3)",
			"global randomness",
		},
		{
			"engine elsewhere", "nemesis/x.go", "import _ \"github.com/docker/docker/client\"",
			"talks to an engine",
		},
		{"real clock", "store/hint/x.go", "import \"time\"\nvar _ = time.Now()", "clock.Clock"},
		{"exit", "store/node/x.go", "import \"os\"\nfunc f() { os.Exit(1) }", "return an error"},
		{"naked go", "store/node/x.go", "func f() { go f() }", "naked go"},
		{"init", "store/node/x.go", "func init() {}", "no init"},
		{"undocumented", "store/node/x.go", "func Exported() {}", "no comment"},
		{"long line", "store/node/x.go", "//" + strings.Repeat(" why", 30), "after column 120"},
	} {
		t.Run(c.name, func(t *testing.T) {
			got := inspect(t, c.file, []byte("package x\n"+c.src+"\n"))
			if !slices.ContainsFunc(got, func(s string) bool {
				return strings.Contains(s, c.want)
			}) {
				t.Errorf("got %q, want a complaint with %q", got, c.want)
			}
		})
	}
	if got := inspect(t, "store/clock/x.go",
		[]byte("package x\nimport \"time\"\nvar _ = time.Now()\n")); len(got) > 0 {
		t.Errorf("clock may tell the time, got %q", got)
	}
}
