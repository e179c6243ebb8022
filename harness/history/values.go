package history

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io"
	"strings"

	"cartwheel/harness"
)

// Values calls yield with each JSON object of a text and its line number. The objects may be in an
// array, span several lines or share one. Values stops at an error from yield, and at an object
// that exceeds [LineMax] or [DepthMax].
func Values(r io.Reader, yield func(line int, object jsontext.Value) error) error {
	counted := &lineCounter{in: r}
	in := jsontext.NewDecoder(counted)
	for {
		at := counted.lineAt(in.InputOffset())
		if in.StackDepth() > DepthMax {
			return fmt.Errorf("line %d: %w", at, ErrTooDeep)
		}

		kind := in.PeekKind()
		if kind == '[' || kind == ']' {
			if _, err := in.ReadToken(); err != nil {
				return fmt.Errorf("line %d: %w", at, readableJSONError(err))
			}
			continue
		}

		object, err := in.ReadValue()
		if errors.Is(err, io.EOF) && in.StackDepth() == 0 {
			return nil
		}

		end := in.InputOffset()
		line := 0
		if err == nil {
			line = counted.lineAt(end - int64(len(object)))
		} else {
			rest := in.UnreadBuffer()
			object = bytes.TrimLeft(rest, " \t\r\n,")
			line, err = counted.lineAt(end+int64(len(rest)-len(object))), readableJSONError(err)
		}

		if isTooDeep(object) {
			err = ErrTooDeep
		}
		if err != nil {
			return fmt.Errorf("line %d: %w", line, err)
		}
		if err := yield(line, object); err != nil {
			return fmt.Errorf("line %d: %w", line, err)
		}
	}
}

// CutShort turns the error of [Values] into a note, if the text ends in the middle of an operation
// and has complete operations before it.
func CutShort(err error, operations int) (notes []string, restErr error) {
	if operations == 0 || !errors.Is(err, ErrCut) {
		return nil, err
	}
	line, _, _ := strings.Cut(err.Error(), ":")
	return []string{line + " is cut short and was left out"}, nil
}

// ReadValues reads a history whose JSON objects are not one to a line; see [Values].
func ReadValues(r io.Reader) (ops []harness.Op, err error) {
	var list opList
	_, err = forEachValue(r, func(op *harness.Op, _ []byte) error {
		list.add(*op)
		return nil
	})
	return list.all(), err
}

// forEachValue is [ForEach] for objects that are not one to a line. It returns their number.
func forEachValue(r io.Reader, yield func(*harness.Op, []byte) error) (count int, err error) {
	var p lineParser
	err = Values(r, func(line int, object jsontext.Value) error {
		if err := p.parse(object); err != nil {
			return err
		}
		count++
		p.parsed.Line = line
		return yield(&p.parsed, object)
	})
	return count, err
}

// OnLines reports whether the beginning of a text has one JSON object per line, as [Reader]
// requires.
func OnLines(head []byte) bool {
	first, _, whole := bytes.Cut(bytes.TrimLeft(head, " \t\r\n"+ByteOrderMark), []byte("\n"))
	return !bytes.HasPrefix(first, []byte("[")) &&
		(!whole || jsontext.Value(first).IsValid() || !bytes.HasPrefix(first, []byte("{")))
}

// A lineCounter counts the lines of what it reads. It refuses to read more than [LineMax] bytes
// beyond the offset of the last call of lineAt.
type lineCounter struct {
	in    io.Reader
	at    int64  // the offset of the last call of lineAt
	lines int    // the lines that end before that offset
	ahead []byte // the bytes read from that offset on
}

func (c *lineCounter) Read(p []byte) (int, error) {
	room := LineMax - len(c.ahead)
	if room <= 0 {
		return 0, ErrTooLong
	}
	n, err := c.in.Read(p[:min(len(p), room)])
	c.ahead = append(c.ahead, p[:n]...)
	return n, err
}

// lineAt returns the number of the line that has the byte at an offset. Offsets must not decrease.
func (c *lineCounter) lineAt(at int64) int {
	passed := c.ahead[:at-c.at]
	c.lines += bytes.Count(passed, []byte("\n"))
	c.at, c.ahead = at, c.ahead[len(passed):]
	return c.lines + 1
}
