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
	// PolledTailBytesMax is how many bytes of the end of a polled log are looked at.
	PolledTailBytesMax = 8 << 20
	seenTailBytesMax   = 2 << 10 // bytes by which the end of the last poll is found again
)

// A polledLog collects the lines of a log that has no times. Each poll may return all of the log,
// or only its end, and the log may have been rotated.
type polledLog struct {
	name, description string // of its file in the run's folder, and for messages
	node              harness.NodeID
	fetch             Fetch
	spoolPath         string // a file with the lines so far, see [parsePolledTimestamp]

	fresh       bool      // what the next poll adds was logged during the run
	since       time.Time // when the last successful poll began
	seenTail    []byte    // the end of its whole lines
	seenEnd     int64     // and their position in it
	partialLine []byte    // what followed them
	wasRead     bool
	err         error // of the last poll
}

func (l *polledLog) poll(ctx context.Context) {
	began, b := time.Now(), new(tailBuffer)
	if l.err = l.fetch(ctx, l.node, b); errors.Is(l.err, fs.ErrNotExist) {
		l.fresh, l.since, l.seenTail, l.seenEnd = true, began, nil, 0
	}
	if l.err != nil {
		return
	}
	wholeLines := b.kept[:bytes.LastIndexByte(b.kept, '\n')+1]
	l.err = l.appendToSpool(wholeLines[l.seenLength(wholeLines, b.dropped):])
	l.partialLine = bytes.Clone(b.kept[len(wholeLines):])
	l.seenTail = bytes.Clone(wholeLines[max(0, len(wholeLines)-seenTailBytesMax):])
	l.seenEnd = b.dropped + int64(len(wholeLines))
	l.fresh, l.wasRead, l.since = true, true, began
}

// seenLength returns how much of a text the last poll has seen. The text begins at an offset.
func (l *polledLog) seenLength(text []byte, offset int64) int {
	if end := l.seenEnd - offset; end >= 0 && end <= int64(len(text)) && bytes.HasSuffix(text[:end], l.seenTail) {
		return int(end)
	}
	if i := bytes.LastIndex(text, l.seenTail); i >= 0 && len(l.seenTail) > 0 {
		return i + len(l.seenTail)
	}

	// The text may begin within the mark, after a heading of its own, as that of journalctl does.
	for mark := l.seenTail; len(mark) > 0; {
		_, mark, _ = bytes.Cut(mark, []byte("\n"))
		head := text[:min(len(text), 2*seenTailBytesMax)]
		if i := bytes.Index(head, mark); len(mark) > 1 && i >= 0 {
			return i + len(mark)
		}
	}
	return 0
}

func (l *polledLog) appendToSpool(lines []byte) error {
	f, err := os.OpenFile(l.spoolPath, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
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

// copySpoolTo writes the spool, with a last line that has no end.
func (l *polledLog) copySpoolTo(w io.Writer) error {
	if err := l.appendToSpool(l.partialLine); err != nil {
		return err
	}
	f, err := os.Open(l.spoolPath)
	if err != nil {
		return err
	}
	_, err = io.Copy(w, f)
	return errors.Join(err, f.Close())
}

// A tailBuffer keeps the end of what is written to it.
type tailBuffer struct {
	kept    []byte
	dropped int64
}

func (b *tailBuffer) Write(p []byte) (int, error) {
	if b.kept = append(b.kept, p...); len(b.kept) > 2*PolledTailBytesMax {
		over := len(b.kept) - PolledTailBytesMax
		b.kept, b.dropped = append(b.kept[:0], b.kept[over:]...), b.dropped+int64(over)
	}
	return len(p), nil
}
