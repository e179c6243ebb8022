package runner

import (
	"cmp"
	"fmt"
	"sync"
	"sync/atomic"

	"cartwheel/harness"
	"cartwheel/harness/history"
	"cartwheel/harness/history/batch"
)

// A journalReader parses each line of the journal once.
type journalReader struct {
	options batch.Options

	mu    sync.Mutex
	from  *history.Reader
	lines *batch.Builder
	close func() error // nil if there is no file

	// steps counts work that adds no line: reading lines and batches, and repeating final reads.
	// The run is not stalled while it grows.
	steps atomic.Int64
}

// readHistory returns the history so far. It reads the journal, so that later checks of the stored
// run see the same data. After an error it returns the lines before that.
func (r *runState) readHistory() (*batch.History, error) {
	j := &r.parsed
	j.mu.Lock()
	defer j.mu.Unlock()

	err := j.readUpTo(r.journal.Len())
	h := j.lines.History().WithProgress(func(float64) { j.steps.Add(1) })
	return h, cmp.Or(err, h.Err())
}

// historySize returns the size of the history so far, and whether it is still kept in memory.
func (r *runState) historySize() (size batch.Size, inMemory bool) {
	j := &r.parsed
	j.mu.Lock()
	defer j.mu.Unlock()

	_ = j.readUpTo(r.journal.Len()) // readHistory gets the same error
	return j.lines.Size(), j.lines.InMemory()
}

// readUpTo parses the first n lines, because later ones may be incomplete.
func (j *journalReader) readUpTo(n int) (err error) {
	var op harness.Op
	for j.lines.Size().Lines < n {
		if op, err = j.from.Next(); err != nil {
			return fmt.Errorf("read the history back: %w", err)
		}
		j.lines.Add(&op)
		j.steps.Add(1)
	}
	return nil
}
