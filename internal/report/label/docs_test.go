package label

import (
	"os"
	"regexp"
	"testing"
)

func TestTheManualListsEveryAnomaly(t *testing.T) {
	const page = "docs/reference/ANOMALIES.md"
	var text []byte
	for _, name := range []string{page, "docs/dev/ANOMALIES.md"} {
		part, err := os.ReadFile("../../../" + name)
		if err != nil {
			t.Fatal(err)
		}
		text = append(text, part...)
	}
	listed := map[string]string{}
	row := regexp.MustCompile("(?m)^\\| `(.+?)` \\| (.+?) \\|")
	for _, m := range row.FindAllStringSubmatch(string(text), -1) {
		if _, twice := listed[m[1]]; twice || kinds[m[1]] == "" {
			t.Errorf("%s lists %s twice, or no such kind exists", page, m[1])
		}
		listed[m[1]] = m[2]
	}
	for id := range kinds {
		if listed[id] != Kind(id) {
			t.Errorf("%s needs a row that begins with: | `%s` | %s |", page, id, Kind(id))
		}
	}
}
