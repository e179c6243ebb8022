package sim

import (
	"bytes"
	"fmt"
	"io"
	"sync"
)

// A logBuffer is a bounded buffer that keeps the newest lines of a log.
type logBuffer struct {
	bytesMax int // capacity

	mu      sync.Mutex
	kept    []byte
	dropped int // bytes
}

// Write appends whole lines; slog's handlers write one at a time.
func (b *logBuffer) Write(p []byte) (int, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.kept = append(b.kept, p...)
	if over := len(b.kept) - b.bytesMax; over > 0 {
		cut := over + b.bytesMax/4 // drop extra, so that the copy is rare
		if end := bytes.IndexByte(b.kept[min(cut, len(b.kept)):], '\n'); end >= 0 {
			cut += end + 1
		}
		cut = min(cut, len(b.kept))
		b.kept = append(b.kept[:0], b.kept[cut:]...)
		b.dropped += cut
	}
	return len(p), nil
}

// note logs a message from the simulator itself.
func (b *logBuffer) note(text string) {
	_, _ = b.Write([]byte("sim: " + text + "\n")) // Write never fails
}

// WriteTo writes the retained lines, after a note on how much was dropped.
func (b *logBuffer) WriteTo(w io.Writer) (int64, error) {
	b.mu.Lock()
	var out []byte
	if b.dropped > 0 {
		out = fmt.Appendf(out, "sim: %d bytes of older lines were dropped\n", b.dropped)
	}
	out = append(out, b.kept...)
	b.mu.Unlock()
	n, err := w.Write(out)
	return int64(n), err
}
