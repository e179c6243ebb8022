package history

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"
	"time"

	"cartwheel/harness"
)

// ErrClosed is returned by Append after Close.
var ErrClosed = errors.New("history: journal is closed")

// A Writer appends operations to a history, in the order of the calls of Append. It is safe for
// concurrent use.
type Writer struct {
	now func() time.Duration

	mu     sync.Mutex // held while writing, so that lines stay in order
	out    *bufio.Writer
	enc    *json.Encoder
	closer io.Closer // nil if the caller closes the destination
	sync   func() error
	next   int
	last   time.Duration
	err    error // the first failed write; nothing is written after it

	samples answerSamples
}

// NewWriter writes to w. The caller closes w. now returns the time since the load began; it is
// called for every line.
func NewWriter(w io.Writer, now func() time.Duration) *Writer {
	out := bufio.NewWriter(w)
	enc := json.NewEncoder(out)
	enc.SetEscapeHTML(false)
	return &Writer{now: now, out: out, enc: enc, sync: func() error { return nil }, samples: answerSamples{}}
}

// Create writes to a new file, which Close syncs and closes. An existing file is an error. If also
// is not nil, it gets a copy of every byte.
func Create(path string, also io.Writer, now func() time.Duration) (*Writer, error) {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if err != nil {
		return nil, fmt.Errorf("create history: %w", err)
	}
	var dst io.Writer = f
	if also != nil {
		dst = io.MultiWriter(f, also)
	}
	w := NewWriter(dst, now)
	w.closer, w.sync = f, f.Sync
	return w, nil
}

// Append gives op the next index and the current time, writes it and passes it to the operating
// system. It returns op as written. Times never decrease. After a failed write every Append fails,
// because checkers would misjudge a history with a gap. Of most answers it writes only the form.
func (w *Writer) Append(op harness.Op) (harness.Op, error) {
	w.mu.Lock()
	defer w.mu.Unlock()

	if w.err != nil {
		return op, w.err
	}

	op.Index, op.Line = w.next, w.next+1
	op.Time = max(w.now(), w.last)
	op.Answer = w.samples.reduce(&op)
	err := w.enc.Encode(op)
	if err == nil {
		err = w.out.Flush()
	}
	if err != nil {
		w.err = fmt.Errorf("write history line %d: %w", w.next+1, err)
		return op, w.err
	}

	w.next++
	w.last = op.Time
	return op, nil
}

// Len returns the number of lines written.
func (w *Writer) Len() int {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.next
}

// Close syncs the history to disk. It may be called again.
func (w *Writer) Close() error {
	w.mu.Lock()
	defer w.mu.Unlock()

	if errors.Is(w.err, ErrClosed) {
		return nil
	}

	err := w.err
	w.err = ErrClosed
	if serr := w.sync(); serr != nil {
		err = errors.Join(err, fmt.Errorf("sync history: %w", serr))
	}
	if w.closer != nil {
		if cerr := w.closer.Close(); cerr != nil {
			err = errors.Join(err, fmt.Errorf("close history: %w", cerr))
		}
	}
	return err
}
