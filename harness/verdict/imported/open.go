package imported

import (
	"bufio"
	"bytes"
	"compress/bzip2"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"path/filepath"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// historyFileNames are the files that may hold the history in a folder of cartwheel or Jepsen, in
// order of preference.
var historyFileNames = []string{"history.jsonl", "history.edn", "history.txt", "history.json", "jepsen.log"}

// A historyFile is an open file that can be read several times, even if it is a pipe.
type historyFile struct {
	content *os.File // the file itself, or a temporary copy of what has been read from pipe
	pipe    *os.File // nil for a regular file
	size    int64    // of a regular file
	dir     string   // of a regular file
}

// openHistory opens a history file, or the one in a folder; "-" is standard input.
func openHistory(name string) (f *historyFile, err error) {
	f = &historyFile{pipe: os.Stdin}
	if name != "-" {
		if name, err = findHistoryFile(name); err != nil {
			return nil, err
		}
		file, err := os.Open(name)
		if err != nil {
			return nil, err
		}
		if info, err := file.Stat(); err == nil && info.Mode().IsRegular() {
			return &historyFile{content: file, size: info.Size(), dir: filepath.Dir(name)}, nil
		}
		f.pipe = file
	}

	if f.content, err = os.CreateTemp("", "cartwheel-history-*"); err != nil {
		f.close()
		return nil, fmt.Errorf("keep a copy of the input; set TMPDIR to a writable folder: %w", err)
	}
	_ = os.Remove(f.content.Name()) // without a name, it disappears even if the process is killed
	return f, nil
}

// text returns a reader from the beginning of the file, and invalidates earlier readers. It unpacks
// gzip and bzip2, and converts UTF-16, which some editors and shells write, to UTF-8.
func (f *historyFile) text() (io.Reader, error) {
	var in io.Reader = io.NewSectionReader(f.content, 0, math.MaxInt64)
	if f.pipe != nil {
		in = io.MultiReader(in, io.TeeReader(f.pipe, f.content))
	}

	unpacked, err := unpack(in)
	if err != nil {
		return nil, err
	}
	decoded := transform.NewReader(unpacked, unicode.BOMOverride(transform.Nop))
	return newlineReader{bufio.NewReader(decoded)}, nil
}

// A newlineReader makes each carriage return that stands alone a newline. Otherwise a comment or
// another line of a log would hide the operations after it.
type newlineReader struct{ in *bufio.Reader }

func (r newlineReader) Read(p []byte) (int, error) {
	n, err := r.in.Read(p)
	for rest := p[:n]; ; rest = rest[1:] {
		i := bytes.IndexByte(rest, '\r')
		if i < 0 {
			return n, err
		}

		rest = rest[i:]
		next := rest[1:]
		if len(next) == 0 {
			next, _ = r.in.Peek(1) // the decoder returns an error again in the next read
		}
		if !bytes.HasPrefix(next, []byte("\n")) {
			rest[0] = '\n'
		}
	}
}

// close ignores errors, because nothing that was written is needed afterwards.
func (f *historyFile) close() {
	_ = f.content.Close()
	if f.pipe != os.Stdin {
		_ = f.pipe.Close()
	}
}

// findHistoryFile returns the name of the file that holds the history: the file itself, or one in
// the folder.
func findHistoryFile(name string) (string, error) {
	info, err := os.Stat(name)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return "", errors.New("there is no such file")
	case err != nil:
		return "", err
	case !info.IsDir():
		return name, nil
	}

	for _, n := range historyFileNames {
		for _, packed := range []string{"", ".gz"} {
			file := filepath.Join(name, n+packed)
			if info, err := os.Stat(file); err == nil && info.Mode().IsRegular() {
				return file, nil
			}
		}
	}
	return "", errors.New("it is a folder without a history.jsonl, history.edn or history.txt")
}

// unpack returns the content of a file that may be packed with gzip or bzip2, even several times.
func unpack(in io.Reader) (io.Reader, error) {
	buffered := bufio.NewReaderSize(in, 64<<10) // the decoder of text asks for only 4 KiB at a time
	head, err := buffered.Peek(3)
	switch {
	case err != nil && !errors.Is(err, io.EOF):
		return nil, err
	case bytes.HasPrefix(head, []byte("\x1f\x8b")):
		unpacked, err := gzip.NewReader(buffered)
		if err != nil {
			return nil, fmt.Errorf("unpack gzip: %w", err)
		}
		return unpack(unpacked)
	case bytes.HasPrefix(head, []byte("BZh")):
		return unpack(bzip2.NewReader(buffered))
	}
	return buffered, nil
}
