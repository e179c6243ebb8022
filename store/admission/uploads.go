package admission

import (
	"container/list"
	"sync"
)

// uploadsShare is the part of the limit that incomplete messages may fill: a quarter, which leaves
// as much again for new work.
const uploadsShare = 4

// An Upload is a large message that is still arriving. Only its received bytes take room, so a slow
// sender costs little. If incomplete messages fill their share, the oldest are evicted. Refusing
// the newest would let stalled senders lock out all others.
type Upload struct {
	all       *uploads
	entry     *list.Element // nil: it has ended, or was evicted
	sizeBytes int64
	evicted   chan struct{}
}

type uploads struct {
	sizeBytesMax int64

	mu        sync.Mutex // guards the fields below and those of each Upload; never held during a wait
	byAge     list.List  // of *Upload, oldest first
	sizeBytes int64
}

// BeginUpload registers a message that begins to arrive. Call End when it is complete or has
// failed. m must not be nil.
func (m *Memory) BeginUpload() *Upload {
	u := &Upload{all: &m.uploads, evicted: make(chan struct{})}
	u.all.mu.Lock()
	defer u.all.mu.Unlock()
	u.entry = u.all.byAge.PushBack(u)
	return u
}

// Received counts further bytes of the message. It may evict this upload or others, but not the
// last one, so that an idle node accepts a record of any size.
func (u *Upload) Received(sizeBytes int) {
	all := u.all
	all.mu.Lock()
	defer all.mu.Unlock()
	if u.entry == nil {
		return
	}

	u.sizeBytes += int64(sizeBytes)
	all.sizeBytes += int64(sizeBytes)
	for all.sizeBytes > all.sizeBytesMax && all.byAge.Len() > 1 {
		oldest := all.byAge.Front().Value.(*Upload)
		oldest.remove()
		close(oldest.evicted)
	}
}

// Evicted returns a channel that is closed when the caller must drop the message.
func (u *Upload) Evicted() <-chan struct{} { return u.evicted }

// End releases the upload's room.
func (u *Upload) End() {
	u.all.mu.Lock()
	defer u.all.mu.Unlock()
	u.remove()
}

func (u *Upload) remove() {
	if u.entry != nil {
		u.all.byAge.Remove(u.entry)
		u.all.sizeBytes -= u.sizeBytes
		u.entry = nil
	}
}
