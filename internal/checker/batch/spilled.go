package batch

import (
	"iter"
	"slices"
	"strings"

	"cartwheel/harness"
)

// spilled is a history in a temporary file.
type spilled struct {
	file      *tempFile
	size      Size
	buckets   []bucket
	types     []*lineType
	shared    []harness.Op
	sharedAt  []int // the position of each shared line
	outline   []harness.Op
	requests  Requests
	malformed error                        // from [history.Validator]
	all       func() ([]harness.Op, error) // loads the whole history once

	batchLines  int
	memoryBytes int64
}

// A filter selects lines before they take up memory. Its zero value keeps all lines.
type filter struct {
	keys      *map[string]bool         // see [History.OfKeys]
	usedSince int                      // see [History.SkipKeysIdleSince]
	lines     []func(*harness.Op) bool // see [History.Select]
}

func (f filter) keepsAll() bool { return f.keys == nil && f.lines == nil }

// bucketsFor yields the buckets that may have lines for a filter, with their numbers.
func (s *spilled) bucketsFor(f filter) iter.Seq2[int, *bucket] {
	var hasKey [bucketCount]bool
	if f.keys != nil {
		for key := range *f.keys {
			hasKey[hashKey(key)%bucketCount] = true
		}
	}

	return func(yield func(int, *bucket) bool) {
		for i := range s.buckets {
			if (f.keys == nil || hasKey[i]) && !yield(i, &s.buckets[i]) {
				return
			}
		}
	}
}

// selected yields the records of a bucket that pass a filter.
func (s *spilled) selected(b *bucket, f filter) iter.Seq[record] {
	return func(yield func(record) bool) {
		recentKeys := make(map[string]bool)
		if f.usedSince > 0 {
			for r := range b.records(s.file) {
				if r.position() >= f.usedSince {
					recentKeys[r.key()] = true
				}
			}
		}

		var op harness.Op
		rejects := func(keep func(*harness.Op) bool) bool { return !keep(&op) }
		for r := range b.records(s.file) {
			if f.keys != nil && !(*f.keys)[r.key()] || f.usedSince > 0 && !recentKeys[r.key()] {
				continue
			}
			if f.lines != nil {
				op = harness.Op{}
				s.file.fail(r.decode(&op, s.types))
			}
			if !slices.ContainsFunc(f.lines, rejects) && !yield(r) {
				return
			}
		}
	}
}

// batches yields the records of each batch. There is at least one batch, unless reading fails.
func (s *spilled) batches(f filter, progress func(share float64)) iter.Seq[[]record] {
	// Records keep their whole extents in memory, so a batch must not gather few from many buckets.
	const bucketsPerBatchMax = 8

	return func(yield func([]record) bool) {
		var records []record
		for i, b := range s.bucketsFor(f) {
			records = slices.AppendSeq(records, s.selected(b, f))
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

// load returns all lines that pass a filter.
func (s *spilled) load(f filter) ([]harness.Op, error) {
	var records []record
	var size Size
	f.usedSince = 0
	for _, b := range s.bucketsFor(f) {
		for r := range s.selected(b, f) {
			size = Size{size.Lines + 1, size.Bytes + r.dataBytes()}
			if err := size.CheckFits(s.memoryBytes); err != nil {
				return nil, err
			}
			records = append(records, record(strings.Clone(string(r)))) // frees the rest of its extent
		}
	}

	if err := s.file.firstError(); err != nil {
		return nil, err
	}
	return s.decode(records)
}

// decode returns the lines of some records and the shared lines, in their original order.
func (s *spilled) decode(records []record) ([]harness.Op, error) {
	size := Size{Lines: len(records)}
	for _, r := range records {
		size.Bytes += r.dataBytes()
	}
	if err := size.CheckFits(s.memoryBytes); err != nil {
		return nil, err
	}
	slices.Sort(records)

	lines := make([]harness.Op, len(records)+len(s.shared))
	shared := 0 // how many shared lines have been placed
	for i, r := range records {
		for ; shared < len(s.shared) && s.sharedAt[shared] < r.position(); shared++ {
			lines[i+shared] = s.shared[shared]
		}
		if err := r.decode(&lines[i+shared], s.types); err != nil {
			return nil, err
		}
	}
	copy(lines[len(records)+shared:], s.shared[shared:])
	return lines, nil
}

// stream yields the lines of some records in their original order, all in the same variable.
func (s *spilled) stream(records []record) iter.Seq[*harness.Op] {
	const savings = 6 // how many times less memory a checker needs if it does not keep the lines
	slices.Sort(records)

	return func(yield func(*harness.Op) bool) {
		err := Size{Lines: len(records) / savings}.CheckFits(s.memoryBytes)
		var op harness.Op
		for i := 0; i < len(records) && err == nil; i++ {
			op = harness.Op{}
			if err = records[i].decode(&op, s.types); err == nil && !yield(&op) {
				return
			}
		}
		s.file.fail(err)
	}
}
