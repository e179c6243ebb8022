package batch

import (
	"cmp"
	"slices"
	"sync"

	"cartwheel/harness"
	"cartwheel/harness/history"
	"cartwheel/internal/resource"
)

// Options configure a [Builder].
type Options struct {
	// Dir is where the temporary file is created. If it is empty or cannot be written to, the file
	// goes to the system's temporary folder, which may itself be in memory.
	Dir string
	// SpillBytes is the [Size.EstimatedMemory] from which a history moves to the file. Default: 128
	// MiB.
	SpillBytes int64
	// BatchLines is the approximate length of a batch. A key is never divided. The default depends
	// on the number of shared lines.
	BatchLines int
	// MemoryBytes is the most memory that a check may use. Default: [resource.MemoryLimit].
	MemoryBytes int64
}

// MemoryLimit returns MemoryBytes, or the current value of its default.
func (o Options) MemoryLimit() int64 {
	if o.MemoryBytes != 0 {
		return o.MemoryBytes
	}
	return resource.MemoryLimit()
}

const defaultSpillBytes = 128 << 20

// A Builder collects the lines of a [History]. It is not safe for concurrent use.
type Builder struct {
	options Options
	size    Size
	lines   []harness.Op // until the history moves to the file

	file      *tempFile // nil until then
	validator *history.Validator
	buckets   []bucket
	types     lineTypes
	requests  requestLog
	shared    []harness.Op
	sharedAt  []int  // the position of each shared line
	record    []byte // reused for each line
}

// NewBuilder returns an empty builder. The caller must close its last history.
func NewBuilder(o Options) *Builder {
	o.SpillBytes = cmp.Or(o.SpillBytes, defaultSpillBytes)
	return &Builder{options: o}
}

// Size returns the size of the lines so far.
func (b *Builder) Size() Size { return b.size }

// InMemory reports whether the history is still short enough to stay in memory.
func (b *Builder) InMemory() bool { return b.file == nil }

// Add appends a copy of a line. [History.Err] reports a failure to write the temporary file.
func (b *Builder) Add(op *harness.Op) {
	b.size.Add(op)
	if b.file != nil {
		b.spill(b.size.Lines-1, op)
		return
	}

	if len(b.lines) == cap(b.lines) { // append grows in smaller steps, and so copies more
		b.lines = slices.Grow(b.lines, len(b.lines))
	}
	b.lines = append(b.lines, *op)
	if b.size.EstimatedMemory() < b.options.SpillBytes {
		return
	}

	b.file = createTempFile(b.options.Dir)
	b.buckets = make([]bucket, bucketCount)
	b.validator = history.NewValidator()
	b.requests.file = b.file
	for i := range b.lines {
		b.spill(i, &b.lines[i])
	}
	b.lines = nil
}

func (b *Builder) spill(position int, op *harness.Op) {
	b.validator.Add(*op)
	if belongsToEveryBatch(op) {
		b.shared = append(b.shared, *op)
		b.sharedAt = append(b.sharedAt, position)
		return
	}

	t := b.types.add(op)
	b.requests.add(op, t)

	var err error
	b.record, err = appendRecord(b.record[:0], position, op, t)
	b.file.recordFirstError(err)
	b.buckets[hashKey(op.KeyOrPrefix())%bucketCount].add(b.file, b.record)
}

// History returns the lines so far. Later calls of Add do not affect the result.
func (b *Builder) History() *History {
	if b.file == nil {
		return Of(slices.Clip(b.lines))
	}

	s := &spilledHistory{
		file:         b.file,
		dir:          b.options.Dir,
		size:         b.size,
		buckets:      slices.Clone(b.buckets),
		types:        b.types.byID,
		shared:       slices.Clip(b.shared),
		sharedAt:     b.sharedAt,
		outline:      b.types.outline(b.shared),
		requests:     b.requests.snapshot(b.types.byID),
		malformedErr: b.validator.Err(),
		batchLines:   cmp.Or(b.options.BatchLines, 2048+8*len(b.shared)),
		memoryBytes:  b.options.MemoryLimit(),
	}
	s.loadAll = sync.OnceValues(func() ([]harness.Op, error) {
		if err := s.size.CheckFitsInMemory(s.memoryBytes); err != nil {
			return nil, err
		}
		return s.load(lineFilter{})
	})
	return &History{spilled: s}
}
