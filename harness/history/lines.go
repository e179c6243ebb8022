package history

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
)

// Limits of one operation, in every format. They keep a file that is not a history from filling
// the memory.
const (
	LineMax  = 64 << 20 // bytes of a line, or of an operation that has no line of its own
	DepthMax = 500      // levels of nested brackets
)

// Errors for an operation beyond [LineMax] or [DepthMax].
var (
	ErrTooLong = fmt.Errorf("longer than %d MiB, the limit for one operation; "+
		"see docs/reference/HISTORY.md", LineMax>>20)
	ErrTooDeep = fmt.Errorf("brackets are nested more than %d deep", DepthMax)
)

// ByteOrderMark is a character that some editors write at the beginning of UTF-8 files. It is
// skipped.
const ByteOrderMark = "\uFEFF"

// Lines reads text line by line. It keeps only one line in memory. It is not safe for concurrent
// use.
type Lines struct {
	in       *bufio.Reader
	longLine []byte // a line that did not fit into in's buffer
	number   int

	isGrowing bool // see [NewGrowingReader]
	isPending bool // longLine is the beginning of a line whose end has not been written yet
}

// NewLines reads from r. The caller closes r.
func NewLines(r io.Reader) *Lines { return &Lines{in: bufio.NewReaderSize(r, 256<<10)} }

// Number returns the number of the last line read, counted from 1.
func (l *Lines) Number() int { return l.number }

// Next returns the next line with its newline. The slice is valid until the next call. io.EOF
// comes together with the last line. A line longer than [LineMax] is an error.
func (l *Lines) Next() ([]byte, error) {
	line, err := l.next()
	if l.isPending = l.isGrowing && errors.Is(err, io.EOF); l.isPending {
		l.longLine = append(l.longLine[:0], line...)
		return nil, err
	}

	if l.number++; l.number == 1 {
		line = bytes.TrimPrefix(line, []byte(ByteOrderMark))
	}
	return line, err
}

func (l *Lines) next() ([]byte, error) {
	if !l.isPending {
		l.longLine = l.longLine[:0]
	}

	for {
		part, err := l.in.ReadSlice('\n')
		if len(l.longLine) == 0 && !errors.Is(err, bufio.ErrBufferFull) {
			return part, err
		}
		if len(l.longLine)+len(part) > LineMax {
			return nil, ErrTooLong
		}
		l.longLine = append(l.longLine, part...)
		if !errors.Is(err, bufio.ErrBufferFull) {
			return l.longLine, err
		}
	}
}
