package imported

import (
	"errors"
	"io"
	"math"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/checker"
	"cartwheel/harness/history"
)

// A normalizingReader is [Options.normalizeHistory] for a file of JSON lines that is read one line
// at a time.
type normalizingReader struct {
	in        *history.Reader
	model     checker.Model
	coverage  *readBackCoverage
	clock     history.Clock
	processes history.Processes
	lines     int

	// lastReads has the line of each node's last replica-read of a key, as far as it is known. If
	// hasRereads is set at the end, the file must be read again to skip the earlier ones.
	lastReads  map[readID]int
	hasRereads bool
}

func (c *Checker) newNormalizingReader(file io.ReaderAt, lastReads map[readID]int) *normalizingReader {
	return &normalizingReader{
		in:        history.NewReader(io.NewSectionReader(file, 0, math.MaxInt64)),
		model:     c.model,
		coverage:  c.newReadBackCoverage(c.model),
		lastReads: lastReads,
		// New process numbers start high, because the file's highest one is not yet known.
		processes: history.Processes{Next: 1 << 30},
	}
}

// Next returns the next line, or io.EOF.
func (r *normalizingReader) Next() (op harness.Op, err error) {
	op, err = r.in.Next()
	for err == nil && r.isSupersededReplicaRead(&op) {
		op, err = r.in.Next()
	}
	if errors.Is(err, io.EOF) && r.lines == 0 {
		err = errNoOperations
	}
	if err != nil {
		return op, err
	}

	if op.F == harness.ReplicaRead && r.model.Name == twoAtomicModel {
		return op, errMustLoad
	}

	r.lines++
	err = translateOp(r.model, &op)
	r.coverage.add(&op)
	r.clock.Set(&op)
	r.processes.Set(&op)
	return op, err
}

// isSupersededReplicaRead reports whether [withoutEarlierReplicaReads] is known to remove a line.
func (r *normalizingReader) isSupersededReplicaRead(op *harness.Op) bool {
	if op.F != harness.ReplicaRead || r.model.Unique {
		return false
	}

	id := readID{op.Process, op.Key, op.Node}
	last := r.lastReads[id]
	if op.Kind == harness.Invoke && op.Line > last {
		r.lastReads[id], r.hasRereads = op.Line, r.hasRereads || last > 0
	}
	return op.Line < last
}

// annotateResult adds what the reader has noticed to the result of the check.
func (r *normalizingReader) annotateResult(o Options, res *harness.Result) {
	r.coverage.qualifyValidResult(res)
	res.Reasons = slices.Concat(res.Reasons, r.in.Notes(), o.clockNotes(&r.clock), r.processes.Notes())
}
