package anomalykind

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

func TestManualListsEveryAnomaly(t *testing.T) {
	var tables string
	table := regexp.MustCompile(`(?m)^\| anomaly \| name \| meaning \|\n(\|.*\n)+`)
	for _, page := range []string{"ANOMALIES", "AVAILABILITY", "CHECKS", "REPLICAS", "TRANSACTIONS"} {
		tables += strings.Join(table.FindAllString(readPage(t, "docs/reference/"+page+".md"), -1), "")
	}

	listed := map[string]string{}
	row := regexp.MustCompile("(?m)^\\| `(.+?)` \\| (.+?) \\|")
	for _, m := range row.FindAllStringSubmatch(tables, -1) {
		if _, twice := listed[m[1]]; twice || Of(m[1]).Name == "" {
			t.Errorf("the manual lists %s twice, or no such kind exists", m[1])
		}
		listed[m[1]] = m[2]
	}

	referenceStorePage := readPage(t, "docs/store/GUARANTEES.md")
	for _, k := range allKinds {
		if k.IsDegradation {
			continue
		}

		// One sentence explains these variants of all cycles.
		id := strings.TrimSuffix(strings.TrimSuffix(k.ID, "-process"), "-realtime")
		if listed[id] == "" && strings.Contains(referenceStorePage, "`"+id+"` ("+Singular(id)+")") {
			continue
		}
		if listed[id] != Singular(id) {
			t.Errorf("a table of anomalies needs a row that begins with: | `%s` | %s |", id, Singular(id))
		}
	}
}

func readPage(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile("../../../" + path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}
