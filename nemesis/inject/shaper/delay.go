package shaper

import (
	"container/heap"
	"context"
	"sync"
	"time"
)

// delayQueue keeps packets until they are due. Packets that are due at the same time keep their
// order.
type delayQueue struct {
	mu      sync.Mutex
	packets packetHeap
	seq     uint64
	wake    chan struct{} // capacity 1; signals that the earliest due time has changed
}

// A delayedPacket is a packet and what to do with it when it is due.
type delayedPacket struct {
	due  time.Duration
	seq  uint64
	send func()
}

func newDelayQueue() *delayQueue { return &delayQueue{wake: make(chan struct{}, 1)} }

func (q *delayQueue) add(due time.Duration, send func()) {
	q.mu.Lock()
	q.seq++
	heap.Push(&q.packets, delayedPacket{due, q.seq, send})
	first := q.packets[0].seq == q.seq
	q.mu.Unlock()
	if first {
		select {
		case q.wake <- struct{}{}:
		default: // a wake-up is already pending
		}
	}
}

// popDue removes the first packet if it is due. Otherwise it returns the time to wait.
func (q *delayQueue) popDue(now time.Duration) (send func(), wait time.Duration) {
	q.mu.Lock()
	defer q.mu.Unlock()
	if len(q.packets) == 0 {
		return nil, time.Hour
	}
	if wait := q.packets[0].due - now; wait > 0 {
		return nil, wait
	}
	return heap.Pop(&q.packets).(delayedPacket).send, 0
}

// run sends packets when they are due, until ctx ends.
func (q *delayQueue) run(ctx context.Context, now func() time.Duration) {
	for {
		send, wait := q.popDue(now())
		if send != nil {
			send()
			continue
		}
		t := time.NewTimer(wait)
		select {
		case <-t.C:
		case <-q.wake:
			t.Stop()
		case <-ctx.Done():
			t.Stop()
			return
		}
	}
}

type packetHeap []delayedPacket

func (h packetHeap) Len() int { return len(h) }
func (h packetHeap) Less(i, j int) bool {
	return h[i].due < h[j].due || h[i].due == h[j].due && h[i].seq < h[j].seq
}
func (h packetHeap) Swap(i, j int) { h[i], h[j] = h[j], h[i] }
func (h *packetHeap) Push(x any)   { *h = append(*h, x.(delayedPacket)) }
func (h *packetHeap) Pop() any {
	last := (*h)[len(*h)-1]
	*h = (*h)[:len(*h)-1]
	return last
}
