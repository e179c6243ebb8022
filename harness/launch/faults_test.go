package launch_test

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"cartwheel/harness"
	"cartwheel/nemesis"
)

var rewriteDocs = flag.Bool("rewrite", false, "update the generated lists of faults and stores")

func TestGoldenTableOfFaultSupport(t *testing.T) {
	checkEndOfFile(t, "../../docs/reference/FAULTS.md", "\n## Injection and evidence\n\n", supportTable(t))
}

func TestGoldenFaultsOfTheReferenceStore(t *testing.T) {
	var list strings.Builder
	for _, k := range nemesis.Kinds() {
		for _, f := range k.Faults {
			if isForReferenceStore(k.Name, f.Doc, f.OptIn) {
				fmt.Fprintf(&list, "//   - %s=%s: %s\n", k.Name, f.Name, f.Doc)
			}
		}
	}

	checkEndOfFile(t, "../../nemesis/doc.go", "\n// # Faults of the reference store\n", `//
// docs/reference/FAULTS.md describes the faults of any store. The reference store also has those
// below. Except for the operator's tasks, a test injects them only if --nemesis names them.
//
`+list.String()+"package nemesis\n")
}

// checkEndOfFile compares the text that follows a heading with want, or writes it with -rewrite.
func checkEndOfFile(t *testing.T, file, heading, want string) {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}

	before, got, found := strings.Cut(string(text), heading)
	switch {
	case !found:
		t.Errorf("%s has no heading %q", file, strings.TrimSpace(heading))
	case *rewriteDocs:
		if err := os.WriteFile(file, []byte(before+heading+want), 0o644); err != nil {
			t.Fatal(err)
		}
	case got != want:
		t.Errorf("the end of %s is not what package nemesis says: run 'make golden'", file)
	}
}

var roleFaults = []string{harness.Coordinator, harness.PreferenceList, harness.Replicas, harness.HintHolder}

func isForReferenceStore(kind, doc string, onlyByName bool) bool {
	return kind == nemesis.OperatorKind || kind == nemesis.MembershipKind && onlyByName ||
		strings.HasPrefix(doc, "simulated only") ||
		strings.HasPrefix(doc, "reference store only")
}

func TestManualExplainsEveryFaultOfThirdPartyStores(t *testing.T) {
	const page = "docs/reference/FAULTS.md"
	text, err := os.ReadFile("../../" + page)
	if err != nil {
		t.Fatal(err)
	}

	for _, k := range nemesis.Kinds() {
		for _, f := range k.Faults {
			name := "`" + k.Name + "=" + f.Name + "`"
			if !isForReferenceStore(k.Name, f.Doc, f.OptIn) && !slices.Contains(roleFaults, f.Name) &&
				!strings.Contains(string(text), name) {
				t.Errorf("%s does not explain %s", page, name)
			}
		}
	}
}
