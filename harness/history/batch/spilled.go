package batch

import (
	"iter"
	"slices"
	"strings"

	"cartwheel/harness"
)

// spilledHistory is a history in a temporary file.
type spilledHistory struct {
	file         *tempFile
	dir          string // see [Options.Dir]
	size         Size
	buckets      []bucket
	types        []*lineType
	shared       []harness.Op
	sharedAt     []int // the position of each shared line
	outline      []harness.Op
	requests     Requests
	malformedErr error                        // from [history.Validator]
	loadAll      func() ([]harness.Op, error) // loads the whole history once

	batchLines  int
	memoryBytes int64
}

// A lineFilter selects lines before they take up memory. Its zero value keeps all lines.
type lineFilter struct {
	keys      *map[string]bool         // see [History.OfKeys]
	usedSince int                      // see [History.SkipKeysIdleSince]
	lines     []func(*harness.Op) bool // see [History.Select]
}

func (f lineFilter) keepsAll() bool { return f.keys == nil && f.lines == nil }

// bucketsFor yields the buckets that may have lines for a filter, with their numbers.
func (s *spilledHistory) bucketsFor(f lineFilter) iter.Seq2[int, *bucket] {
	var hasKey [bucketCount]bool
	if f.keys != nil {
		for key := range *f.keys {
			hasKey[hashKey(key)%bucketCount] = true
		}
	}

	// Scans have no key, and are in the buckets of their prefixes.
	isScan := func(t *lineType) bool { return t.hasPage }
	all := f.keys == nil || (*f.keys)[""] && slices.ContainsFunc(s.types, isScan)

	return func(yield func(int, *bucket) bool) {
		for i := range s.buckets {
			if (all || hasKey[i]) && !yield(i, &s.buckets[i]) {
				return
			}
		}
	}
}

// selectRecords yields the records of a bucket that pass a filter.
func (s *spilledHistory) selectRecords(b *bucket, f lineFilter) iter.Seq[encodedLine] {
	return func(yield func(encodedLine) bool) {
		recentKeys := make(map[string]bool)
		if f.usedSince > 0 {
			for l := range b.records(s.file) {
				if l.position() >= f.usedSince {
					recentKeys[l.key()] = true
				}
			}
		}

		var op harness.Op
		rejects := func(keep func(*harness.Op) bool) bool { return !keep(&op) }
		for l := range b.records(s.file) {
			if f.keys != nil && !(*f.keys)[l.key()] || f.usedSince > 0 && !recentKeys[l.key()] {
				continue
			}
			if f.lines != nil {
				op = harness.Op{}
				s.file.recordFirstError(l.decode(&op, s.types))
			}
			if !slices.ContainsFunc(f.lines, rejects) && !yield(l) {
				return
			}
		}
	}
}

// batches yields the records of each batch. There is at least one batch, unless reading fails.
func (s *spilledHistory) batches(f lineFilter, progress func(share float64)) iter.Seq[[]encodedLine] {
	// Records keep their whole extents in memory, so a batch must not gather few from many buckets.
	const bucketsPerBatchMax = 8

	return func(yield func([]encodedLine) bool) {
		var records []encodedLine
		for i, b := range s.bucketsFor(f) {
			records = slices.AppendSeq(records, s.selectRecords(b, f))
			if progress != nil {
				progress(float64(i) / bucketCount)
			}
			if s.file.firstError() != nil {
				return
			}
			if len(records) == 0 || len(records) < s.batchLines && i%bucketsPerBatchMax != 0 {
				continue
			}

			for _, part := range splitByKey(records, len(records)/s.batchLines) {
				if !yield(part) {
					return
				}
			}
			records = records[:0]
		}
		yield(records)
	}
}

// regroup copies the records that pass a filter to another temporary file, with each group in one
// bucket, and yields the records of each bucket.
func (s *spilledHistory) regroup(
	f lineFilter, groupOf func(key string) string, progress func(share float64),
) iter.Seq[[]encodedLine] {
	return func(yield func([]encodedLine) bool) {
		file := createTempFile(s.dir)
		defer file.close()

		buckets := make([]bucket, bucketCount)
		f.usedSince = 0
		for records := range s.batches(f, progress) {
			for _, l := range records {
				key := l.key()
				if key == "" {
					var op harness.Op
					s.file.recordFirstError(l.decode(&op, s.types))
					key = op.KeyOrPrefix()
				}
				buckets[hashKey(groupOf(key))%bucketCount].add(file, []byte(l))
			}
		}

		for i := range buckets {
			records := slices.Collect(buckets[i].records(file))
			s.file.recordFirstError(file.firstError())
			if progress != nil {
				progress(float64(i) / bucketCount)
			}
			if s.file.firstError() != nil || len(records) > 0 && !yield(records) {
				return
			}
		}
	}
}

// load returns all lines that pass a filter.
func (s *spilledHistory) load(f lineFilter) ([]harness.Op, error) {
	var records []encodedLine
	var size Size
	f.usedSince = 0
	for _, b := range s.bucketsFor(f) {
		for l := range s.selectRecords(b, f) {
			size = Size{size.Lines + 1, size.Bytes + l.dataBytes()}
			if err := size.CheckFitsInMemory(s.memoryBytes); err != nil {
				return nil, err
			}
			records = append(records, encodedLine(strings.Clone(string(l)))) // frees the rest of its extent
		}
	}

	if err := s.file.firstError(); err != nil {
		return nil, err
	}
	return s.decode(records)
}

// decode returns the lines of some records and the shared lines, in their original order.
func (s *spilledHistory) decode(records []encodedLine) ([]harness.Op, error) {
	size := Size{Lines: len(records)}
	for _, l := range records {
		size.Bytes += l.dataBytes()
	}
	if err := size.CheckFitsInMemory(s.memoryBytes); err != nil {
		return nil, err
	}
	slices.Sort(records)

	lines := make([]harness.Op, len(records)+len(s.shared))
	shared := 0 // how many shared lines have been placed
	for i, l := range records {
		for ; shared < len(s.shared) && s.sharedAt[shared] < l.position(); shared++ {
			lines[i+shared] = s.shared[shared]
		}
		if err := l.decode(&lines[i+shared], s.types); err != nil {
			return nil, err
		}
	}
	copy(lines[len(records)+shared:], s.shared[shared:])
	return lines, nil
}

// stream yields the lines of a bucket that pass a filter, all in the same variable.
func (s *spilledHistory) stream(b *bucket, f lineFilter) iter.Seq[*harness.Op] {
	return func(yield func(*harness.Op) bool) {
		if err := s.checkStreamFits(b, f); err != nil {
			s.file.recordFirstError(err)
			return
		}

		var op harness.Op
		for l := range s.selectRecords(b, f) {
			op = harness.Op{}
			err := l.decode(&op, s.types)
			if s.file.recordFirstError(err); err != nil || !yield(&op) {
				return
			}
		}
	}
}

func (s *spilledHistory) checkStreamFits(b *bucket, f lineFilter) error {
	// The checker does not keep the lines, but it may keep their values.
	needed := func(size Size) int64 { return int64(size.Lines)*memoryPerLine/4 + size.Bytes*memoryPerByte/2 }
	if needed(Size{b.lines, b.bytes}) <= s.memoryBytes {
		return nil
	}

	var size Size
	for l := range s.selectRecords(b, f) {
		size = Size{size.Lines + 1, size.Bytes + l.dataBytes()}
	}
	return checkFitsInMemory(size.Lines, needed(size), s.memoryBytes)
}
