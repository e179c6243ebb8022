package edn

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"regexp"

	"cartwheel/harness"
	"cartwheel/harness/history"
)

// printed matches the process, type and function of an operation in Jepsen's history.txt, or after
// the logger's name in its log. The value and perhaps an error follow (jepsen.print/op->str).
// Jepsen separates the fields with tabs, but copies of logs often have spaces.
var printed = regexp.MustCompile(
	`^(?:.*?(?: -|\w:)\s+(?:jepsen\.\S+\s+)?)?(\d+|:[\w-]+)\s+(:(?:invoke|ok|fail|info))\s+(:\S+)`)

// isPrinted reports whether one of the first lines matches printed.
func isPrinted(text []byte) bool {
	for line := range bytes.Lines(text[:min(len(text), HeadBytes)]) {
		line = bytes.TrimSpace(line)
		if printed.Match(line) {
			return true
		}
		if bytes.HasPrefix(line, []byte("{")) || bytes.HasPrefix(line, []byte("[")) {
			return false
		}
	}
	return false
}

// printedRecords returns a record for each line that matches printed, and skips all others.
func printedRecords(r io.Reader) (all *packed, notes []string, err error) {
	all = new(packed)
	in := history.NewLines(r)
	for last := false; !last; {
		line, err := in.Next()
		if last = errors.Is(err, io.EOF); err != nil && !last {
			return nil, nil, fmt.Errorf("line %d: %w", in.Number(), err)
		}
		line = bytes.TrimSpace(line)
		m := printed.FindSubmatch(line[:min(len(line), HeadBytes)])
		if m == nil {
			continue
		}
		rec := record{line: in.Number(), process: m[1], kind: m[2], f: m[3]}
		rest := forms{text: line[len(m[0]):]}
		switch rec.value, err = rest.next(); {
		case err == nil:
		case errors.Is(err, history.ErrTooDeep):
			return nil, nil, fmt.Errorf("line %d: %w", rec.line, err)
		case last && all.count > 0:
			return all, cutShort(rec.line), nil
		case errors.Is(err, errOpen) && harness.Kind(word(rec.kind)) == harness.OK:
			return nil, nil, fmt.Errorf("line %d: a bracket or a quote is not closed", rec.line)
		default:
			rec.value = []byte("nil")
		}
		if rest.skip(); rest.at < len(rest.text) {
			rec.reason = []byte(quoted(string(rest.text[rest.at:])))
		}
		all.add(&rec)
	}
	return all, nil, nil
}
