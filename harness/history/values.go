package history

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/go-json-experiment/json/jsontext"

	"cartwheel/harness"
)

// Values yields the JSON objects of a text, each with its line: those of an array, or objects that
// take several lines or share one. yield's error ends it, and so does an object beyond
// [LineMax] or [DepthMax].
func Values(r io.Reader, yield func(line int, object jsontext.Value) error) error {
	counted := &lineCounter{in: r}
	in := jsontext.NewDecoder(counted)
	for {
		at := counted.line(in.InputOffset())
		if in.StackDepth() > DepthMax {
			return fmt.Errorf("line %d: %w", at, ErrTooDeep)
		}
		kind := in.PeekKind()
		if kind == '[' || kind == ']' {
			if _, err := in.ReadToken(); err != nil {
				return fmt.Errorf("line %d: %w", at, readableJSON(err))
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
			line = counted.line(end - int64(len(object)))
		} else {
			rest := in.UnreadBuffer()
			object = bytes.TrimLeft(rest, " \t\r\n,")
			line, err = counted.line(end+int64(len(rest)-len(object))), readableJSON(err)
		}
		if tooDeep(object) {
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

// CutShort turns the error of [Values] into a note, if whole operations came before the one that
// was cut short.
func CutShort(err error, operations int) (notes []string, rest error) {
	if operations == 0 || !errors.Is(err, ErrCut) {
		return nil, err
	}
	line, _, _ := strings.Cut(err.Error(), ":")
	return []string{line + " is cut short and was left out"}, nil
}

// ReadValues reads a history whose JSON objects do not have a line each, see [Values].
func ReadValues(r io.Reader) (ops []harness.Op, err error) {
	var w words
	err = Values(r, func(line int, object jsontext.Value) error {
		op, err := w.parse(object)
		op.Line = line
		ops = append(ops, op)
		return err
	})
	return ops, err
}

// OnLines reports whether the beginning of a text has one JSON object a line, which is what
// [Reader] wants.
func OnLines(head []byte) bool {
	first, _, whole := bytes.Cut(bytes.TrimLeft(head, " \t\r\n"+ByteOrderMark), []byte("\n"))
	return !bytes.HasPrefix(first, []byte("[")) && (!whole || jsontext.Value(first).IsValid() ||
		!bytes.HasPrefix(first, []byte("{")))
}

// A lineCounter counts the lines of what it reads. It refuses to read more than [LineMax] bytes
// ahead of the last byte that it was asked about.
type lineCounter struct {
	in    io.Reader
	at    int64  // that byte
	lines int    // that ended before it
	ahead []byte // what was read from there on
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

// line returns the number of the line that a byte is on. Calls must not go back.
func (c *lineCounter) line(at int64) int {
	passed := c.ahead[:at-c.at]
	c.lines += bytes.Count(passed, []byte("\n"))
	c.at, c.ahead = at, c.ahead[len(passed):]
	return c.lines + 1
}
