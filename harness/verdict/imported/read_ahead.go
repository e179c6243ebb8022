package imported

import (
	"cmp"
	"errors"
	"fmt"
	"sync"

	"cartwheel/harness"
	"cartwheel/harness/history/batch"
)

// Operations pass from the parser to their consumer in chunks. The parser waits while all chunks
// are full.
const (
	chunkCount = 4
	chunkBytes = 1 << 20 // the [batch.Size.EstimatedMemory] from which a chunk is full
)

var errConsumerFailed = errors.New("no more operations are wanted")

// readAhead is forEach with the parser on a goroutine of its own, because parsing takes about as
// long as what yield does. It returns after that goroutine has ended.
func (s source) readAhead(yield func(*harness.Op) error) (notes []string, err error) {
	full, empty := make(chan []harness.Op, chunkCount), make(chan []harness.Op, chunkCount)
	for range chunkCount {
		empty <- nil
	}

	var parseErr error
	var parser sync.WaitGroup
	parser.Go(func() {
		defer close(full)
		notes, parseErr = s.fillChunks(empty, full)
	})

	err = consumeChunks(full, empty, yield)
	close(empty)
	for range full { // the parser may still be handing over chunks
	}
	parser.Wait()
	return notes, cmp.Or(err, parseErr) // an error of yield is about an earlier line
}

// fillChunks parses until the source ends or fails, or until empty is closed.
func (s source) fillChunks(empty <-chan []harness.Op, full chan<- []harness.Op) (notes []string, err error) {
	chunk, size := <-empty, batch.Size{}
	defer func() { full <- chunk }()

	return s.forEach(func(op *harness.Op) error {
		chunk = append(chunk, *op)
		if size.Add(op); size.EstimatedMemory() < chunkBytes {
			return nil
		}

		full <- chunk
		var isWanted bool
		if chunk, isWanted = <-empty; !isWanted {
			return errConsumerFailed
		}
		size = batch.Size{}
		return nil
	})
}

func consumeChunks(full <-chan []harness.Op, empty chan<- []harness.Op, yield func(*harness.Op) error) error {
	for chunk := range full {
		for i := range chunk {
			if err := yield(&chunk[i]); err != nil {
				return fmt.Errorf("line %d: %w", chunk[i].Line, err)
			}
		}
		empty <- chunk[:0]
	}
	return nil
}
