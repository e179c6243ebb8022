package imported

import (
	"bytes"
	"context"
	"errors"
	"io"
	"iter"
	"os"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/checker"
	"cartwheel/harness/history"
	"cartwheel/harness/history/edn"
	"cartwheel/harness/runner"
)

// streamBytes is the file size from which a history is checked line by line. Loading such a file
// would take several times its size in memory.
const streamBytes int64 = 256 << 20

// stream returns a checker that reads a long history line by line. It returns nil if the history
// must be loaded as a whole: the file is short, is not a regular file or is not JSON lines, or the
// options or the model need the whole history.
func (c *Checker) stream(name string) *checker.Stream {
	info, err := os.Stat(name)
	if err != nil || !info.Mode().IsRegular() || info.Size() < c.streamFrom ||
		c.KeepHistory || c.Independent || c.Initial != "" || c.Order == OrderTime {
		return nil
	}
	head := make([]byte, edn.HeadBytes)
	f, err := os.Open(name)
	if err != nil {
		return nil
	}
	n, _ := io.ReadFull(f, head)
	head = bytes.TrimPrefix(head[:n], []byte(history.ByteOrderMark))
	if f.Close() != nil || !bytes.HasPrefix(head, []byte("{")) || edn.Is(head) ||
		edn.IsJSON(head) || !history.OnLines(head) {
		return nil
	}
	s, err := checker.NewStream(c.model.Checkers()...)
	if err != nil {
		return nil
	}
	return s
}

func (c *Checker) checkStream(ctx context.Context, s *checker.Stream, name string,
) (harness.Result, error) {
	var notes []string
	var lines int
	var back *readBack
	res, err := runner.JudgeStream(ctx, c.model.Name, s, func() iter.Seq2[harness.Op, error] {
		lines, back = 0, c.newReadBack(c.model)
		var clock history.Clock
		// New process numbers start high, because the file's highest one is not yet known.
		processes := history.Processes{Next: 1 << 30}
		return func(yield func(harness.Op, error) bool) {
			f, err := os.Open(name)
			if err != nil {
				yield(harness.Op{}, err)
				return
			}
			defer func() { _ = f.Close() }() // the file was only read
			in := history.NewReader(f)
			for {
				op, err := in.Next()
				if errors.Is(err, io.EOF) {
					notes = slices.Concat(in.Notes(), c.clockNotes(&clock), processes.Notes())
					return
				}
				if err == nil {
					err = translate(c.model, &op)
					back.add(op)
					clock.Set(&op)
					processes.Set(&op)
				}
				if lines++; !yield(op, err) || err != nil {
					return
				}
			}
		}
	}, c.Budget)
	if err == nil && lines == 0 {
		err = errNoOperations
	}
	if err != nil {
		return res, err
	}
	back.apply(&res)
	res.Reasons = append(res.Reasons, notes...)
	return res, nil
}
