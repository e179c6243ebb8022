package storage

// A KV is an ordered key-value store on disk. It is safe for concurrent use. Calls may take long,
// so do not hold a mutex during one.
type KV interface {
	// Get returns a value. The caller may keep it but must not change it. ok is false if the key
	// does not exist.
	Get(key []byte) (value []byte, ok bool, err error)
	// Apply makes all changes of b in order, atomically. With sync they are on disk when it
	// returns. After an error they may or may not have been made.
	Apply(b *Batch, sync bool) error
	// Scan calls fn for the keys in [lo, hi) in ascending order until fn returns false. It shows
	// one moment. The slices are valid only during the call of fn. fn must not call the KV.
	Scan(lo, hi []byte, fn func(key, value []byte) bool) error
	// Close releases the files. No other call may run at the same time or later.
	Close() error
}

// A Flusher is a KV that keeps its latest writes in a memtable. Those that [Options].Wrap gets are.
type Flusher interface {
	KV
	// Flush begins to write the memtable to a table, as if it were full.
	Flush() error
}

// A Batch is a list of changes that are applied together. The zero Batch is empty. The batch and
// the KV keep the slices, so do not change them afterwards.
type Batch struct {
	ops       []batchOp
	sizeBytes int
	// Only the Replica uses these:
	buffered   bool   // may be acknowledged before it is synced
	committing func() // called just before the batch goes to the KV; may be nil
}

type batchOp struct {
	key, value []byte
	deleted    bool
}

// Set gives the key a value.
func (b *Batch) Set(key, value []byte) {
	b.ops = append(b.ops, batchOp{key: key, value: value})
	b.sizeBytes += len(key) + len(value)
}

// Delete removes the key; it need not exist.
func (b *Batch) Delete(key []byte) {
	b.ops = append(b.ops, batchOp{key: key, deleted: true})
	b.sizeBytes += len(key)
}

// Len returns the number of changes.
func (b *Batch) Len() int { return len(b.ops) }

// Changes calls fn for each change in order. fn must not change the slices.
func (b *Batch) Changes(fn func(key, value []byte, deleted bool)) {
	for _, o := range b.ops {
		fn(o.key, o.value, o.deleted)
	}
}

// prefixEnd returns the first key after all keys with the prefix. The prefix must contain a byte
// other than 0xff.
func prefixEnd(prefix []byte) []byte {
	end := append([]byte(nil), prefix...)
	for i := len(end) - 1; i >= 0; i-- {
		if end[i]++; end[i] != 0 {
			return end[:i+1]
		}
	}
	return nil
}
