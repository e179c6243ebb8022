package logs

import (
	"bytes"
	"cmp"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"html/template"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"time"

	"cartwheel/internal/output"
	"cartwheel/internal/plaintext"
)

// PageFile is the page in a run's folder.
const PageFile = "logs.html"

const (
	logsDir  = "logs"
	partsDir = "logs-merged"
	partSize = 1 << 20 // bytes
)

var (
	//go:embed logs.html
	pageTemplate string
	//go:embed logs.js
	script string
)

// A Page is what is shown besides the logs.
type Page struct {
	Title string
	Style string // CSS
	Marks []EventMarker
}

// An EventMarker is an event of the run that is shown between the lines.
type EventMarker struct {
	At    time.Duration // since the load began
	Class string        // "phase", "fault", "process" or "finding"
	Text  string
}

// A partIndex lets the page find the part that contains a time or a line.
type partIndex struct {
	Logs  []string   `json:"logs"`
	Parts []partInfo `json:"parts"`
}

type partInfo struct {
	End   int64 `json:"end"`   // the time of its last row
	Lines []int `json:"lines"` // each log's line count up to the end of this part
}

// WritePage builds the page from the timestamped logs in a run's folder. It reports whether there
// are any.
func WritePage(dir string, p Page) (written bool, err error) {
	sources, err := openSources(filepath.Join(dir, logsDir))
	defer func() {
		for _, s := range sources {
			s.close()
		}
	}()

	if err == nil && len(sources) > 0 {
		var x partIndex
		if x, err = writeMergedParts(filepath.Join(dir, partsDir), sources, p.Marks); err == nil {
			err = p.write(filepath.Join(dir, PageFile), x)
		}
	}
	if err != nil {
		return false, fmt.Errorf("page of the logs: %w", err)
	}
	return len(sources) > 0, nil
}

func (p Page) write(path string, x partIndex) error {
	t, err := template.New(PageFile).Parse(pageTemplate)
	if err != nil {
		return err
	}
	var page bytes.Buffer
	if err := t.Execute(&page, map[string]any{
		"Title": plaintext.Line(p.Title), "Style": template.CSS(p.Style), "Index": x,
		"Script": template.JS(script),
	}); err != nil {
		return err
	}
	return os.WriteFile(path, page.Bytes(), 0o644)
}

var partName = regexp.MustCompile(`^\d+\.js$`)

// CheckMergedParts returns [output.ErrRefused] unless [WritePage] may replace the page's data in a
// run's folder.
func CheckMergedParts(dir string) error {
	return output.CheckFolder(filepath.Join(dir, partsDir), partName)
}

// writeMergedParts writes the parts. A row is [milliseconds, log, line, text]; a mark has its class
// in place of the log's number.
func writeMergedParts(dir string, sources []*logSource, marks []EventMarker) (x partIndex, err error) {
	if err := errors.Join(os.RemoveAll(dir), os.MkdirAll(dir, 0o755)); err != nil {
		return x, err
	}

	for _, s := range sources {
		x.Logs = append(x.Logs, s.name)
	}

	marks = slices.SortedStableFunc(slices.Values(marks), func(a, b EventMarker) int {
		return cmp.Compare(a.At, b.At)
	})
	var rows bytes.Buffer
	enc, now := json.NewEncoder(&rows), partInfo{Lines: make([]int, len(sources))}
	add := func(at int64, of any, line int, text string) {
		// writing to a buffer cannot fail
		_ = enc.Encode([]any{at, of, line, plaintext.EscapeMultiline(text)})
		rows.WriteByte(',')
		now.End = at
	}

	for done := false; !done; {
		next := earliestSource(sources)
		switch {
		case len(marks) > 0 && (next < 0 || marks[0].At.Milliseconds() < sources[next].at):
			add(marks[0].At.Milliseconds(), marks[0].Class, 0, marks[0].Text)
			marks = marks[1:]
		case next >= 0:
			now.Lines[next]++
			add(sources[next].at, next, now.Lines[next], sources[next].text)
			if err := sources[next].advance(); err != nil {
				return x, err
			}
		default:
			done = true
		}

		if rows.Len() >= partSize || done {
			text := fmt.Appendf(nil, "part(%d,[%s]);\n", len(x.Parts), rows.Bytes())
			name := filepath.Join(dir, fmt.Sprintf("%d.js", len(x.Parts)))
			if err := os.WriteFile(name, text, 0o644); err != nil {
				return x, err
			}
			x.Parts = append(x.Parts, partInfo{now.End, slices.Clone(now.Lines)})
			rows.Reset()
		}
	}
	return x, nil
}

// earliestSource returns the source whose line comes next, or -1 if all have ended.
func earliestSource(sources []*logSource) int {
	first := -1
	for i, s := range sources {
		if !s.ended && (first < 0 || s.at < sources[first].at) {
			first = i
		}
	}
	return first
}
