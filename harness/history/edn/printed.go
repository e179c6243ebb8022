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

// printedOpPattern matches the process, type and function of an operation in Jepsen's history.txt,
// or after the logger's name in its log. The value and perhaps an error follow
// (jepsen.print/op->str). Jepsen separates the fields with tabs, but copies of logs often have
// spaces.
var printedOpPattern = regexp.MustCompile(
	`^(?:.*?(?: -|\w:)\s+(?:jepsen\.\S+\s+)?)?(\d+|:[\w-]+)\s+(:(?:invoke|ok|fail|info))\s+(:\S+)`)

// mapStartPattern matches the beginning of maps in EDN or JSON: the brackets around them and any
// comments, then a map or a tag. A log may begin with a bracket too, as in "[main] INFO".
var mapStartPattern = regexp.MustCompile(`^(?:[\s,\[(]|[;#].*\n)*(?:[{\])]|#_|#\S+\s*[{\[(]|;.*$|$)`)

// loggedOpPattern matches an invocation after the name of one of Jepsen's loggers.
var loggedOpPattern = regexp.MustCompile(`jepsen\.\S+[ -]+\d+\s+:invoke\s`)

// isTextHistoryOrLog reports whether a file is a history.txt or a log, if it is a history at all. A
// log's first operation follows the test's map and the set-up, so it may be far from the beginning.
func isTextHistoryOrLog(head []byte) bool {
	return !mapStartPattern.Match(head) || loggedOpPattern.Match(head)
}

// testStartLogMarker is what Jepsen logs before the map of each test.
var testStartLogMarker = regexp.MustCompile(`jepsen\.core\W+Running test:`)

// readRecordsFromLog returns a record for each line that matches printedOpPattern, and skips all
// others. It fails if there is none, or if a log has several tests, each of which began with an
// empty store.
func readRecordsFromLog(r io.Reader) (all *packedRecords, notes []string, err error) {
	all = new(packedRecords)
	in := history.NewLines(r)
	var errNoHistory error
	for last := false; !last; {
		line, err := in.Next()
		if last = errors.Is(err, io.EOF); err != nil && !last {
			return nil, nil, fmt.Errorf("line %d: %w", in.Number(), err)
		}

		line = bytes.TrimSpace(line)
		if errNoHistory == nil && len(line) > 0 {
			errNoHistory = fmt.Errorf("line %d: neither JSON nor EDN nor a log with Jepsen's operations, "+
				"which docs/reference/HISTORY.md describes, but %.40q; a table has to be converted first",
				in.Number(), line)
		}

		m := printedOpPattern.FindSubmatch(line[:min(len(line), HeadBytes)])
		if m == nil && all.count > 0 && testStartLogMarker.Match(line) {
			return nil, nil, fmt.Errorf("line %d: another test begins; split the log there", in.Number())
		}
		if m == nil || string(m[1]) == ":type" { // a line of a map that the log shows
			continue
		}

		rec := opRecord{line: in.Number(), process: m[1], kind: m[2], f: m[3]}
		rest := formScanner{text: line[len(m[0]):]}
		switch rec.value, err = rest.next(); {
		case err == nil:
		case errors.Is(err, history.ErrTooDeep):
			return nil, nil, fmt.Errorf("line %d: %w", rec.line, err)
		case last && all.count > 0:
			return all, truncatedLineNotes(rec.line), nil
		case errors.Is(err, errUnclosedForm) && harness.Kind(keywordText(rec.kind)) == harness.OK:
			return nil, nil, fmt.Errorf("line %d: a bracket or a quote is not closed", rec.line)
		default:
			rec.value = []byte("nil")
		}

		if rest.skipIgnored(); rest.pos < len(rest.text) {
			rec.reason = []byte(quoteString(string(rest.text[rest.pos:])))
		}
		all.add(&rec)
	}

	if all.count == 0 {
		return nil, nil, errNoHistory
	}
	return all, nil, nil
}
