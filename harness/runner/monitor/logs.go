package monitor

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/crash"
)

// TimesExt is added to the name of a log for the file with the time of each line, in milliseconds
// since the load began.
const TimesExt = ".times"

const (
	lineMax           = 1 << 20  // bytes; a longer line is split
	maskBlockBytesMax = 64 << 10 // bytes of lines that are masked together, since a secret may have several
)

var unsafeInName = regexp.MustCompile(`[^\w.-]`)

// logName names the file in a run's folder for a node's output, or for one of its files.
func logName(n harness.NodeID, file string) string {
	name := string(n)
	if file != "" {
		name += "." + strings.TrimSuffix(file[1:], ".log")
	}
	return unsafeInName.ReplaceAllString(name, "-") + ".log"
}

// A timestampParser reads the first word of a line: when it was printed, at most lag earlier.
type timestampParser func(word string) (at time.Time, lag time.Duration, ok bool)

func engineTimestampParser(ahead time.Duration) timestampParser {
	return func(word string) (time.Time, time.Duration, bool) {
		at, err := time.Parse(time.RFC3339Nano, word)
		return at.Add(-ahead), 0, err == nil
	}
}

func parsePolledTimestamp(word string) (time.Time, time.Duration, bool) {
	first, second, _ := strings.Cut(word, "+")
	at, err := strconv.ParseInt(first, 10, 64)
	lag, lerr := strconv.ParseInt(second, 10, 64)
	return time.Unix(0, at), time.Duration(lag), err == nil && lerr == nil
}

// scanAndSaveLog scans a stamped log, and saves it masked, with its times. It returns how many
// lines it has scanned. It stops reading when ctx ends.
func (m *Monitor) scanAndSaveLog(
	ctx context.Context,
	saved *savedLog,
	stamps timestampParser,
	epoch time.Time,
	s *crash.Scanner,
	fetch func(io.Writer) error,
) (scanned int, err error) {
	from, to := io.Pipe()
	defer context.AfterFunc(ctx, func() { _ = to.CloseWithError(context.Cause(ctx)) })()

	var fetching sync.WaitGroup
	fetching.Go(func() { _ = to.CloseWithError(fetch(to)) }) // the reader gets the error
	defer fetching.Wait()
	defer func() { _ = from.Close() }()

	r := bufio.NewReaderSize(from, lineMax)
	if _, err := r.Peek(1); err != nil && !errors.Is(err, io.EOF) {
		return 0, err
	}

	saved.open()
	type stamp struct{ at, lag time.Duration }
	var block []byte
	var stampsOfBlock []stamp
	last, number, began := stamp{at: m.began.Sub(epoch)}, 0, m.began.Sub(epoch)
	for err == nil {
		var line []byte
		if line, err = r.ReadSlice('\n'); errors.Is(err, bufio.ErrBufferFull) {
			err = nil
		}

		if len(line) > 0 {
			word, text, _ := bytes.Cut(line, []byte(" "))
			if at, lag, ok := stamps(string(word)); ok {
				next := stamp{at.Sub(epoch), lag}
				if number+len(stampsOfBlock) > 0 { // two streams may overtake each other
					next.at = max(next.at, last.at)
				}
				last, line = next, text
			}
			block = append(append(block, bytes.TrimSuffix(line, []byte("\n"))...), '\n')
			stampsOfBlock = append(stampsOfBlock, last)
		}

		if len(block) < maskBlockBytesMax && err == nil {
			continue
		}

		raw := string(block) // a secret may be any word of a crash report
		rest := m.secrets.Mask(raw)
		for _, st := range stampsOfBlock {
			var text string
			text, rest, _ = strings.Cut(rest, "\n")
			saved.add(timedLine{text, st.at})
			text, raw, _ = strings.Cut(raw, "\n")
			if number++; st.at >= began {
				s.Add(number, st.at, st.lag, text)
				scanned++
			}
		}
		block, stampsOfBlock = block[:0], stampsOfBlock[:0]
	}

	if errors.Is(err, io.EOF) {
		err = nil
	}
	return scanned, errors.Join(err, saved.close())
}

// WriteLineTimesForSimLog writes the times for the saved log of a simulated node. Its lines begin
// with the simulation's time, which no fault skews. Others get the time of the next one.
func WriteLineTimesForSimLog(path string, epoch time.Time) error {
	log, err := os.ReadFile(path) // a simulation keeps it short
	if err != nil {
		return err
	}

	var times []byte
	at, untimed := epoch, 0
	flush := func() {
		for ; untimed > 0; untimed-- {
			times = append(strconv.AppendInt(times, at.Sub(epoch).Milliseconds(), 10), '\n')
		}
	}

	for line := range bytes.Lines(log) {
		untimed++
		word, _, _ := bytes.Cut(bytes.TrimPrefix(line, []byte("time=")), []byte(" "))
		if t, err := time.Parse(time.RFC3339Nano, string(word)); err == nil {
			at = t
			flush()
		}
	}

	flush()
	return os.WriteFile(path+TimesExt, times, 0o644)
}

// createFileOrDiscard returns a writer to a new file, and what closes it. Without a folder, or if
// the file cannot be made, the writer discards everything.
func createFileOrDiscard(dir, name string) (w *bufio.Writer, done func() error) {
	if dir == "" {
		return bufio.NewWriter(io.Discard), func() error { return nil }
	}
	var f *os.File
	err := os.MkdirAll(dir, 0o755)
	if err == nil {
		f, err = os.Create(filepath.Join(dir, name))
	}
	if err != nil {
		return bufio.NewWriter(io.Discard), func() error { return err }
	}
	w = bufio.NewWriter(f)
	return w, func() error { return errors.Join(w.Flush(), f.Close()) }
}
