package storage

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2"

	"cartwheel/store"
	"cartwheel/store/internal/trust"
	"cartwheel/store/ring"
	"cartwheel/store/version"
)

// ErrStopped is the error of every write after a write error.
var ErrStopped = fmt.Errorf("storage takes no more writes until the node is restarted: %w", store.ErrReadOnly)

// A WriteError means that the engine failed during a write, so the change may or may not be on
// disk. After any other error of Put or Merge nothing was written.
type WriteError struct{ Err error }

// Error returns the engine's message.
func (e *WriteError) Error() string { return "write, outcome unknown: " + e.Err.Error() }

// Unwrap returns the engine's error.
func (e *WriteError) Unwrap() error { return e.Err }

// A Replica stores the data of one node.
type Replica struct {
	opts        Options
	log         *slog.Logger
	data, hints KV
	engines     map[string]*pebbleKV // the databases, by directory name; the map does not change
	writeCache  *writeCacheKV        // the cache of recent writes between data and its engine
	ids         *counterIssuer
	// by partition and key; a lock covers the record and all hints of the key
	locks      lockTable
	gate       shutdownGate
	ledger     hintLedger     // number and size of the hints, by target
	forest     partitionTrees // hash trees of the node's own records
	flusher    flusher
	quarantine quarantine
	damage     *damageNotes
	disks      knownDisks
	open       atomic.Bool // Open has succeeded
	pageKeys   int         // page size when all keys are read

	writeErr       atomic.Pointer[error] // the first write error
	fenceErr       atomic.Pointer[error] // the cause of the fence
	openedWithData bool
	origins        writeOrigins
	// the savedCopy of each partitionKey whose write has failed
	beforeFailedWrite sync.Map
	// result of the first Close; later calls read it after shutdownGate.closeAndWait
	closeErr error
	closed   chan struct{}

	amnesia, damaged, drift, refused, restored, tables atomic.Uint64
}

// Open opens or creates the databases in o.Dir. When it returns, the node's identity for this run
// is on disk.
func Open(o Options) (*Replica, error) {
	o = o.withDefaults()
	if err := o.validate(); err != nil {
		return nil, err
	}

	r := &Replica{
		opts: o, pageKeys: o.PageKeys, log: o.Logger.With("component", "storage"),
		closed: make(chan struct{}), origins: writeOrigins{isNew: map[uint64]bool{}},
	}
	fence, err := r.openAndRepair()
	if err == nil && r.damage.hasFencedDirs.Load() {
		fence, err = r.migrateFencedDirs(context.Background())
	}
	if err != nil {
		return nil, fmt.Errorf("open storage in %s: %w", o.Dir, errors.Join(err, r.closeEngines()))
	}
	if fence != nil {
		r.setFence(fence)
	}

	r.openedWithData = r.HasData()
	r.open.Store(true)
	r.startFlusher()
	id := r.ids.identity()
	r.log.Info("opened storage",
		"node_number", fmt.Sprintf("%016x", id.Node), "incarnation", id.Incarnation, "hints", r.ledger.totalHints())
	if dirs := r.DamagedDirs(); len(dirs) > 0 {
		r.log.Warn("found damaged directories that may have the only copy of some writes", "dirs", dirs)
	}
	return r, nil
}

// HasData reports whether the replica holds any record or hint.
func (r *Replica) HasData() bool {
	return r.HintsHeld() > 0 || len(r.Trees(func(ring.Partition) bool { return true })) > 0
}

// Identity returns the node's identity in version vectors.
func (r *Replica) Identity() Identity { return r.ids.identity() }

// Stats are counts since Open, and the current number of hints.
type Stats struct {
	ForgottenEvents uint64 // times that the node received events of its own that it had forgotten
	Damaged         uint64 // reads of damaged records
	SetAside        uint64 // damaged records in quarantine now
	Restored        uint64 // damaged records that were restored
	Tables          uint64 // tables on disk that turned out to be damaged
	Drift           uint64 // wrong leaves and sums of hash trees, all corrected
	Hints           uint64 // hints held
	HintBytes       uint64 // size of these hints on disk
	Refused         uint64 // hints refused because a size limit was reached
}

// Engines returns the metrics of the two databases, "data" and "hints".
func (r *Replica) Engines() map[string]*pebble.Metrics {
	out := make(map[string]*pebble.Metrics, len(r.engines))
	for name, kv := range r.engines {
		out[name] = kv.db.Metrics()
	}
	return out
}

// Stats returns the counts.
func (r *Replica) Stats() Stats {
	s := Stats{
		ForgottenEvents: r.amnesia.Load(),
		Damaged:         r.damaged.Load(),
		Drift:           r.drift.Load(),
		Refused:         r.refused.Load(),
		SetAside:        uint64(r.quarantine.size()),
		Restored:        r.restored.Load(),
		Tables:          r.tables.Load(),
	}

	for _, t := range r.ledger.statsByTarget() {
		s.Hints += t.Hints
		s.HintBytes += t.Bytes
	}
	return s
}

// Close waits for running operations, marks the shutdown as clean and closes the databases. Later
// operations fail with store.ErrClosed.
func (r *Replica) Close() error {
	if !r.gate.closeAndWait() {
		<-r.closed
		return r.closeErr
	}

	// The mark is the last write, after the hints are closed. If anything fails before it, the
	// next start finds no mark and rebuilds the hash trees, which does no harm.
	r.stopFlusher()
	err := r.flush(r.hints) // writing the mark flushes the data
	if len(r.damage.damagedTables("")) > 0 {
		err = errors.Join(err, r.damage.save(context.Background()))
	}

	err = errors.Join(err, r.hints.Close())
	if err == nil && r.Healthy() == nil {
		var b Batch
		b.Set(cleanShutdownKey, nil)
		r.addTreesToBatch(&b)
		err = r.write(r.data, &b)
	}

	if err = errors.Join(err, r.data.Close()); err != nil {
		r.closeErr = fmt.Errorf("close storage in %s: %w", r.opts.Dir, err)
	}
	close(r.closed)
	return r.closeErr
}

// write writes a change to disk, or buffers it if the batch allows that. The first error is final,
// because the engine's memory and the disk may differ afterwards. Only a restart solves this: it
// reads the disk and raises the incarnation.
func (r *Replica) write(kv KV, b *Batch) error {
	if err := r.Healthy(); err != nil {
		return err
	}
	return r.writeIgnoringFence(kv, b)
}

func (r *Replica) writeIgnoringFence(kv KV, b *Batch) error {
	if r.writeErr.Load() != nil {
		return r.stoppedError()
	}
	if b.committing != nil {
		b.committing()
	}
	if b.buffered {
		return r.applyBuffered(kv, b)
	}

	p := r.flushProgressFor(kv)
	before := p.written.Load()
	if err := kv.Apply(b, true); err != nil {
		return r.recordWriteError(err)
	}
	p.markFlushed(before)
	return nil
}

// recordWriteError records the first write error.
func (r *Replica) recordWriteError(err error) error {
	if r.writeErr.CompareAndSwap(nil, &err) {
		r.log.Error("storage stopped taking writes", "err", err)
	}
	return &WriteError{Err: err}
}

// wrapError adds to an error what was being done. Defer it, but not on the path of requests: its
// arguments are allocated even without an error.
func wrapError(err *error, format string, args ...any) {
	if *err != nil {
		*err = fmt.Errorf("%s: %w", fmt.Sprintf(format, args...), *err)
	}
}

// lockKey starts an operation on a key and waits until no other one uses the key.
//
// Reads take the lock, too. The engine shows a write before it is on disk, and a power failure
// could undo what a reader has seen. Only buffered writes are visible before they are on disk.
func (r *Replica) lockKey(
	ctx context.Context, p ring.Partition, key store.Key, hintFor store.NodeID,
) (unlock func(), err error) {
	if err := checkNameLengths(p, key, hintFor); err != nil {
		return nil, err
	}
	if err := r.gate.enter(ctx); err != nil {
		return nil, err
	}
	if err := r.CheckNotFenced(); err != nil {
		r.gate.leave()
		return nil, fmt.Errorf("storage: %w", err)
	}

	unlockKey, err := r.locks.lock(ctx, partitionKey{p, key})
	if err != nil {
		r.gate.leave()
		return nil, fmt.Errorf("wait for key %q: %w", key, err)
	}

	return func() {
		unlockKey()
		r.gate.leave()
	}, nil
}

// keyCopies are the record and all hints that this node has for one key.
type keyCopies struct {
	own      record
	ownBytes int  // stored size; 0 if there is no record
	damaged  bool // the record is in quarantine; own has the writes since then
	hints    []storedHint
}

// A storedHint is a stored hint and the owner that it is for.
type storedHint struct {
	target store.NodeID
	record
	sizeBytes int
}

// Get returns what this node knows about a key: its own record merged with all hints for the key.
// So a fallback node also returns the writes that it holds for owners. Until the partition is
// refilled, the error is a *RefillError.
func (r *Replica) Get(ctx context.Context, p ring.Partition, key store.Key) (version.Set, error) {
	return r.get(ctx, p, key, false)
}

// Recall is Get for sessions whose floor may contain pruned actors: it returns the set with the
// pruned entries in its vector.
func (r *Replica) Recall(ctx context.Context, p ring.Partition, key store.Key) (version.Set, error) {
	return r.get(ctx, p, key, true)
}

func (r *Replica) get(ctx context.Context, p ring.Partition, key store.Key, withPruned bool) (version.Set, error) {
	reads := r.rights(r.damage.isLost(p)).Reads // first, because the refill may end during the read
	c, err := r.lockAndLoad(ctx, "get", p, key, r.loadRecordAndHints)
	if err != nil {
		return version.Set{}, err
	}

	if withPruned {
		c.own.set = c.own.setWithPruned()
	}
	if reads != trust.AllReads {
		refill := &RefillError{Partition: p, Set: c.merged()}
		return version.Set{}, fmt.Errorf("get %q: %w", key, refill)
	}
	return c.merged(), nil
}

// lockAndLoad locks and loads a key. It fails if the record is damaged.
func (r *Replica) lockAndLoad(
	ctx context.Context,
	what string,
	p ring.Partition,
	key store.Key,
	load func(ring.Partition, store.Key) (keyCopies, error),
) (keyCopies, error) {
	unlock, err := r.lockKey(ctx, p, key, "")
	if err != nil {
		return keyCopies{}, fmt.Errorf("%s %q: %w", what, key, err)
	}
	defer unlock()
	c, err := load(p, key)
	if err == nil && c.damaged {
		err = quarantinedError()
	}
	if err != nil {
		return keyCopies{}, fmt.Errorf("%s %q: %w", what, key, err)
	}
	return r.withoutFailedWrite(p, key, c), nil
}

// Record returns the node's own record of a key, without hints.
func (r *Replica) Record(ctx context.Context, p ring.Partition, key store.Key) (version.Set, error) {
	s, err := r.State(ctx, p, key)
	return s.Set, err
}

// Hints returns the hints for a key, sorted by target.
func (r *Replica) Hints(ctx context.Context, p ring.Partition, key store.Key) ([]Hint, error) {
	unlock, err := r.lockKey(ctx, p, key, "")
	if err != nil {
		return nil, fmt.Errorf("read hints of %q: %w", key, err)
	}
	defer unlock()

	held, err := r.loadHints(p, key)
	if err != nil {
		return nil, fmt.Errorf("read hints of %q: %w", key, err)
	}

	var out []Hint
	for _, h := range held {
		out = append(out, Hint{Partition: p, Key: key, Target: h.target, Set: h.set})
	}
	return out, nil
}

// loadRecordAndHints reads the record and the hints of a key. It sets a damaged record aside. The
// caller must have locked the key.
func (r *Replica) loadRecordAndHints(p ring.Partition, key store.Key) (keyCopies, error) {
	c, err := r.loadOwnRecord(p, key)
	if err != nil {
		return keyCopies{}, err
	}
	c.hints, err = r.loadHints(p, key)
	return c, err
}

func (r *Replica) loadOwnRecord(p ring.Partition, key store.Key) (c keyCopies, err error) {
	c, err = r.readOwnRecord(p, key)
	switch {
	case errors.Is(err, store.ErrCorrupt):
		err = r.quarantineRecord(p, key, err)
	case err == nil && c.ownBytes > 0 && r.quarantine.hasUnmodified(p, key):
		err = r.endQuarantine(p, key, c.own)
	}
	if err == nil {
		err = r.opts.CheckMemory(c.ownBytes)
	}
	c.damaged = r.quarantine.has(p, key)
	return c, err
}

// recordReadAttempts is how often a record or hint is read before it counts as damaged. The error
// may have happened during the read, so another read can succeed.
const recordReadAttempts = 3

func (r *Replica) readOwnRecord(p ring.Partition, key store.Key) (c keyCopies, err error) {
	for range recordReadAttempts {
		if c, err = r.readOwnRecordOnce(p, key); !errors.Is(err, store.ErrCorrupt) {
			break
		}
	}
	return c, err
}

func (r *Replica) readOwnRecordOnce(p ring.Partition, key store.Key) (c keyCopies, err error) {
	at := dataKey(p, key)
	b, ok, err := r.data.Get(at)
	if err != nil || !ok {
		return keyCopies{}, err
	}
	if c.own, err = r.decodeOrReport(at, b); err != nil {
		return keyCopies{}, err
	}
	c.ownBytes = len(b)
	return c, nil
}

func (r *Replica) loadHints(p ring.Partition, key store.Key) (held []storedHint, err error) {
	if r.ledger.totalHints() == 0 {
		return nil, nil // the usual case; the key's lock prevents new hints for it
	}

	prefix := hintKeyPrefix(p, key)
	if err := scanPrefix(r.hints, prefix, func(at, b []byte) error {
		if err := r.opts.CheckMemory(len(b)); err != nil {
			return err
		}
		rec, err := r.decodeOrReport(at, b)
		held = append(held, storedHint{store.NodeID(at[len(prefix):]), rec, len(at) + len(b)})
		return err
	}); err != nil {
		return nil, err
	}
	return held, nil // their keys end with the target, so they are sorted by it
}

// decodeOrReport parses a record, and counts and logs damage.
func (r *Replica) decodeOrReport(at, b []byte) (record, error) {
	rec, err := decodeRecord(at, b)
	if err != nil {
		r.damaged.Add(1)
		r.log.Error("read a damaged record", "at", fmt.Sprintf("%q", at), "err", err)
	}
	return rec, err
}

// merged returns the record merged with all hints.
func (c keyCopies) merged() version.Set {
	s := c.own.set
	for _, h := range c.hints {
		s = version.Merge(s, h.set)
	}
	return s
}

// recordFor returns the record that a write with hintFor changes. It may not exist yet.
func (c keyCopies) recordFor(hintFor store.NodeID) (rec record, sizeBytes int) {
	if hintFor == "" {
		return c.own, c.ownBytes
	}
	for _, h := range c.hints {
		if h.target == hintFor {
			return h.record, h.sizeBytes
		}
	}
	return record{}, 0
}
