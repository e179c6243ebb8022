package bridge

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"syscall"
)

// LineMax is the longest line of a client, in bytes.
const LineMax = 16 << 20

const byteOrderMark = "\uFEFF"

// A stdoutReader reads what a client prints to standard output.
type stdoutReader struct {
	from        *os.File
	in          *bufio.Reader
	mask        func(string) string
	partialLine string // the beginning of a line that was not finished
}

func newStdoutReader(from *os.File, mask func(string) string) *stdoutReader {
	return &stdoutReader{from: from, in: bufio.NewReaderSize(from, 32<<10), mask: mask}
}

// readLine returns the next line that is not blank. Further output after it is an error, because
// one cannot know which line is the answer.
func (r *stdoutReader) readLine() (string, error) {
	for {
		part, err := r.in.ReadSlice('\n')
		if errors.Is(err, bufio.ErrBufferFull) {
			part, err = r.readLongLine(part)
		}

		text := strings.TrimSpace(strings.TrimPrefix(string(part), byteOrderMark))
		switch {
		case errors.Is(err, io.EOF) && text == "":
			return "", errExited
		case err != nil && !errors.Is(err, io.EOF):
			r.partialLine = r.mask(text)
			return "", err
		case text == "":
			continue
		}

		if extra, _ := r.in.Peek(r.in.Buffered()); len(bytes.TrimSpace(extra)) > 0 {
			return "", extraOutputError(r.mask(text))
		}
		return text, nil
	}
}

// readLongLine reads the rest of a line that is longer than the buffer.
func (r *stdoutReader) readLongLine(part []byte) ([]byte, error) {
	whole := bytes.Clone(part)
	for {
		part, err := r.in.ReadSlice('\n')
		whole = append(whole, part...)
		if !errors.Is(err, bufio.ErrBufferFull) {
			return whole, err
		}
		if len(whole) > LineMax {
			return nil, newViolation(
				RuleJSONLines,
				fmt.Sprintf("the client printed a line longer than %d MiB", LineMax>>20),
				printAdvice,
			)
		}
	}
}

// checkSilentAndOpen returns an error if the client has printed something since its last answer, or
// has exited. It does not block.
func (r *stdoutReader) checkSilentAndOpen() error {
	raw, err := r.from.SyscallConn()
	if err != nil {
		return fmt.Errorf("look for output: %w", err)
	}

	var buf [1 << 10]byte // much more than an error quotes, so that no secret is cut in two
	for {
		n, readErr := 0, error(nil)
		err := raw.Read(func(fd uintptr) bool {
			n, readErr = syscall.Read(int(fd), buf[:])
			return true
		})
		switch {
		case errors.Is(readErr, syscall.EINTR):
		case errors.Is(readErr, syscall.EAGAIN):
			return nil
		case err != nil || readErr != nil:
			return fmt.Errorf("look for output: %w", errors.Join(err, readErr))
		case n == 0:
			return errExited
		case len(bytes.TrimSpace(buf[:n])) > 0:
			return extraOutputError(r.mask(string(buf[:n])))
		}
	}
}

func extraOutputError(text string) error {
	return newViolation(
		RuleAnswersOnce, "the client printed "+quoteOutput(text)+" and more than one line for an operation",
		"write one line per operation; "+printAdvice,
	)
}
