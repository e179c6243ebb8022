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

	"cartwheel/harness/history"
	"cartwheel/harness/history/edn"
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
	return decodeToUTF8(in)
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

// unsupportedFormats lists the magic numbers of formats that the user must convert first.
var unsupportedFormats = []struct{ begins, message string }{
	{"PK\x03\x04", "it is a zip archive: unpack it first"},
	{"\xfd7zXZ", "it is packed with xz: pipe it through 'xz -dc' and name - as the file"},
	{"\x28\xb5\x2f\xfd", "it is packed with zstd: pipe it through 'zstd -dc' and name - as the file"},
	{"JEPSEN", "it is Jepsen's binary format: check history.edn or history.txt beside it"},
}

// decodeToUTF8 returns the text of a file in UTF-8, unpacked and without a byte order mark.
func decodeToUTF8(in io.Reader) (*bufio.Reader, error) {
	buffered := bufio.NewReaderSize(in, edn.HeadBytes)
	head, err := buffered.Peek(8)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}

	switch {
	case bytes.HasPrefix(head, []byte(history.ByteOrderMark)):
		_, err := buffered.Discard(len(history.ByteOrderMark))
		return buffered, err
	case bytes.HasPrefix(head, []byte("\x1f\x8b")):
		unpacked, err := gzip.NewReader(buffered)
		if err != nil {
			return nil, fmt.Errorf("unpack gzip: %w", err)
		}
		return decodeToUTF8(unpacked)
	case bytes.HasPrefix(head, []byte("BZh")):
		return decodeToUTF8(bzip2.NewReader(buffered))
	case bytes.HasPrefix(head, []byte("\xff\xfe")), bytes.HasPrefix(head, []byte("\xfe\xff")):
		utf16 := unicode.UTF16(unicode.LittleEndian, unicode.ExpectBOM).NewDecoder()
		return bufio.NewReaderSize(transform.NewReader(buffered, utf16), edn.HeadBytes), nil
	}

	if head, _ := buffered.Peek(edn.HeadBytes); bytes.IndexByte(head, '\r') >= 0 && bytes.IndexByte(head, '\n') < 0 {
		return bufio.NewReaderSize(newlineConverter{buffered}, edn.HeadBytes), nil
	}

	for _, u := range unsupportedFormats {
		if bytes.HasPrefix(head, []byte(u.begins)) {
			return nil, errors.New(u.message)
		}
	}
	return buffered, nil
}

// newlineConverter is a reader that converts the line ends of old Macs, carriage returns, to
// newlines.
type newlineConverter struct{ in io.Reader }

func (n newlineConverter) Read(p []byte) (int, error) {
	read, err := n.in.Read(p)
	for i, b := range p[:read] {
		if b == '\r' {
			p[i] = '\n'
		}
	}
	return read, err
}
