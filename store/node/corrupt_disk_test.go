package node_test

import (
	"bytes"
	"sync"

	"cartwheel/store"
	"cartwheel/store/storage"
)

// corruptRecord selects a record that reads as corrupted until it is overwritten.
type corruptRecord struct {
	mu  sync.Mutex
	key store.Key
	was []byte
}

func (r *corruptRecord) begin(key store.Key) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.key = key
}

// A corruptingDisk flips a bit in reads of the selected record.
type corruptingDisk struct {
	storage.KV
	rot *corruptRecord
}

func (d corruptingDisk) Get(at []byte) ([]byte, bool, error) {
	b, ok, err := d.KV.Get(at)
	d.rot.mu.Lock()
	defer d.rot.mu.Unlock()

	if d.rot.key == "" || !ok || !bytes.HasPrefix(at, []byte("d/")) || !bytes.HasSuffix(at, []byte(d.rot.key)) {
		return b, ok, err
	}
	if d.rot.was == nil {
		d.rot.was = bytes.Clone(b)
	}
	if bytes.Equal(b, d.rot.was) {
		b = bytes.Clone(b)
		b[len(b)/2] ^= 1
	}
	return b, ok, err
}
