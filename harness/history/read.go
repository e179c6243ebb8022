package history

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io"
	"os"

	"cartwheel/harness"
)

// A Reader reads a history line by line. Its memory does not grow with the length of the history.
// It is not safe for concurrent use.
type Reader struct {
	in     *Lines
	parser lineParser
	ops    int
	bytes  int // read so far
	notes  []string
	err    error // what Next returns once no operation is left
}

// NewReader reads from r. The caller closes r.
func NewReader(r io.Reader) *Reader {
	return &Reader{in: NewLines(r)}
}

// NewGrowingReader reads a history that is still being written. After io.EOF, Next may be called
// again for the lines that have been added since. A line counts once it has its newline.
func NewGrowingReader(r io.Reader) *Reader {
	reader := NewReader(r)
	reader.in.isGrowing = true
	return reader
}

// Next returns the next operation, or io.EOF after the last one. Any other error names the line
// and is final. Blank lines are skipped. A killed writer may leave an incomplete last line. Next
// skips it and adds a note, unless it is the only line.
func (r *Reader) Next() (harness.Op, error) {
	if _, err := r.advance(); err != nil {
		return harness.Op{}, err
	}
	return r.parser.parsed, nil
}

// advance parses the next operation into r.parser.parsed, and returns its text.
func (r *Reader) advance() ([]byte, error) {
	for r.err == nil {
		line, err := r.in.Next()
		if r.in.isPending {
			return nil, io.EOF
		}
		if err != nil && !errors.Is(err, io.EOF) {
			r.err = fmt.Errorf("history line %d: %w", r.in.Number(), err)
			break
		}

		r.bytes += len(line)
		r.err = err // io.EOF comes with the last line
		text := bytes.TrimSpace(line)
		if len(text) == 0 {
			continue
		}

		perr := r.parser.parse(text)
		switch {
		case perr == nil:
			r.ops++
			r.parser.parsed.Line = r.in.Number()
			return text, nil
		case err != nil && r.ops > 0 && !jsontext.Value(text).IsValid():
			r.notes = append(r.notes, fmt.Sprintf("line %d is cut short and was left out: %v", r.in.Number(), perr))
		default:
			r.err = fmt.Errorf("history line %d: %w", r.in.Number(), perr)
		}
	}
	return nil, r.err
}

// Notes describes the lines that were skipped. The list is complete after Next has returned io.EOF.
func (r *Reader) Notes() []string { return r.notes }

// ForEach calls yield with each operation of a history in JSON, and with the operation's text. Both
// are valid only during the call. The objects need not be one to a line. An error from yield ends
// the reading, and is returned with the number of the line.
func ForEach(r io.Reader, yield func(op *harness.Op, text []byte) error) (notes []string, err error) {
	in := NewReader(r)
	buffered := in.in.in
	head, err := buffered.Peek(buffered.Size())
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	if !OnLines(head) {
		count, err := forEachValue(buffered, yield)
		return CutShort(err, count)
	}

	for op := &in.parser.parsed; ; {
		text, err := in.advance()
		if errors.Is(err, io.EOF) {
			return in.Notes(), nil
		}
		if err != nil {
			return nil, err
		}
		if err := yield(op, text); err != nil {
			return nil, fmt.Errorf("line %d: %w", op.Line, err)
		}
	}
}

// Read returns all operations of a history. After an error it returns those before the bad line.
func Read(r io.Reader) (ops []harness.Op, notes []string, err error) { return ReadSized(r, 0) }

// ReadSized is [Read] for a history of about sizeBytes; 0: unknown. It reserves memory for all
// operations at once. Without the size, it needs twice as much at its peak.
func ReadSized(r io.Reader, sizeBytes int64) (ops []harness.Op, notes []string, err error) {
	in := NewReader(r)
	var list opList
	for {
		if list.needsChunk() {
			// The factor is limited, because the rest of the file may not hold operations.
			list.growFirstChunk(min(1.02*float64(sizeBytes)/float64(in.bytes), 1000))
		}

		op, err := in.Next()
		switch {
		case errors.Is(err, io.EOF):
			return list.all(), in.Notes(), nil
		case err != nil:
			return list.all(), in.Notes(), err
		}
		list.add(op)
	}
}

// ReadFile reads a history from a file.
func ReadFile(path string) (ops []harness.Op, notes []string, err error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, nil, fmt.Errorf("open history: %w", err)
	}
	defer func() { err = errors.Join(err, f.Close()) }()

	var size int64
	if info, err := f.Stat(); err == nil {
		size = info.Size()
	}

	ops, notes, err = ReadSized(f, size)
	if err != nil {
		err = fmt.Errorf("%s: %w", path, err)
	}
	return ops, notes, err
}
