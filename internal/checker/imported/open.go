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
	"os"
	"path/filepath"
	"regexp"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"

	"cartwheel/harness"
	"cartwheel/harness/history"
	"cartwheel/harness/history/edn"
	"cartwheel/internal/checker/isolation"
)

// A loadedHistory is a history as it was read.
type loadedHistory struct {
	ops   []harness.Op
	notes []string
	// indexed is set if Jepsen has numbered the operations in the order of the file. The file is
	// then a single log, and not a concatenation of logs.
	indexed bool
}

// readHistory reads a history. It recognises the format by the content, not by the name.
func (o Options) readHistory(name string, shape edn.Shape) (h loadedHistory, err error) {
	limits := o.memoryLimits(shape)
	if err := checkFitsInMemory(name, limits); err != nil {
		return h, err
	}

	in, closeFile, err := openHistory(name, limits)
	if err != nil {
		return h, err
	}
	defer func() { err = errors.Join(err, closeFile()) }()
	head, err := in.Peek(edn.HeadBytes)
	if err != nil && !errors.Is(err, io.EOF) {
		return h, err
	}
	options := edn.Options{
		Independent: o.Independent, Shape: shape, Indexed: &h.indexed,
		Sessions: isolation.IsSessionModel(harness.ConsistencyModel(o.Isolation)),
	}
	switch {
	case !beginsLikeJSON.Match(head), edn.Is(head):
		h.ops, h.notes, err = edn.Read(in, options)
	case edn.IsJSON(head):
		h.ops, h.notes, err = edn.ReadJSON(in, options)
	case o.Independent:
		err = errors.New("--independent is for EDN: JSON lines have a \"key\" field")
	case !history.OnLines(head):
		h.ops, err = history.ReadValues(in)
		h.notes, err = history.CutShort(err, len(h.ops))
	default:
		var size int64
		if info, err := os.Stat(name); err == nil {
			size = info.Size()
		}
		h.ops, h.notes, err = history.ReadSized(in, size)
	}
	return h, err
}

// beginsLikeJSON matches objects and arrays of them, and an empty file.
var beginsLikeJSON = regexp.MustCompile(`^[\s\[]*(?:[{\]]|$)`)

// historyFileNames are the files that may hold the history in a folder of cartwheel or Jepsen, in
// order of preference.
var historyFileNames = []string{"history.jsonl", "history.edn", "history.txt", "history.json", "jepsen.log"}

// openHistory opens a history file, or the one in a folder; "-" is standard input. It unpacks gzip
// and bzip2, and converts UTF-16, which some editors and shells write, to UTF-8.
func openHistory(name string, limits memoryLimits) (text *bufio.Reader, closeFile func() error, err error) {
	in := os.Stdin
	closeFile = func() error { return nil }
	if name != "-" {
		if name, err = findHistoryFile(name); err != nil {
			return nil, nil, err
		}
		if in, err = os.Open(name); err != nil {
			return nil, nil, err
		}
		closeFile = in.Close
	}

	limited := &sizeLimitedReader{limits: limits}
	switch info, err := in.Stat(); {
	case err == nil && info.Size() > historyBytesMax:
		return nil, nil, errors.Join(errTooLarge, closeFile())
	case err == nil && name != "-":
		limited.fileBytes = info.Size()
	}

	if limited.in, err = decodeToUTF8(in); err != nil {
		return nil, nil, errors.Join(err, closeFile())
	}
	return bufio.NewReaderSize(limited, edn.HeadBytes), closeFile, nil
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
