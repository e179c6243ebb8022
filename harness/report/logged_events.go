package report

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/internal/plaintext"
)

// A loggedEventRow is an event of the store's logs, for a page.
type loggedEventRow struct {
	harness.LoggedEvent
	Causes string // the kinds of faults, the most frequent first
	Link   string // to its first line
}

func loggedEventRows(events []harness.LoggedEvent) (rows []loggedEventRow) {
	for _, e := range events {
		kinds := slices.SortedFunc(maps.Keys(e.Under), func(a, b string) int {
			return cmp.Or(cmp.Compare(e.Under[b], e.Under[a]), cmp.Compare(a, b))
		})
		for i, kind := range kinds {
			kinds[i] = fmt.Sprintf("%s %s", kind, GroupDigits(e.Under[kind]))
		}
		row := loggedEventRow{LoggedEvent: e, Causes: strings.Join(kinds, ", ")}
		if e.Log != "" {
			row.Link = logLineLink(e.Log, fmt.Sprint(e.Line))
		}
		rows = append(rows, row)
	}
	return rows
}

// LoggedEventsText returns a line that says which events occurred, or "" if none was looked for.
func LoggedEventsText(events []harness.LoggedEvent) string {
	if len(events) == 0 {
		return ""
	}
	var parts []string
	for _, row := range loggedEventRows(events) {
		parts = append(parts, fmt.Sprintf("%s (%s)", row.Name, cmp.Or(row.Causes, "never")))
	}
	return plaintext.Line("events in the logs: " + strings.Join(parts, "; "))
}
