package repair

import (
	"bytes"
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"cartwheel/store"
	"cartwheel/store/storage"
)

// A corrupted record is restored from all other owners. Until then reads fail, and afterwards it
// includes a write that only one of them had (seeded bug M98).
func TestDamagedRecordComesBackFromTheOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newNetwork(t, 3)
		defer w.close()

		ctx, key := context.Background(), w.key(0, "n1", "n2", "n3")
		p := w.layout.Partition(key)
		for _, n := range []store.NodeID{"n1", "n2", "n3"} {
			w.put(n, key, "")
		}

		w.set(func() { w.rots, w.down["n3"] = map[store.NodeID]store.Key{"n1": key}, true })
		if _, err := w.replicas["n1"].Get(ctx, p, key); !errors.Is(err, store.ErrCorrupt) {
			t.Fatalf("got %v, want ErrCorrupt", err)
		}

		a := w.start("n1")
		time.Sleep(time.Minute)
		if _, err := w.replicas["n1"].Get(ctx, p, key); !errors.Is(err, store.ErrCorrupt) {
			t.Errorf("without one of the owners: %v", err)
		}

		w.set(func() { w.down["n3"] = false })
		time.Sleep(time.Minute)
		if err := a.Close(); err != nil {
			t.Error(err)
		}

		got, err := w.replicas["n1"].Get(ctx, p, key)
		if err != nil || len(got.Siblings()) != 2 {
			t.Errorf("got %v, %v; want what the others hold", got, err)
		}
		if s := w.replicas["n1"].Stats(); s.Restored != 1 || s.SetAside != 0 {
			t.Errorf("counted %+v, want 1 restored and none in quarantine", s)
		}
	})
}

var _ Restorer = (*storage.Replica)(nil)

// A corruptingDisk flips a bit in reads of a record, until the record is overwritten.
type corruptingDisk struct {
	storage.KV
	w   *network
	on  store.NodeID
	was []byte // the bytes of the record when it became corrupted
}

func (d *corruptingDisk) Get(at []byte) ([]byte, bool, error) {
	b, ok, err := d.KV.Get(at)
	d.w.mu.Lock()
	defer d.w.mu.Unlock()

	if key := d.w.rots[d.on]; !ok || key == "" || !bytes.HasPrefix(at, []byte("d/")) ||
		!bytes.HasSuffix(at, []byte(key)) {
		return b, ok, err
	}
	if d.was == nil {
		d.was = bytes.Clone(b)
	}
	if bytes.Equal(b, d.was) {
		b = bytes.Clone(b)
		b[len(b)/2] ^= 1
	}
	return b, ok, err
}
