package evidence

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"cartwheel/harness"
	"cartwheel/harness/finding/story"
	"cartwheel/internal/plaintext"
)

// Width is the number of columns that an explanation takes, which leaves room to indent it.
const Width = 118

// cellCharsMax limits the nodes and the operation of a row, to leave room for its result.
const cellCharsMax = 44

// Explain returns the lines that show an anomaly: the sentence that states the violation, the
// table, and the checker's further sentences. The lines are escaped, and those of the table have at
// most [Width] columns.
func Explain(a harness.Anomaly) (lines []string) {
	for _, sentence := range a.Story {
		lines = append(lines, plaintext.Line(sentence))
	}
	return slices.Insert(lines, min(1, len(lines)), tableLines(a)...)
}

// Caption names the key of an anomaly's table and its owners. It may be empty.
func Caption(a harness.Anomaly) string {
	if a.Key == "" || a.Table == nil {
		return ""
	}
	caption := "Key " + story.Key(a.Key, a.Table.StoredKey) + story.With(", owned by ", story.Nodes(a.Table.Owners))
	if a.Table.WithoutFaults {
		caption += ", in a run without faults"
	}
	return caption
}

// Cells returns the texts of a row. The description of a fault takes the place of the last four.
func Cells(r harness.EvidenceRow) []string {
	took := ""
	if r.Took >= time.Microsecond { // a history without times has a nanosecond for each line
		took = story.Duration(r.Took)
	}
	if r.Fault != "" {
		return []string{r.Fault, story.Time(r.Start), took, r.What}
	}
	return []string{strconv.Itoa(r.Op), story.Time(r.Start), took, r.Process, r.Nodes, r.What, r.Result}
}

func tableLines(a harness.Anomaly) (lines []string) {
	if a.Table == nil {
		return nil
	}

	rows := [][]string{{"op", "start", "took", "process", "node", "operation", "result"}}
	for _, r := range a.Table.Rows {
		rows = append(rows, Cells(r))
	}

	widths := make([]int, len(rows[0])) // the last cell of a row has the rest of the line
	for _, cells := range rows {
		for i := range cells {
			if cells[i] = plaintext.Line(cells[i]); i < len(cells)-1 {
				cells[i] = cutCell(cells[i], cellCharsMax)
				widths[i] = max(widths[i], utf8.RuneCountInString(cells[i]))
			}
		}
	}

	if caption := Caption(a); caption != "" {
		lines = append(lines, plaintext.Truncate(caption+":", Width))
	}
	for _, cells := range rows {
		var start strings.Builder
		last := len(cells) - 1
		for i, cell := range cells[:last] {
			fmt.Fprintf(&start, "%-*s  ", widths[i], cell)
		}
		line := start.String() + cutCell(cells[last], Width-utf8.RuneCountInString(start.String()))
		lines = append(lines, plaintext.Truncate(strings.TrimRight(line, " "), Width))
	}
	if n := a.Table.Omitted; n > 0 {
		lines = append(lines, "("+story.Count(n, "operation or fault is", "operations or faults are")+" left out)")
	}
	return lines
}

// checksumPattern matches the end of a long value, see [story.Value].
var checksumPattern = regexp.MustCompile(`#[0-9a-f]{8}$`)

// cutCell shortens a cell to n runes. It keeps a checksum, without which similar values look the
// same.
func cutCell(text string, n int) string {
	checksum := checksumPattern.FindString(text)
	return plaintext.Truncate(strings.TrimSuffix(text, checksum), n-len(checksum)) + checksum
}
