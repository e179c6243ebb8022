package anomalykind

import (
	"flag"
	"os"
	"strings"
	"testing"

	"cartwheel/internal/manualtest"
)

var rewrite = flag.Bool("rewrite", false, "update the tables of anomalies in the manual")

func TestGoldenTablesOfAnomalies(t *testing.T) {
	tables := map[string]*manualtest.Table{}
	for _, k := range allKinds {
		if k.section == "" {
			continue
		}
		if tables[k.section] == nil {
			tables[k.section] = &manualtest.Table{
				Page: "../../../docs/reference/ANOMALIES.md", Heading: k.section,
				Columns: []string{"anomaly", "name", "meaning"},
			}
		}
		tables[k.section].AddRow("`"+k.ID+"`", Singular(k.ID), k.meaning)
	}

	for _, table := range tables {
		table.Check(t, *rewrite)
	}
}

func TestManualExplainsEveryAnomaly(t *testing.T) {
	referenceStorePage, err := os.ReadFile("../../../docs/store/GUARANTEES.md")
	if err != nil {
		t.Fatal(err)
	}

	for _, k := range allKinds {
		// One sentence explains these variants of all cycles.
		id := strings.TrimSuffix(strings.TrimSuffix(k.ID, "-process"), "-realtime")
		hasRow := Of(id).section != "" && Of(id).meaning != ""
		isOfReferenceStore := strings.Contains(string(referenceStorePage), "`"+id+"` ("+Singular(id)+")")
		if !hasRow && !isOfReferenceStore && !k.IsDegradation {
			t.Errorf("the kind %s needs a section and a meaning", id)
		}
	}
}
