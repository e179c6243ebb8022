package imported

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"regexp"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/checker/isolation"
	"cartwheel/harness/history"
	"cartwheel/harness/history/edn"
)

// A source has the operations of a history in any format.
type source struct {
	// forEach yields all operations each time that it is called. yield may change an
	// operation, but must not keep the pointer. An error from yield gets the number of the line.
	forEach func(yield func(*harness.Op) error) (notes []string, err error)

	dir string // for temporary files; empty: the system's folder
	// isIndexed is set if Jepsen has numbered the operations in the order of the file. The file is
	// then a single log, and not a concatenation of logs.
	isIndexed bool
	hasTxns   bool // it is known before the survey that the operations are transactions
	isSorted  bool // the operations were sorted by time
}

// beginsLikeJSON matches objects and arrays of them, and an empty file.
var beginsLikeJSON = regexp.MustCompile(`^[\s\[]*(?:[{\]]|$)`)

// beginsLikeBinary matches a NUL or invalid UTF-8 among the first characters. An archive may hold
// some lines of a log unchanged, and these must not get a verdict.
var beginsLikeBinary = regexp.MustCompile(`^.{0,7}[\x00\x{FFFD}]`)

// IsJepsenHistory reports whether a file, or the history in a folder, begins like a history in one
// of Jepsen's formats. It is false for what cannot be read, and for a pipe, which it leaves alone.
func IsJepsenHistory(name string) bool {
	name, err := findHistoryFile(name)
	if err != nil {
		return false
	}
	if info, err := os.Stat(name); err != nil || !info.Mode().IsRegular() {
		return false
	}

	file, err := openHistory(name)
	if err != nil {
		return false
	}
	defer file.close()

	_, head, err := file.textWithHead()
	return err == nil && (edn.Is(head) || edn.IsJSON(head))
}

// textWithHead is [historyFile.text], and also returns enough of the text to recognise its format.
func (f *historyFile) textWithHead() (in io.Reader, head []byte, err error) {
	text, err := f.text()
	if err != nil {
		return nil, nil, err
	}

	buffered := bufio.NewReaderSize(text, edn.HeadBytes)
	if head, err = buffered.Peek(edn.HeadBytes); err != nil && !errors.Is(err, io.EOF) {
		return nil, nil, err
	}
	return buffered, head, nil
}

// newSource recognises the format of a file by its content, not by its name.
func (c *Checker) newSource(ctx context.Context, file *historyFile) (source, error) {
	switch in, head, err := file.textWithHead(); {
	case err != nil:
		return source{}, err
	case beginsLikeBinary.Match(head):
		return source{}, errors.New("it is not text in UTF-8: convert it, or unpack it unless it is packed " +
			"with gzip or bzip2; of a Jepsen test, check history.edn or history.txt")
	case !beginsLikeJSON.Match(head), edn.Is(head):
		return c.newJepsenSource(ctx, file, in, edn.Load)
	case edn.IsJSON(head):
		return c.newJepsenSource(ctx, file, in, edn.LoadJSON)
	case c.Independent:
		return source{}, errors.New("--independent is for EDN: JSON lines have a \"key\" field")
	}
	return c.newJSONSource(ctx, file), nil
}

func (c *Checker) newJepsenSource(
	ctx context.Context, file *historyFile, text io.Reader, load func(io.Reader, edn.Options) (*edn.History, error),
) (source, error) {
	limit, errPastLimit := c.availableMemory()/2, errEDNTooLarge
	if max(limit, file.size) > historyBytesMax {
		limit, errPastLimit = historyBytesMax, errTooLarge
	}
	if file.size > limit {
		return source{}, errPastLimit
	}

	var isIndexed bool
	h, err := load(limitReader(ctx, text, limit, errPastLimit), edn.Options{
		Independent: c.Independent, Shape: ednShape(c.model), Indexed: &isIndexed,
		Sessions: isolation.IsSessionModel(harness.ConsistencyModel(c.Isolation)),
	})
	if err != nil {
		return source{}, err
	}
	return source{forEach: h.ForEach, dir: file.dir, isIndexed: isIndexed, hasTxns: h.Shape() == edn.Transactions}, nil
}

func (c *Checker) newJSONSource(ctx context.Context, file *historyFile) source {
	hasRegisters := isPlainRegister(c.model)
	forEach := func(yield func(*harness.Op) error) ([]string, error) {
		text, err := file.text()
		if err != nil {
			return nil, err
		}

		text = limitReader(ctx, text, max(file.size, historyBytesMax), errTooLarge)
		return history.ForEach(text, func(op *harness.Op, object []byte) error {
			if hasRegisters {
				quoteEmptyStrings(op, object)
			}
			return yield(op)
		})
	}
	return source{forEach: forEach, dir: file.dir}
}

// sourceOf returns a source of operations that are in memory.
func sourceOf(ops []harness.Op, notes []string) source {
	return source{forEach: func(yield func(*harness.Op) error) ([]string, error) {
		var op harness.Op
		for _, op = range ops {
			op.Siblings = slices.Clone(op.Siblings)
			if err := yield(&op); err != nil {
				return nil, fmt.Errorf("line %d: %w", op.Line, err)
			}
		}
		return notes, nil
	}}
}
