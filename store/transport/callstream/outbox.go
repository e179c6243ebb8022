package callstream

import (
	"runtime"
	"slices"
	"sync"

	"cartwheel/store/storepb"
)

// batchSizeBytesMax limits the size of a batch, unless it has only one entry.
const batchSizeBytesMax = 256 << 10

// batchFlushThresholdBytes is the size from which a batch is sent at once, without waiting for more
// entries.
const batchFlushThresholdBytes = 4 << 10

// An outboxEntry is one thing to send. Only one of its fields is set.
type outboxEntry struct {
	call *storepb.Call
	// number of a call that was canceled
	canceledCall uint64
	answer       *storepb.Answer
	closing      bool
}

// A lastCallHeaders has the method and headers of the last call on a stream. The next call leaves
// them out if they are the same.
type lastCallHeaders struct {
	method  string
	headers []string
}

// omitRepeatedFields removes method and headers from a call if the call before had the same.
func (s *lastCallHeaders) omitRepeatedFields(c *storepb.Call) {
	if c.Method == s.method {
		c.Method = ""
	} else {
		s.method = c.Method
	}
	if slices.Equal(c.Headers, s.headers) {
		c.Headers, c.SameHeaders = nil, true
	} else {
		s.headers = c.Headers
	}
}

// sizeBytes estimates the size of the entry in a batch.
func (e outboxEntry) sizeBytes() int {
	const rest = 96 // numbers, tags, and the method and headers of a call
	return rest + len(e.call.GetRequest()) + len(e.answer.GetReply()) + len(e.answer.GetStatus())
}

// An outbox collects entries while the batch before them is being sent. Callers must limit the
// number of entries.
type outbox struct {
	wake chan struct{} // has a message while entries wait

	mu      sync.Mutex
	waiting []outboxEntry
	bytes   int
	closed  bool
	last    lastCallHeaders
}

func newOutbox() *outbox { return &outbox{wake: make(chan struct{}, 1)} }

// add adds an entry. It returns false if the outbox is closed.
func (o *outbox) add(e outboxEntry) bool {
	o.mu.Lock()
	if o.closed {
		o.mu.Unlock()
		return false
	}
	o.waiting = append(o.waiting, e)
	o.bytes += e.sizeBytes()
	first := len(o.waiting) == 1
	o.mu.Unlock()
	if first {
		o.wakeSender()
	}
	return true
}

func (o *outbox) wakeSender() {
	select {
	case o.wake <- struct{}{}:
	default:
	}
}

// remove removes a call, and reports whether it was still waiting.
func (o *outbox) remove(number uint64) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	i := slices.IndexFunc(o.waiting, func(e outboxEntry) bool {
		return e.call != nil && e.call.GetNumber() == number
	})
	if i < 0 {
		return false
	}
	o.bytes -= o.waiting[i].sizeBytes()
	o.waiting = slices.Delete(o.waiting, i, i+1)
	return true
}

// close closes the outbox and returns the entries that were not sent.
func (o *outbox) close() []outboxEntry {
	o.mu.Lock()
	defer o.mu.Unlock()
	left := o.waiting
	o.waiting, o.closed = nil, true
	return left
}

// hasSmallBatch reports whether it is worth waiting a moment for more entries.
func (o *outbox) hasSmallBatch() bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	return o.bytes < batchFlushThresholdBytes
}

// takeBatch returns the next batch, or nil if nothing waits.
func (o *outbox) takeBatch() *storepb.Batch {
	o.mu.Lock()
	defer o.mu.Unlock()

	if len(o.waiting) == 0 {
		return nil
	}

	b, n, size := &storepb.Batch{}, 0, 0
	for _, e := range o.waiting {
		if size += e.sizeBytes(); n > 0 && size > batchSizeBytesMax {
			break
		}
		n++
		o.bytes -= e.sizeBytes()
		switch {
		case e.call != nil:
			o.last.omitRepeatedFields(e.call)
			b.Calls = append(b.Calls, e.call)
		case e.answer != nil:
			b.Answers = append(b.Answers, e.answer)
		case e.closing:
			b.Closing = true
		default:
			b.GivenUp = append(b.GivenUp, e.canceledCall)
		}
	}

	left := copy(o.waiting, o.waiting[n:])
	clear(o.waiting[left:])
	o.waiting = o.waiting[:left]
	return b
}

// sendLoop sends batches until over is closed and the outbox is empty, or until send fails.
func (o *outbox) sendLoop(over <-chan struct{}, send func(*storepb.Batch) error) error {
	for last := false; !last; {
		select {
		case <-o.wake:
		case <-over:
			last = true
		}
		if o.hasSmallBatch() {
			// let other goroutines add entries first, to send one message instead of several
			runtime.Gosched()
		}
		for b := o.takeBatch(); b != nil; b = o.takeBatch() {
			if err := send(b); err != nil {
				return err
			}
		}
	}
	return nil
}
