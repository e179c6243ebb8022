package monitor

import (
	"time"

	"cartwheel/store/storage"
)

// An engine is a database of a life. It is below the simulated disk, so it sees what is stored.
type engine struct {
	storage.KV
	life   *life
	writes int           // batches so far
	synced int           // so many of them are on disk
	dirty  time.Duration // when the first of the others was written
}

func (l *life) engine(kv storage.KV) storage.KV {
	e := &engine{KV: kv, life: l}
	l.see(func() { l.engines = append(l.engines, e) })
	return l.Disk(e)
}

func (e *engine) Apply(b *storage.Batch, sync bool) error {
	if err := e.KV.Apply(b, sync); err != nil {
		return err
	}
	e.life.see(func() {
		if e.synced == e.writes {
			e.dirty = e.life.now
		}
		if e.writes++; sync {
			e.synced = e.writes
		}
		b.Changes(func(key, value []byte, _ bool) {
			if h, ok := inspect(key, value); ok {
				e.life.wrote(&held{
					Hint: h, sizeBytes: len(key) + len(value),
					since: e.life.now, engine: e, write: e.writes,
				})
			}
		})
	})
	return nil
}

func (e *engine) Get(key []byte) ([]byte, bool, error) {
	value, found, err := e.KV.Get(key)
	if err == nil {
		e.read(key, value)
	}
	return value, found, err
}

func (e *engine) Scan(lo, hi []byte, fn func(key, value []byte) bool) error {
	return e.KV.Scan(lo, hi, func(key, value []byte) bool {
		if storage.IsHint(key) { // requests read records by Get
			e.read(key, value)
		}
		return fn(key, value)
	})
}

func (e *engine) read(key, value []byte) {
	if h, ok := inspect(key, value); ok {
		e.life.see(func() { e.life.found(&held{Hint: h, since: e.life.now, engine: e}) })
	}
}

// inspect decodes records and hints that are not damaged.
func inspect(key, value []byte) (storage.Hint, bool) {
	if !storage.IsRecord(key) && !storage.IsHint(key) {
		return storage.Hint{}, false
	}
	h, err := storage.Inspect(key, value)
	return h, err == nil
}
