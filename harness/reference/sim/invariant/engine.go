package invariant

import (
	"time"

	"cartwheel/store/storage"
)

// A monitoredEngine wraps one storage engine of a process. It sits below the simulated disk faults,
// so it sees what is actually stored.
type monitoredEngine struct {
	storage.KV
	proc       *processState
	writes     int           // number of batches written
	synced     int           // number of batches that are durable
	dirtySince time.Duration // when the oldest unsynced batch was written
}

func (ps *processState) wrapEngine(kv storage.KV) storage.KV {
	e := &monitoredEngine{KV: kv, proc: ps}
	ps.runLockedIfAlive(func() { ps.engines = append(ps.engines, e) })
	if ps.inheritsDisk {
		e.recordExistingData()
	}
	return failureWatcher{ps.Disk(e), e}
}

// A failureWatcher sits above the simulated disk faults, so it sees which writes fail for the node.
type failureWatcher struct {
	storage.KV
	engine *monitoredEngine
}

// Apply marks the copies that a failed write has stored nevertheless.
func (w failureWatcher) Apply(b *storage.Batch, sync bool) error {
	err := w.KV.Apply(b, sync)
	if err == nil {
		return nil
	}

	ps := w.engine.proc
	ps.runLockedIfAlive(func() {
		b.Changes(func(key, value []byte, _ bool) {
			written := w.engine.decodeCopy(key, value)
			if written == nil {
				return
			}
			if c := ps.copies[written.Key][written.Target]; c != nil && c.Set.Equal(written.Set) {
				marked := *c
				marked.writeFailed = true
				ps.setCopy(&marked)
			}
		})
	})
	return err
}

// recordExistingData records the data that an earlier release left on the disk. It ignores read
// errors, because the node will report them.
func (e *monitoredEngine) recordExistingData() {
	_ = e.forEachCopy(
		func(c *storedCopy) { e.proc.runLockedIfAlive(func() { e.proc.recordVersions(c); e.proc.setCopy(c) }) })
}

// forEachCopy calls fn for every record and hint that is not corrupted.
func (e *monitoredEngine) forEachCopy(fn func(*storedCopy)) error {
	return e.KV.Scan(nil, nil, func(key, value []byte) bool {
		if c := e.decodeCopy(key, value); c != nil {
			fn(c)
		}
		return true
	})
}

func (e *monitoredEngine) Apply(b *storage.Batch, sync bool) error {
	if err := e.KV.Apply(b, sync); err != nil {
		return err
	}

	e.proc.runLockedIfAlive(func() {
		if e.synced == e.writes {
			e.dirtySince = e.proc.now
		}
		if e.writes++; sync {
			e.synced = e.writes
		}
		b.Changes(func(key, value []byte, _ bool) {
			if c := e.decodeCopy(key, value); c != nil {
				c.since, c.batchNumber = e.proc.now, e.writes
				e.proc.checkDiskWrite(c)
			}
		})
	})
	return nil
}

func (e *monitoredEngine) Get(key []byte) ([]byte, bool, error) {
	value, found, err := e.KV.Get(key)
	if err == nil {
		e.observeRead(key, value)
	}
	return value, found, err
}

func (e *monitoredEngine) Scan(lo, hi []byte, fn func(key, value []byte) bool) error {
	return e.KV.Scan(lo, hi, func(key, value []byte) bool {
		if storage.IsHint(key) { // records are checked when Get reads them
			e.observeRead(key, value)
		}
		return fn(key, value)
	})
}

func (e *monitoredEngine) observeRead(key, value []byte) {
	if c := e.decodeCopy(key, value); c != nil {
		e.proc.runLockedIfAlive(func() {
			c.since = e.proc.now
			e.proc.checkDiskRead(c)
		})
	}
}

// prunedFormat is the first byte of a record with pruned entries (docs/dev/FORMATS.md).
const prunedFormat = 2

// decodeCopy decodes a record or hint. It returns nil for other keys and for corrupted values.
func (e *monitoredEngine) decodeCopy(key, value []byte) *storedCopy {
	if !storage.IsRecord(key) && !storage.IsHint(key) {
		return nil
	}
	h, err := storage.Inspect(key, value)
	if err != nil {
		return nil
	}
	return &storedCopy{
		Hint: h, sizeBytes: len(key) + len(value), engine: e,
		pruned: len(value) > 0 && value[0] == prunedFormat,
	}
}
