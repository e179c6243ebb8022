package suite

import (
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"cartwheel/harness"
	"cartwheel/nemesis"
)

const faultsFile = "../../docs/dev/FAULTS.md"

// The tables in docs/dev/FAULTS.md must match nemesis.Kinds; -rewrite regenerates them.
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
		t.Errorf("the tables in %s are not what package nemesis says: run 'make golden'",
			faultsFile)
	}
}

const faultsHead = "\n## All faults\n"

var roleFaults = []string{
	harness.Coordinator, harness.PreferenceList, harness.Replicas, harness.HintHolder,
}

func faultTables(t *testing.T) string {
	t.Helper()
	var names strings.Builder
	for _, k := range nemesis.Kinds() {
		var usual, asked []string
		for _, f := range k.Faults {
			name := "`" + f.Name + "`"
			if f.Doc != "" {
				name += " (" + f.Doc + ")"
			}
			switch {
			case slices.Contains(roleFaults, f.Name):
			case f.Asked:
				asked = append(asked, name)
			default:
				usual = append(usual, name)
			}
		}
		fmt.Fprintf(&names, "| `%s` | %s | %s |\n", k.Name, strings.Join(usual, ", "),
			strings.Join(asked, ", "))
	}
	return `
Naming only a kind selects the faults in the second column. Those in the third column are injected
only if you name them, as are faults on roles, nodes and groups.

| kind | default faults | only by name |
| --- | --- | --- |
` + names.String() + `
## Injection and evidence

` + supportTable(t)
}

func TestTheManualExplainsEveryFaultOfThirdPartyStores(t *testing.T) {
	const page = "docs/reference/FAULTS.md"
	text, err := os.ReadFile("../../" + page)
	if err != nil {
		t.Fatal(err)
	}
	for _, k := range nemesis.Kinds() {
		for _, f := range k.Faults {
			referenceOnly := k.Name == nemesis.OperatorKind ||
				k.Name == nemesis.MembershipKind && f.Asked || strings.HasPrefix(f.Doc, "simulated only")
			name := "`" + k.Name + "=" + f.Name + "`"
			if !referenceOnly && !slices.Contains(roleFaults, f.Name) &&
				!strings.Contains(string(text), name) {
				t.Errorf("%s does not explain %s", page, name)
			}
		}
	}
}
