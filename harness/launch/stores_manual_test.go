package launch_test

import (
	"testing"

	"cartwheel/harness/launch"
	"cartwheel/internal/manualtest"
)

func TestGoldenTablesOfStores(t *testing.T) {
	stores, err := launch.BuiltinStores()
	if err != nil {
		t.Fatal(err)
	}

	const page = "../../docs/reference/STORES.md"
	list := manualtest.Table{
		Page: page, Heading: "Built-in stores",
		Columns: []string{"`--target`", "store", "default consistency model"},
	}
	versions := manualtest.Table{
		Page: page, Heading: "Tested versions",
		Columns: []string{"`--target`", "tested with"},
	}
	for _, s := range stores {
		name, about := "`"+s.Name+"`", s.Doc
		if s.Untried {
			about += " (experimental)"
		}
		model := "[depends on the workload](../store/GUARANTEES.md)"
		if s.Model != "" {
			model = "`" + string(s.Model) + "`"
		}

		list.AddRow(name, about, model)
		if s.Tried != "" {
			versions.AddRow(name, s.Tried)
		}
	}

	list.Check(t, *rewriteDocs)
	versions.Check(t, *rewriteDocs)
}
