package engine

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"cartwheel/harness"
)

// clientsLog is where a run keeps what client programs print to standard error.
const clientsLog = "logs/clients.log"

// A clientLog writes into a run's folder once there is one. A file that cannot be written changes
// no verdict.
type clientLog struct {
	mu   sync.Mutex // guards path; a write to a file is short
	path string
}

// captureRunDir notes where the run's folder is, before others are told.
func (l *clientLog) captureRunDir(next func(harness.Plan, string)) func(harness.Plan, string) {
	return func(p harness.Plan, dir string) {
		l.mu.Lock()
		if dir != "" {
			l.path = filepath.Join(dir, filepath.FromSlash(clientsLog))
		}
		l.mu.Unlock()
		if next != nil {
			next(p, dir)
		}
	}
}

func (l *clientLog) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()

	if l.path == "" {
		return len(p), nil
	}
	if err := os.MkdirAll(filepath.Dir(l.path), 0o755); err != nil {
		return 0, err
	}

	f, err := os.OpenFile(l.path, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o644)
	if err != nil {
		return 0, err
	}

	_, err = f.Write(p)
	if cerr := f.Close(); err == nil {
		err = cerr
	}
	return len(p), err
}

// nodeLogTail says what a node had printed in the end, by the log that the run in that folder has
// kept. It leaves out a line that repeats the one before it.
func nodeLogTail(dir string, n harness.NodeID) string {
	path := filepath.Join(dir, "logs", string(n)+".log")
	f, err := os.Open(path)
	if err != nil {
		return fmt.Sprintf("there is no log of %s", n)
	}
	defer func() { _ = f.Close() }() // it was only read

	var text []byte
	if end, err := f.Seek(0, io.SeekEnd); err == nil {
		text = make([]byte, min(end, logTailBytesMax))
		read, _ := f.ReadAt(text, end-int64(len(text))) // what is there is better than nothing
		text = text[:read]
	}

	text = bytes.TrimSpace(text)
	if len(text) == 0 {
		return fmt.Sprintf("%s has printed nothing", n)
	}

	lines := slices.Compact(strings.Split(string(text), "\n"))
	lines = lines[max(0, len(lines)-logTailLines):]
	return fmt.Sprintf("%s had printed, see %s:\n  %s", n, path, strings.Join(lines, "\n  "))
}

const (
	logTailLines    = 20      // of a node's log that an error repeats
	logTailBytesMax = 4 << 10 // at most
)
