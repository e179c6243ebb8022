package disk

import (
	"bytes"
	"errors"
	"sync"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"cartwheel/harness"
	"cartwheel/harness/reference/sim/fate"
	"cartwheel/store/storage"
)

// Errors returned by a wrapped KV.
var (
	ErrDead = errors.New("the machine has lost power") // returned by every call after a crash
	// This and the following are injected by faults.
	ErrIO   = errors.New("input/output error")
	ErrFull = errors.New("no space left on device")
	ErrRO   = errors.New("read-only file system")
)

// Options set a disk's latencies when no fault is active.
type Options struct {
	Seed     uint64        // determines all delays and injected errors
	Name     string        // the node's name, so that disks differ in their delays
	ReadMin  time.Duration // fastest read; default 10us
	ReadMax  time.Duration // slowest read; default 200us, mostly from a cache
	WriteMin time.Duration // fastest write; default 50us
	WriteMax time.Duration // slowest write; default 3ms, like an SSD's sync
}

func (o Options) withDefaults() Options {
	for _, d := range []struct {
		field *time.Duration
		value time.Duration
	}{
		{&o.ReadMin, 10 * time.Microsecond},
		{&o.ReadMax, 200 * time.Microsecond},
		{&o.WriteMin, 50 * time.Microsecond},
		{&o.WriteMax, 3 * time.Millisecond},
	} {
		if *d.field == 0 {
			*d.field = d.value
		}
	}
	return o
}

// A Disk outlives the processes that use it. It is safe for concurrent use.
type Disk struct {
	opts Options

	mu          sync.Mutex // never held while waiting
	fs          *vfs.MemFS
	mount       *Mount // that of the current process
	fault       harness.DiskFault
	affectedOps uint64 // number of operations that the fault has affected
	corruption  *fileCorruption
	harm        Condition // the worst permanent harm so far
	corrupted   bool      // see Corrupted

	copied          *vfs.MemFS // see Replace
	writesSinceCopy int

	crashes int
}

// New makes an empty disk.
func New(o Options) *Disk { return &Disk{opts: o.withDefaults(), fs: vfs.NewCrashableMem()} }

// InjectDiskFault activates a fault; the zero fault heals the disk. Half of the writes that fail
// still take effect, except on a full or read-only disk. A fault that corrupts a file does so
// immediately, and InjectDiskFault returns the file's name. The next call restores that file,
// unless it has changed.
func (d *Disk) InjectDiskFault(f harness.DiskFault) (damaged string, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()

	if err := d.corruption.undo(d.fs); err != nil {
		return "", err
	}

	d.fault, d.affectedOps, d.corruption = f, 0, nil
	d.recordHarm(harmCausedBy(f))
	d.corrupted = d.corrupted || f.Damages()
	if !f.HarmsFile() {
		return "", nil
	}
	if d.corruption, err = corruptFile(d.fs, f); err != nil {
		d.fault = harness.DiskFault{}
		return "", err
	}

	d.affectedOps = 1
	return d.corruption.file, nil
}

// Damaged reports whether a file is damaged.
func (d *Disk) Damaged() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.corruption != nil
}

// DiskFaultHits counts the operations that the current fault has slowed down, failed or corrupted.
func (d *Disk) DiskFaultHits() uint64 {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.affectedOps
}

// countAffectedOp counts an operation if the fault affects it. It is called when the operation
// begins, since the fault may change before it ends. Operations of a killed process are not
// counted, because their number is not deterministic.
func (m *Mount) countAffectedOp(affected bool) {
	if !affected {
		return
	}
	m.disk.mu.Lock()
	defer m.disk.mu.Unlock()
	if m.disk.mount == m {
		m.disk.affectedOps++
	}
}

func (m *Mount) countWrite() {
	m.disk.mu.Lock()
	defer m.disk.mu.Unlock()
	m.disk.writesSinceCopy++
}

// Mount attaches the disk to a new process. The previous process must have ended, by Crash or by
// closing its engine.
func (d *Disk) Mount() *Mount {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.mount = &Mount{disk: d, fs: d.fs, dead: make(chan struct{}), harm: harmCausedBy(d.fault)}
	return d.mount
}

// Crash simulates a power loss. All calls of the current process fail, including those in progress.
// The first one loses all unsynced data, which best shows a missing sync. Three of four later ones
// keep a part of the engine's log that was not synced, unless a fault has damaged the disk.
func (d *Disk) Crash() {
	d.mu.Lock()
	d.fs = d.fs.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: 0})
	m, after := d.mount, d.fs
	if m == nil {
		d.mu.Unlock()
		return
	}
	d.mount, m.harm = nil, PoweredOff // the monitor must not take the torn write for a sync
	d.crashes++
	engine, tears := m.engine, d.crashes > 1 && d.harm == Healthy
	d.mu.Unlock() // the engine's monitor asks for the mount's harm

	name := fate.Hash(d.opts.Seed, fate.String(d.opts.Name), uint64(time.Now().UnixNano()))
	if tears && engine != nil && fate.Chance(0.75, fate.Hash(name, 't')) {
		// An engine that has failed writes nothing, and the disk then has only the synced data.
		_ = tearWAL(engine, m.fs, after, name)
	}
	close(m.dead)
}

// Image returns a snapshot of the data that would survive a power loss now.
func (d *Disk) Image() *vfs.MemFS {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.fs.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: 0})
}

// Rewind replaces the disk's contents with a snapshot. No process may be using the disk.
func (d *Disk) Rewind(image *vfs.MemFS) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.recordHarm(RolledBack)
	d.fs = image.CrashClone(vfs.CrashCloneCfg{UnsyncedDataPercent: 0}) // the image may be reused
}

// A Mount is one process's handle on a disk.
type Mount struct {
	disk *Disk
	fs   *vfs.MemFS
	dead chan struct{} // closed when the disk crashes

	awaitResume *func() // see PauseWith; a pointer keeps the type comparable

	// Guarded by the disk's mutex.
	harm   Condition
	engine storage.KV // while it is open
}

// PauseWith makes every operation call awaitResume after each of its delays, so that it does not
// proceed while the process is paused. Call it before Wrap.
func (m *Mount) PauseWith(awaitResume func()) { m.awaitResume = &awaitResume }

// FS returns the file system for the engine.
func (m *Mount) FS() vfs.FS { return durableDeleteFS{m.fs} }

// durableDeleteFS is a file system whose deletions are durable immediately. The engine deletes old
// files in the background, and syncs the directory at unrelated times. Without this wrapper,
// scheduling would decide which deleted files reappear after a power loss.
type durableDeleteFS struct{ *vfs.MemFS }

// Remove deletes a file and syncs its directory.
func (f durableDeleteFS) Remove(name string) error {
	if err := f.MemFS.Remove(name); err != nil {
		return err
	}
	return syncDir(f, f.PathDir(name))
}

// Wrap adds the disk's latency and faults to an engine.
func (m *Mount) Wrap(kv storage.KV) storage.KV {
	m.disk.mu.Lock()
	defer m.disk.mu.Unlock()
	m.engine = kv
	return &faultyKV{kv: kv, mount: m}
}

// Kinds of operation, as inputs to an operation's hash.
const (
	opGet uint64 = iota + 1
	opScan
	opApply
)

// A faultyKV is a KV with latency and faults. Close always reaches the engine, because its
// goroutines must end even after a crash.
type faultyKV struct {
	kv    storage.KV
	mount *Mount
}

func (v *faultyKV) Get(key []byte) ([]byte, bool, error) {
	name, err := v.mount.simulateRead(fate.Hash(opGet, fate.Bytes(key)))
	if err != nil {
		return nil, false, err
	}
	value, found, err := v.kv.Get(key)
	return v.mount.maybeFlipBit(name, value), found, err
}

func (v *faultyKV) Scan(lo, hi []byte, fn func(key, value []byte) bool) error {
	name, err := v.mount.simulateRead(fate.Hash(opScan, fate.Bytes(lo), fate.Bytes(hi)))
	if err != nil {
		return err
	}
	return v.kv.Scan(lo, hi, func(key, value []byte) bool {
		return fn(key, v.mount.maybeFlipBit(fate.Hash(name, fate.Bytes(key)), value))
	})
}

// earlyWriteDelayMax is the longest delay before an early write reaches the engine. The rest of its
// latency follows afterwards.
const earlyWriteDelayMax = 20 * time.Microsecond

// Apply waits either before or after the engine's write, at random. So a write that is in progress
// during a crash may or may not be on disk.
func (v *faultyKV) Apply(b *storage.Batch, sync bool) error {
	what := fate.Hash(opApply)
	b.Changes(func(key, value []byte, deleted bool) {
		what = fate.Hash(what, fate.Bytes(key), fate.Bytes(value))
	})
	d, fault, name := v.mount.planOperation(what, v.mount.disk.opts.WriteMin, v.mount.disk.opts.WriteMax)
	fails := fate.Chance(fault.WriteErrors, fate.Hash(name, 'f'))
	refusalErr := writeRefusalError(fault)
	early := fate.Chance(0.5, fate.Hash(name, 'e')) && refusalErr == nil
	b, spoilt := corruptBatch(b, fault, name)
	v.mount.countAffectedOp(fails || refusalErr != nil || fault.Slow > 0 || spoilt)

	before := d
	if early { // still wait a little: simultaneous writes would reach the files in random order
		before = min(d, fate.Between(1, earlyWriteDelayMax, fate.Hash(name, 'b')))
	}
	if err := v.mount.sleep(before); err != nil {
		return err
	}
	if refusalErr != nil {
		return refusalErr
	}
	if fails && !early {
		return ErrIO
	}

	if err := v.kv.Apply(b, sync); err != nil {
		return err
	}
	v.mount.countWrite()
	if early {
		if err := v.mount.sleep(d - before); err != nil {
			return err
		}
	}
	if fails {
		return ErrIO
	}
	return nil
}

// corruptBatch returns a copy of the batch in which some hints or records have a flipped bit. The
// write's hash decides which.
func corruptBatch(b *storage.Batch, f harness.DiskFault, name uint64) (out *storage.Batch, spoilt bool) {
	if f.BadHints == 0 && f.BadRecords == 0 {
		return b, false
	}

	chance := func(key []byte) float64 {
		switch {
		case storage.IsHint(key):
			return f.BadHints
		case storage.IsRecord(key):
			return f.BadRecords
		}
		return 0
	}

	out = new(storage.Batch)
	b.Changes(func(key, value []byte, deleted bool) {
		keyHash := fate.Hash(name, fate.Bytes(key))
		switch {
		case deleted:
			out.Delete(key)
		case len(value) > 0 && fate.Chance(chance(key), fate.Hash(keyHash, 'b')):
			spoilt = true
			out.Set(key, withFlippedBit(value, keyHash))
		default:
			out.Set(key, value)
		}
	})
	return out, spoilt
}

// withFlippedBit returns a copy of the value with one bit flipped, chosen by the hash name.
func withFlippedBit(value []byte, name uint64) []byte {
	flipped := bytes.Clone(value)
	at := fate.Hash(name, 'p') % uint64(8*len(flipped))
	flipped[at/8] ^= 1 << (at % 8)
	return flipped
}

// writeRefusalError returns the error of every write to a full or read-only disk, or nil.
func writeRefusalError(f harness.DiskFault) error {
	switch {
	case f.ReadOnly:
		return ErrRO
	case f.Full:
		return ErrFull
	}
	return nil
}

func (v *faultyKV) Close() error {
	v.mount.disk.mu.Lock()
	v.mount.engine = nil
	v.mount.disk.mu.Unlock()
	return v.kv.Close()
}

// maybeFlipBit returns the value that a read yields. Under a bit-flip fault, the read's hash
// decides whether one bit is flipped. The data on disk does not change.
func (m *Mount) maybeFlipBit(name uint64, value []byte) []byte {
	m.disk.mu.Lock()
	chance := m.disk.fault.BitFlips
	m.disk.mu.Unlock()
	if len(value) == 0 || !fate.Chance(chance, fate.Hash(name, 'b')) {
		return value
	}
	m.countAffectedOp(true)
	return withFlippedBit(value, name)
}

// simulateRead simulates a read's latency and errors, and returns the read's hash.
func (m *Mount) simulateRead(what uint64) (uint64, error) {
	d, fault, name := m.planOperation(what, m.disk.opts.ReadMin, m.disk.opts.ReadMax)
	fails := fate.Chance(fault.ReadErrors, fate.Hash(name, 'f'))
	m.countAffectedOp(fails || fault.Slow > 0)
	if err := m.sleep(d); err != nil {
		return 0, err
	}
	if fails {
		return 0, ErrIO
	}
	return name, nil
}

// planOperation returns the latency, the active fault and the hash of an operation that begins now.
func (m *Mount) planOperation(what uint64, lo, hi time.Duration) (time.Duration, harness.DiskFault, uint64) {
	d := m.disk
	d.mu.Lock()
	fault := d.fault
	d.mu.Unlock()
	name := fate.Hash(d.opts.Seed, fate.String(d.opts.Name), what, uint64(time.Now().UnixNano()))
	return fate.Between(lo, hi, name) + fault.Slow, fault, name
}

// sleep sleeps for d, and then for as long as the process is paused. It returns ErrDead as soon as
// the disk crashes.
func (m *Mount) sleep(d time.Duration) error {
	if err := m.checkPower(); err != nil {
		return err
	}
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-m.dead:
		return ErrDead
	case <-timer.C:
	}

	if m.awaitResume != nil {
		(*m.awaitResume)()
	}
	return m.checkPower()
}

// checkPower returns ErrDead if the disk has crashed.
func (m *Mount) checkPower() error {
	select {
	case <-m.dead:
		return ErrDead
	default:
		return nil
	}
}
