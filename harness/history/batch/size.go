package batch

import (
	"errors"
	"fmt"

	"cartwheel/harness"
	"cartwheel/internal/resource"
)

// ErrTooLarge means that a check needs more lines at once than fit into memory.
var ErrTooLarge = errors.New("not enough memory")

// A Size is the size of a history, or of a part of one.
type Size struct {
	Lines int
	Bytes int64 // of the keys, values and other data in the lines
}

// Add counts a line.
func (s *Size) Add(op *harness.Op) {
	s.Lines++
	s.Bytes += dataBytes(op)
}

// These factors cover the lines, one copy of them, and what two checkers build from them.
const (
	memoryPerLine = 1300
	memoryPerByte = 4
)

// EstimatedMemory estimates the bytes that a check of all these lines at once needs.
func (s Size) EstimatedMemory() int64 { return int64(s.Lines)*memoryPerLine + s.Bytes*memoryPerByte }

// CheckFitsInMemory returns [ErrTooLarge] if a check of all these lines at once needs more than
// limitBytes.
func (s Size) CheckFitsInMemory(limitBytes int64) error {
	return checkFitsInMemory(s.Lines, s.EstimatedMemory(), limitBytes)
}

func checkFitsInMemory(lines int, neededBytes, limitBytes int64) error {
	if neededBytes <= limitBytes {
		return nil
	}

	// A caller that stops counting at the limit does not know how much the whole history needs.
	return fmt.Errorf("%w: the check needs at least %d history lines at once, which take about %s or more; "+
		"run 'cartwheel check' on a machine with more memory", ErrTooLarge, lines, resource.FormatBytes(neededBytes))
}

// dataBytes returns the size of the fields of a line that can be large.
func dataBytes(op *harness.Op) int64 {
	n := len(op.Key) + len(op.Value) + len(op.Context) + len(op.Token) + len(op.Args) + len(op.Result)
	for i := range op.Siblings {
		n += len(op.Siblings[i].Value)
	}
	if op.Listing != nil {
		for _, key := range op.Listing.Keys {
			n += len(key)
		}
	}
	return int64(n)
}
