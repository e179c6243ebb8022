package checker

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"cartwheel/harness"
	"cartwheel/harness/checker/causality"
	"cartwheel/harness/checker/checkertest"
	"cartwheel/harness/checker/datatype"
	"cartwheel/harness/checker/event"
	"cartwheel/harness/checker/replica"
	"cartwheel/harness/finding/story"
)

// The litmus files must contain an example of each kind of anomaly, a valid history for each
// checker, and a comment above each history. docs/dev/CHECKERS.md must have a line for each checker.
func TestLitmusCoversEveryCheckerAndAnomaly(t *testing.T) {
	files, err := filepath.Glob("testdata/litmus/*")
	if err != nil || len(files) == 0 {
		t.Fatalf("got files %v and error %v, want at least one file", files, err)
	}

	corpus := ""
	for _, name := range files {
		b, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		corpus += "\n" + string(b)
		for i, part := range strings.Split(string(b), "\n\n") {
			if !strings.HasPrefix(part, "#") && !strings.HasPrefix(part, "events") {
				t.Errorf("%s, part %d: no comment explains the history\n%s", name, i+1, part)
			}
		}
	}

	kinds := kindsOfAnomalies(t)
	for _, g := range guaranteeTable {
		kinds = append(kinds, g.kinds...) // adds the kinds that node audits report
	}

	slices.Sort(kinds)
	for _, kind := range slices.Compact(kinds) {
		if !strings.Contains(corpus, "\n  "+kind+" key=") {
			t.Errorf("no history shows %s", kind)
		}
	}

	page, err := os.ReadFile("../../docs/dev/CHECKERS.md")
	if err != nil {
		t.Fatal(err)
	}

	for name := range All() {
		if !strings.Contains(string(page), "\n| `"+name+"` |") {
			t.Errorf("docs/dev/CHECKERS.md says nothing of %s", name)
		}
		if !strings.Contains(corpus, "\n"+name+": valid") {
			t.Errorf("no history is valid for %s", name)
		}
	}
}

// kindsOfAnomalies collects the exported string constants of the checker packages.
func kindsOfAnomalies(t *testing.T) (kinds []string) {
	t.Helper()
	others := []string{
		datatype.Increment, datatype.Decrement, // actions
		datatype.StaleSet,                             // reported by datatype.FreshSet, which is not in the table
		replica.EarlierValuesKept,                     // an invariant, whose violations are wrong answers
		causality.QuorumsName, replica.ReadRepairName, // checkers
	}

	files, err := filepath.Glob("*/*.go")
	if err != nil {
		t.Fatal(err)
	}

	packages := []string{"availability", "causality", "datatype", "register", "replica"}
	for _, name := range files {
		if !slices.Contains(packages, filepath.Dir(name)) || strings.HasSuffix(name, "_test.go") {
			continue
		}

		f, err := parser.ParseFile(token.NewFileSet(), name, nil, 0)
		if err != nil {
			t.Fatal(err)
		}

		ast.Inspect(f, func(n ast.Node) bool {
			spec, ok := n.(*ast.ValueSpec)
			if !ok || !spec.Names[0].IsExported() || len(spec.Values) == 0 {
				return true
			}
			if l, ok := spec.Values[0].(*ast.BasicLit); ok && l.Kind == token.STRING {
				kind, _ := strconv.Unquote(l.Value)
				if !slices.Contains(others, kind) {
					kinds = append(kinds, kind)
				}
			}
			return true
		})
	}

	if len(kinds) < 30 {
		t.Fatalf("only %d kinds of anomalies: %v; want at least 30", len(kinds), kinds)
	}
	return kinds
}

func checkerNamed(t testing.TB, name string) harness.Checker {
	t.Helper()
	c, ok := All()[name]
	if !ok {
		t.Fatalf("there is no checker %q", name)
	}
	if c.Name() != name {
		t.Fatalf("checker %q calls itself %q", name, c.Name())
	}
	return c
}

// scriptOptions are the arguments of a check command that are not checker names.
var scriptOptions = []string{
	"figures", "mode", "clients-retry", "told", "asked", "strict", "world",
	"collects", "uncompared", "through-nodes", "routed", "doubles",
}

// TestLitmusScripts checks the small histories in testdata/litmus. Each illustrates one rule.
func TestLitmusScripts(t *testing.T) {
	datadriven.Walk(t, "testdata/litmus", func(t *testing.T, path string) {
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			h := checkertest.History(t, d.Input)
			var out strings.Builder
			switch d.Cmd {
			case "check":
				var claims Claims
				if d.HasArg("mode") {
					d.ScanArgs(t, "mode", (*string)(&claims.Mode))
				}
				claims.Sessions, claims.forbidsAllAnomalies, claims.CollectsTombstones = d.HasArg("clients-retry"),
					d.HasArg("told"), d.HasArg("collects")
				claims.NoAntiEntropy, claims.MayApplyTwice = d.HasArg("uncompared"), d.HasArg("doubles")
				claims.ThroughNodes = d.HasArg("through-nodes")
				for _, arg := range d.CmdArgs {
					if slices.Contains(scriptOptions, arg.Key) {
						continue
					}
					c := Under(claims, checkerNamed(t, arg.Key))[0]
					if b, ok := c.(harness.PlanAware); ok && d.HasArg("asked") {
						c = b.WithPlan(planFromArgs(t, d))
					}
					writeFinding(&out, c.Check(t.Context(), h), d.HasArg("figures"))
				}
			case "events":
				for _, e := range []harness.Event{
					event.Hinted(), event.SiblingsMerged(), event.MinorityAck(),
					event.Repaired(), event.StaleRead(),
					event.TombstoneCollected(), event.WrittenAfterCollection(),
				} {
					fmt.Fprintf(&out, "%-40s %d\n", e.Name, e.Count(h))
				}
			default:
				d.Fatalf(t, "no command %q", d.Cmd)
			}
			return out.String()
		})
	})
}

// planFromArgs builds a plan with nodes n1 to n5 from a script's arguments: asked=2 sets R and W,
// strict selects strict quorums, and world names the backend.
func planFromArgs(t *testing.T, d *datadriven.TestData) harness.Plan {
	p := harness.Plan{Backend: "sim"}
	for i := range 5 {
		p.Nodes = append(p.Nodes, harness.NodeID(fmt.Sprintf("n%d", i+1)))
	}
	d.ScanArgs(t, "asked", &p.Read.R)
	p.Write.W = p.Read.R
	p.Read.Strict, p.Write.Strict = d.HasArg("strict"), d.HasArg("strict")
	p.Store.Routed = d.HasArg("routed")
	if d.HasArg("world") {
		d.ScanArgs(t, "world", &p.Backend)
	}
	return p
}

func writeFinding(out *strings.Builder, f harness.Finding, figures bool) {
	fmt.Fprintf(out, "%s: %s: %s\n", f.Checker, f.Verdict, f.Summary)
	for _, a := range f.Anomalies {
		fmt.Fprintf(
			out,
			"  %s key=%s element=%s ops=%v\n",
			a.Kind,
			a.Key,
			story.Value(a.Element),
			a.Ops,
		)
		for _, s := range a.Story {
			fmt.Fprintf(out, "    %s\n", s)
		}
	}

	if figures {
		for _, name := range slices.Sorted(maps.Keys(f.Figures)) {
			fmt.Fprintf(out, "  %s = %.3g\n", name, f.Figures[name])
		}
	}
}
