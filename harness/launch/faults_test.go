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

var rewriteDocs = flag.Bool("rewrite", false, "update the tables of faults and stores in the manual")

const faultsFile = "../../docs/reference/FAULTS.md"

// The tables in docs/reference/FAULTS.md must match nemesis.Kinds; -rewrite regenerates them.
func TestGoldenFaults(t *testing.T) {
	text, err := os.ReadFile(faultsFile)
	if err != nil {
		t.Fatal(err)
	}

	head, _, found := strings.Cut(string(text), faultsHead)
	if !found {
		t.Fatalf("%s has no section %q", faultsFile, strings.TrimSpace(faultsHead))
	}

	want := head + faultsHead + faultTables(t)
	if *rewriteDocs {
		if err := os.WriteFile(faultsFile, []byte(want), 0o644); err != nil {
			t.Fatal(err)
		}
		return
	}
	if string(text) != want {
		t.Errorf("the tables in %s are not what package nemesis says: run 'make golden'", faultsFile)
	}
}

const faultsHead = "\n## Faults of the reference store\n"

var roleFaults = []string{harness.Coordinator, harness.PreferenceList, harness.Replicas, harness.HintHolder}

func isForReferenceStore(kind, doc string, onlyByName bool) bool {
	return kind == nemesis.OperatorKind || kind == nemesis.MembershipKind && onlyByName ||
		strings.HasPrefix(doc, "simulated only") ||
		strings.HasPrefix(doc, "reference store only")
}

func faultTables(t *testing.T) string {
	t.Helper()
	var names strings.Builder
	for _, k := range nemesis.Kinds() {
		for _, f := range k.Faults {
			if isForReferenceStore(k.Name, f.Doc, f.OptIn) {
				fmt.Fprintf(&names, "| `%s=%s` | %s |\n", k.Name, f.Name, f.Doc)
			}
		}
	}

	return `
Except for the operator's tasks, a test injects these faults only if you name them.

| fault | effect |
| --- | --- |
` + names.String() + `
## Injection and evidence

` + supportTable(t)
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
