package imported

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"

	"cartwheel/harness/history/edn"
	"cartwheel/internal/checker/batch"
	"cartwheel/internal/resource"
)

// historyBytesMax is the size in bytes of the largest history that is held in memory, after
// unpacking.
const historyBytesMax int64 = 4 << 30

var errTooLarge = fmt.Errorf("larger than %d GiB, the limit for a history: split it by key", historyBytesMax>>30)

// memoryLimits are the limits for the [batch.Size.EstimatedMemory] of a history.
type memoryLimits struct {
	knownSize   int64 // for a plain file
	unknownSize int64 // for a pipe or a compressed file, whose operations the parser has to copy
}

// memoryLimits allows for checks of single keys, which need about two thirds of the estimate,
// unless they have to copy the history for its initial values.
func (o Options) memoryLimits(shape edn.Shape) memoryLimits {
	available := min(cmp.Or(o.memoryBytes, resource.MemoryLimit()), resource.Unlimited/2)
	if shape == edn.SingleKeys && o.Initial == "" {
		return memoryLimits{knownSize: available / 2 * 3, unknownSize: available}
	}
	return memoryLimits{knownSize: available, unknownSize: available}
}

// checkFitsInMemory reads through a large file, and returns [batch.ErrTooLarge] if it cannot be
// loaded. A parser would find that out too late, because it reserves memory for the whole file.
func checkFitsInMemory(name string, limits memoryLimits) error {
	const memoryPerByteMax = 32
	info, _ := os.Stat(name) // loading reports the error
	if info == nil || !info.Mode().IsRegular() || info.Size() < limits.knownSize/memoryPerByteMax {
		return nil
	}

	in, closeFile, err := openHistory(name, limits)
	if err != nil {
		return err
	}
	_, err = io.Copy(io.Discard, in)
	return errors.Join(err, closeFile())
}

// sizeLimitedReader is a reader that fails with errTooLarge after [historyBytesMax], and with
// [batch.ErrTooLarge] once the history would not fit into memory.
type sizeLimitedReader struct {
	in        io.Reader
	fileBytes int64 // before unpacking; 0 for standard input
	limits    memoryLimits

	bytesRead int64
	lines     int // an estimate
}

// syntaxBytesPerLine is about the length of a line of JSON without its keys and values.
const syntaxBytesPerLine = 200

func (r *sizeLimitedReader) Read(p []byte) (int, error) {
	n, err := r.in.Read(p)
	if r.bytesRead += int64(n); r.bytesRead > historyBytesMax {
		return 0, errTooLarge
	}

	// Operations need not have lines of their own, but each names its process.
	r.lines += bytes.Count(p[:n], []byte("process"))
	dataBytes := max(r.bytesRead/4, r.bytesRead-int64(r.lines)*syntaxBytesPerLine)

	limit := r.limits.knownSize
	if r.bytesRead > r.fileBytes {
		limit = r.limits.unknownSize
	}
	if err := (batch.Size{Lines: r.lines, Bytes: dataBytes}).CheckFitsInMemory(limit); err != nil {
		return 0, err
	}
	return n, err
}
