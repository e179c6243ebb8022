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

// An output reads what a client prints to standard output.
type output struct {
	from *os.File
	in   *bufio.Reader
	mask func(string) string
	rest string // the beginning of a line that was not finished
}

func newOutput(from *os.File, mask func(string) string) *output {
	return &output{from: from, in: bufio.NewReaderSize(from, 32<<10), mask: mask}
}

// line returns the next line that is not blank. Further output after it is an error, because one
// cannot know which line is the answer.
func (o *output) line() (string, error) {
	for {
		part, err := o.in.ReadSlice('\n')
		if errors.Is(err, bufio.ErrBufferFull) {
			part, err = o.readLongLine(part)
		}
		text := strings.TrimSpace(strings.TrimPrefix(string(part), byteOrderMark))
		switch {
		case errors.Is(err, io.EOF) && text == "":
			return "", errEnded
		case err != nil && !errors.Is(err, io.EOF):
			o.rest = o.mask(text)
			return "", err
		case text == "":
			continue
		}
		if extra, _ := o.in.Peek(o.in.Buffered()); len(bytes.TrimSpace(extra)) > 0 {
			return "", extraOutput(o.mask(text))
		}
		return text, nil
	}
}

// readLongLine reads the rest of a line that is longer than the buffer.
func (o *output) readLongLine(part []byte) ([]byte, error) {
	whole := bytes.Clone(part)
	for {
		part, err := o.in.ReadSlice('\n')
		whole = append(whole, part...)
		if !errors.Is(err, bufio.ErrBufferFull) {
			return whole, err
		}
		if len(whole) > LineMax {
			return nil, broken(
				Prints,
				fmt.Sprintf("the client printed a line longer than %d MiB", LineMax>>20),
				printAdvice,
			)
		}
	}
}

// checkIdle returns an error if the client has printed something since its last answer, or has
// exited. It does not block.
func (o *output) checkIdle() error {
	raw, err := o.from.SyscallConn()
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
			return errEnded
		case len(bytes.TrimSpace(buf[:n])) > 0:
			return extraOutput(o.mask(string(buf[:n])))
		}
	}
}

func extraOutput(text string) error {
	return broken(
		Answers, "the client printed "+quote(text)+" and more than one line for an operation",
		"write one line per operation; "+printAdvice,
	)
}
