package history

import (
	"os"
	"reflect"
	"strings"
	"testing"

	"cartwheel/harness"
)

// The example lines of docs/reference/HISTORY.md together form one history.
func TestDocumentedHistoryIsWellFormed(t *testing.T) {
	page, err := os.ReadFile("../../docs/reference/HISTORY.md")
	if err != nil {
		t.Fatal(err)
	}

	var lines []string
	for line := range strings.Lines(string(page)) {
		if strings.HasPrefix(line, "{") {
			lines = append(lines, line)
		}
	}

	ops, notes, err := Read(strings.NewReader(strings.Join(lines, "")))
	if err != nil || len(notes) > 0 || len(ops) != 6 {
		t.Fatalf("%d operations, %v, %v; want 6 operations without notes", len(ops), notes, err)
	}
	if err := Validate(ops); err != nil {
		t.Error(err)
	}

	for _, name := range fieldsOf() {
		if !strings.Contains(string(page), "`"+name+"`") {
			t.Errorf("field %s is not documented", name)
		}
	}
}

// fieldsOf returns the names of all fields of a line.
func fieldsOf() (names []string) {
	t := reflect.TypeFor[harness.Op]()
	for field := range t.Fields() {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		if name != "-" {
			names = append(names, name)
		}
	}
	return names
}
