package imported

import (
	"cmp"
	"context"
	"fmt"
	"io"

	"cartwheel/harness/history/batch"
	"cartwheel/harness/history/edn"
	"cartwheel/internal/resource"
)

// historyBytesMax limits the size of a history after unpacking, unless it is a plain file in our
// own format.
const historyBytesMax int64 = 4 << 30

var (
	errTooLarge = fmt.Errorf("larger than %d GiB, the limit for a history: split it by key", historyBytesMax>>30)

	errEDNTooLarge = fmt.Errorf("%w: a history in Jepsen's format may be half as large as the memory; "+
		"split it by key, or run 'cartwheel check' on a machine with more memory", batch.ErrTooLarge)
)

// readingBytes is the memory that the program and its buffers need while it reads a history.
const readingBytes = 64 << 20

// availableMemory returns the bytes that the history and its check may take.
func (o Options) availableMemory() int64 {
	if o.memoryBytes != 0 {
		return o.memoryBytes
	}
	limit := resource.MemoryLimit()
	return max(limit-readingBytes, limit/4)
}

// batchOptions says when a history goes to a temporary file, and how much of it may be loaded.
func (c *Checker) batchOptions(dir string) batch.Options {
	available := c.availableMemory()
	o := batch.Options{Dir: dir, SpillBytes: cmp.Or(c.spillBytes, 8<<20), MemoryBytes: available}
	if ednShape(c.model) != edn.SingleKeys { // with their graphs, transactions need 1.6 times the estimate
		o.MemoryBytes = available / 5 * 3
	}
	return o
}

// readerFunc turns a function into an [io.Reader].
type readerFunc func([]byte) (int, error)

func (read readerFunc) Read(p []byte) (int, error) { return read(p) }

// limitReader returns a reader that fails with errPastLimit after limitBytes, and fails once ctx is
// done.
func limitReader(ctx context.Context, in io.Reader, limitBytes int64, errPastLimit error) io.Reader {
	return readerFunc(func(p []byte) (int, error) {
		n, err := in.Read(p)
		if limitBytes -= int64(n); limitBytes < 0 {
			return 0, errPastLimit
		}
		return n, cmp.Or(context.Cause(ctx), err)
	})
}
