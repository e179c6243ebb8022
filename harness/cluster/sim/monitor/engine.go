package monitor

import (
	"time"

	"cartwheel/store/storage"
)

// An engine wraps one storage engine of a process. It sits below the simulated disk faults, so it
// sees what is actually stored.
type engine struct {
	storage.KV
	life   *life
	writes int           // number of batches written
	synced int           // number of batches that are durable
	dirty  time.Duration // when the oldest unsynced batch was written
}

func (l *life) engine(kv storage.KV) storage.KV {
	e := &engine{KV: kv, life: l}
	l.see(func() { l.engines = append(l.engines, e) })
	if l.heir {
		e.inherit()
	}
	return l.Disk(e)
}

// inherit records the data that an earlier release left on the disk. It ignores read errors,
// because the node will report them.
func (e *engine) inherit() {
	_ = e.each(func(c *held) { e.life.see(func() { e.life.recordVersions(c); e.life.keep(c) }) })
}

// each calls fn for every record and hint that is not corrupted.
func (e *engine) each(fn func(*held)) error {
	return e.KV.Scan(nil, nil, func(key, value []byte) bool {
		if c := e.inspect(key, value); c != nil {
			fn(c)
		}
		return true
	})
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
			if c := e.inspect(key, value); c != nil {
				c.since, c.write = e.life.now, e.writes
				e.life.wrote(c)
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
		if storage.IsHint(key) { // records are checked when Get reads them
			e.read(key, value)
		}
		return fn(key, value)
	})
}

func (e *engine) read(key, value []byte) {
	if c := e.inspect(key, value); c != nil {
		e.life.see(func() {
			c.since = e.life.now
			e.life.found(c)
		})
	}
}

// prunedFormat is the first byte of a record with pruned entries (docs/dev/FORMATS.md).
const prunedFormat = 2

// inspect decodes a record or hint. It returns nil for other keys and for corrupted values.
func (e *engine) inspect(key, value []byte) *held {
	if !storage.IsRecord(key) && !storage.IsHint(key) {
		return nil
	}
	h, err := storage.Inspect(key, value)
	if err != nil {
		return nil
	}
	return &held{
		Hint: h, sizeBytes: len(key) + len(value), engine: e,
		pruned: len(value) > 0 && value[0] == prunedFormat,
	}
}
