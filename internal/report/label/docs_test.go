package label

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

func TestManualListsEveryAnomaly(t *testing.T) {
	const page = "docs/reference/ANOMALIES.md"
	listed := map[string]string{}
	row := regexp.MustCompile("(?m)^\\| `(.+?)` \\| (.+?) \\|")
	for _, m := range row.FindAllStringSubmatch(readPage(t, page), -1) {
		if _, twice := listed[m[1]]; twice || kindNames[m[1]] == "" {
			t.Errorf("%s lists %s twice, or no such kind exists", page, m[1])
		}
		listed[m[1]] = m[2]
	}

	referenceStorePage := readPage(t, "docs/store/GUARANTEES.md")
	for id := range kindNames {
		// One sentence explains these variants of all cycles.
		id = strings.TrimSuffix(strings.TrimSuffix(id, "-process"), "-realtime")
		if listed[id] == "" && strings.Contains(referenceStorePage, "`"+id+"` ("+AnomalyKind(id)+")") {
			continue
		}
		if listed[id] != AnomalyKind(id) {
			t.Errorf("%s needs a row that begins with: | `%s` | %s |", page, id, AnomalyKind(id))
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
