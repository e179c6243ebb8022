package monitor

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"time"

	"cartwheel/harness"
)

const (
	// WindowMax is how many bytes of the end of a polled log are looked at.
	WindowMax = 8 << 20
	markMax   = 2 << 10 // bytes by which the end of the last poll is found again
)

// A polledLog collects the lines of a log that has no times. Each poll may return all of the log,
// or only its end, and the log may have been rotated.
type polledLog struct {
	name, what string // of its file in the run's folder, and for messages
	node       harness.NodeID
	fetch      Fetch
	spool      string // a file with the lines so far, see [polledStamps]

	fresh bool      // what the next poll adds was logged during the run
	since time.Time // when the last successful poll began
	mark  []byte    // the end of its whole lines
	end   int64     // and their position in it
	rest  []byte    // what followed them
	read  bool
	err   error // of the last poll
}

func (l *polledLog) poll(ctx context.Context) {
	began, w := time.Now(), new(window)
	if l.err = l.fetch(ctx, l.node, w); errors.Is(l.err, fs.ErrNotExist) {
		l.fresh, l.since, l.mark, l.end = true, began, nil, 0
	}
	if l.err != nil {
		return
	}
	whole := w.kept[:bytes.LastIndexByte(w.kept, '\n')+1]
	l.err = l.add(whole[l.known(whole, w.dropped):])
	l.rest = bytes.Clone(w.kept[len(whole):])
	l.mark, l.end = bytes.Clone(whole[max(0, len(whole)-markMax):]), w.dropped+int64(len(whole))
	l.fresh, l.read, l.since = true, true, began
}

// known returns how much of a text the last poll has seen. The text begins at an offset.
func (l *polledLog) known(text []byte, offset int64) int {
	if end := l.end - offset; end >= 0 && end <= int64(len(text)) &&
		bytes.HasSuffix(text[:end], l.mark) {
		return int(end)
	}
	if i := bytes.LastIndex(text, l.mark); i >= 0 && len(l.mark) > 0 {
		return i + len(l.mark)
	}
	// The text may begin within the mark, after a heading of its own, as that of journalctl does.
	for mark := l.mark; len(mark) > 0; {
		_, mark, _ = bytes.Cut(mark, []byte("\n"))
		head := text[:min(len(text), 2*markMax)]
		if i := bytes.Index(head, mark); len(mark) > 1 && i >= 0 {
			return i + len(mark)
		}
	}
	return 0
}

// add appends lines to the spool.
func (l *polledLog) add(lines []byte) error {
	f, err := os.OpenFile(l.spool, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	at, lag := time.Now(), time.Since(l.since)
	if !l.fresh {
		at, lag = l.since.Add(-time.Millisecond), 0
	}
	w, stamp := bufio.NewWriter(f), fmt.Sprintf("%d+%d ", at.UnixNano(), lag)
	for line := range bytes.Lines(lines) {
		_, _ = w.WriteString(stamp) // Flush returns the error
		_, _ = w.Write(line)
	}
	return errors.Join(w.Flush(), f.Close())
}

// replay writes the spool, with a last line that has no end.
func (l *polledLog) replay(w io.Writer) error {
	if err := l.add(l.rest); err != nil {
		return err
	}
	f, err := os.Open(l.spool)
	if err != nil {
		return err
	}
	_, err = io.Copy(w, f)
	return errors.Join(err, f.Close())
}

// A window keeps the end of what is written to it.
type window struct {
	kept    []byte
	dropped int64
}

func (w *window) Write(p []byte) (int, error) {
	if w.kept = append(w.kept, p...); len(w.kept) > 2*WindowMax {
		over := len(w.kept) - WindowMax
		w.kept, w.dropped = append(w.kept[:0], w.kept[over:]...), w.dropped+int64(over)
	}
	return len(p), nil
}
