package runner

import (
	"fmt"
	"slices"
	"sync"

	"cartwheel/harness"
	"cartwheel/harness/history"
)

// A journalReader parses each line of the journal once.
type journalReader struct {
	mu    sync.Mutex
	from  *history.Reader
	lines []harness.Op
	close func() error // nil if there is no file
}

// readBack returns the history so far. It reads the journal, so that later checks of the stored run
// see the same data. Callers share the lines, and must not change them.
func (r *run) readBack() ([]harness.Op, error) {
	j := &r.parsed
	j.mu.Lock()
	defer j.mu.Unlock()
	written := r.journal.Len() // later lines may be incomplete
	j.lines = slices.Grow(j.lines, written-len(j.lines))
	for len(j.lines) < written {
		op, err := j.from.Next()
		if err != nil {
			return slices.Clip(j.lines), fmt.Errorf("read the history back: %w", err)
		}
		j.lines = append(j.lines, op)
	}
	return slices.Clip(j.lines), nil
}
