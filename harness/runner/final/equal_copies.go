package final

import (
	"context"
	"hash/crc32"
	"maps"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/checker/property"
	"cartwheel/harness/history/batch"
	"cartwheel/internal/parallel"
)

// fullyReadKeys is how many keys with equal copies are still read like any other. They show whether
// some node answers with something else than the copies, as from a stale cache.
const fullyReadKeys = 24

// equalCopies has the keys whose local copies were equal before the final reads. Any replica gives
// the same answer for such a key, so it is read only through one node, and through those that may
// have cached another answer. That is enough if these reads show the copies.
type equalCopies struct {
	byKey     map[string]property.EqualCopies
	fullyRead map[string]bool
	mayCache  map[keyOnNode]bool
}

// trustEqualCopies lets the final reads rely on the copies of some keys.
func (f *keyReader) trustEqualCopies(byKey map[string]property.EqualCopies) error {
	// The workload's own checks may need an answer from every node.
	w := f.opts.Workload
	hasOwnChecks := w.FinalRead != nil || w.UnconvergedKeys != nil && !w.UnconvergedPerKey
	if len(byKey) <= fullyReadKeys || !f.opts.Observed || hasOwnChecks {
		return nil
	}

	h, err := f.History()
	if err != nil {
		return err
	}

	f.equal = equalCopies{byKey: byKey, fullyRead: map[string]bool{}, mayCache: nodesWithEarlierValues(h)}
	maps.Copy(f.equal.mayCache, nodesWithOtherAnswers(h, byKey))
	for _, key := range sampleKeys(f.opts.Stream("equal copies"), slices.Sorted(maps.Keys(byKey)), fullyReadKeys) {
		f.equal.fullyRead[key] = true
	}
	return h.Err()
}

// nodesWithEarlierValues returns the nodes that have had a request for a key before its last write
// had ended, apart from that write.
func nodesWithEarlierValues(h *batch.History) map[keyOnNode]bool {
	lastWrites := map[string]batch.Request{}
	for r := range h.Requests().Where(func(r batch.Request) bool { return r.Inv.Changes }).All() {
		lastWrites[r.Inv.Key] = r
	}

	nodes := map[keyOnNode]bool{}
	for r := range h.Requests().All() {
		last, isWritten := lastWrites[r.Inv.Key]
		if isWritten && r.Inv.Index != last.Inv.Index && r.Inv.Time <= last.Done.Time {
			nodes[keyOnNode{r.Inv.Key, r.Inv.Node}] = true
		}
	}
	return nodes
}

// nodesWithOtherAnswers returns the nodes that have shown a client anything else than a key's copies.
func nodesWithOtherAnswers(h *batch.History, byKey map[string]property.EqualCopies) map[keyOnNode]bool {
	nodes := map[keyOnNode]bool{}
	for op := range h.Lines() {
		copies, isEqual := byKey[op.Key]
		if isEqual && op.F == harness.Get && op.Kind == harness.OK && !copies.AreShownBy(*op) {
			nodes[keyOnNode{strings.Clone(op.Key), harness.NodeID(strings.Clone(string(op.Node)))}] = true
		}
	}
	return nodes
}

// skips reports whether a round need not read a key through its i-th node.
func (e equalCopies) skips(key string, i int, n harness.NodeID) bool {
	return i > 0 && e.needsFewReads(key) && !e.mayCache[keyOnNode{key, n}]
}

func (e equalCopies) needsFewReads(key string) bool {
	_, isEqual := e.byKey[key]
	return isEqual && !e.fullyRead[key]
}

// coverAll reports whether the copies of all keys are equal.
func (e equalCopies) coverAll(keys []string) bool { return len(keys) > 0 && len(e.byKey) == len(keys) }

// compare takes a final read. Once a read differs from equal copies, no copies are trusted any
// more.
func (e equalCopies) compare(read harness.Op) {
	copies, isEqual := e.byKey[read.Key]
	if read.Kind != harness.OK {
		delete(e.byKey, read.Key)
	} else if isEqual && !copies.AreShownBy(read) {
		clear(e.byKey)
	}
}

// forget makes the final reads treat some keys like any other.
func (e equalCopies) forget(keys []string) {
	for _, key := range keys {
		delete(e.byKey, key)
	}
}

// inOrderOfReads spreads the first reads over the nodes. All rounds of a key begin with the same
// node, because checkers detect a new round when a node is read again.
func (e equalCopies) inOrderOfReads(key string, nodes []harness.NodeID) []harness.NodeID {
	if e.byKey == nil || len(nodes) == 0 {
		return nodes
	}
	first := crc32.ChecksumIEEE([]byte(key)) % uint32(len(nodes))
	return slices.Concat(nodes[first:], nodes[:first])
}

// repeatReadsInDoubt is [keyReader.repeatAndCheckReads] for the keys whose copies are not trusted.
func (f *keyReader) repeatReadsInDoubt(ctx context.Context, keys []string) (wrong []string, err error) {
	trusted := selectKeys(keys, f.equal.needsFewReads)
	wrong, err = f.repeatAndCheckReads(ctx, withoutKeys(keys, trusted))
	if err == nil && len(trusted) > 0 && len(f.equal.byKey) == 0 { // those reads have just ended the trust
		var more []string
		more, err = f.repeatAndCheckReads(ctx, trusted)
		wrong = append(wrong, more...)
	}

	f.equal.forget(wrong)
	return wrong, err
}

// forgetChangedCopies reads the equal copies again, because a late write may have reached one.
func (f *keyReader) forgetChangedCopies(ctx context.Context) {
	keys := selectKeys(f.load.Keys, f.equal.needsFewReads)
	changed := parallel.Map(f.Members(), func(n harness.NodeID) []string {
		held := selectKeys(keys, func(key string) bool { return slices.Contains(f.equal.byKey[key].Nodes, n) })
		return f.changedCopiesOf(ctx, n, held)
	})
	f.equal.forget(slices.Concat(changed...))
}

// changedCopiesOf counts all further keys as changed after a read has failed.
func (f *keyReader) changedCopiesOf(ctx context.Context, n harness.NodeID, keys []string) (changed []string) {
	readCopy, done := f.OpenCopyReader(ctx, n)
	defer done()

	for i, key := range keys {
		read := readCopy(harness.Op{F: harness.GetLocal, Key: key, Phase: harness.Final}, false)
		if read.Kind != harness.OK {
			return append(changed, keys[i:]...)
		}
		if !f.equal.byKey[key].AreShownBy(read) {
			changed = append(changed, key)
		}
	}
	return changed
}
