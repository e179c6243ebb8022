package storage

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"

	"cartwheel/store"
	"cartwheel/store/ring"
)

// Keys in the two databases. Partitions and lengths are big endian. Each part except the last has
// its length before it, or is escaped, so keys and names may contain any bytes.
//
//	data   m/identity                               node number, incarnation, lease
//	       m/clean                                  the last shutdown was clean
//	       m/flushed                                nothing; written to sync what was before it
//	       m/history                                what the node knows of the cluster's layouts
//	       m/restored                               the data come from a backup and were not opened since
//	       m/cluster                                name of the new cluster that the data were restored into
//	       m/owner                                  name of the node that has used this directory
//	       m/fenced                                 why the node serves nothing; empty if it is unconfirmed
//	       m/leaves                                 format of the leaves and the list index
//	       m/tree/<part:2>                          hash tree, kept by a clean shutdown
//	       d/<part:2><key>                          record
//	       k/<key>00<part:2>                        entry of the record in the list index
//	       q/<part:2><key>                          note of a damaged record that is not restored yet
//	       x/<part:2><key>                          bytes of a damaged record whose quarantine has ended
//	       t/<part:2><segment:2><key>               leaf of the record in the hash tree
//	hints  m/flushed                                the same
//	       h/<part:2><len:2><key><target>           hint record
//	       i/<len:2><target><part:2><key>           the same hint by target, no value
//	       x/<part:2><len:2><key><target>           bytes of a damaged hint
var (
	identityKey           = []byte("m/identity")
	cleanShutdownKey      = []byte("m/clean")
	historyKey            = []byte("m/history")
	restoredFromBackupKey = []byte("m/restored")
	clusterNameKey        = []byte("m/cluster")
	dirOwnerKey           = []byte("m/owner")
	fenceKey              = []byte("m/fenced")
	leafFormatKey         = []byte("m/leaves")
	syncBarrierKey        = []byte("m/flushed")
	treePrefix            = []byte("m/tree/")
	dataPrefix            = []byte("d/")
	leafPrefix            = []byte("t/")
	listIndexPrefix       = []byte("k/")
	hintPrefix            = []byte("h/")

	quarantinePrefix = []byte("q/")
	hintIndexPrefix  = []byte("i/")
)

const partSizeBytes = 2

// checkNameLengths refuses names that are too long to encode. The limits for clients are much lower
// and are checked elsewhere.
func checkNameLengths(p ring.Partition, key store.Key, target store.NodeID) error {
	const sizeMax = 1<<16 - 1
	if p >= ring.PartitionsMax || len(key) == 0 || len(key) > sizeMax || len(target) > sizeMax {
		return fmt.Errorf("partition %d, key of %d bytes, hint for %q: %w", p, len(key), target, store.ErrInvalid)
	}
	return nil
}

// encodeCursor returns the part of a database key by which records are ordered: partition, then
// key.
func encodeCursor(p ring.Partition, key store.Key) []byte { return prefixedKey(nil, p, key) }

// prefixedKey returns the database key of p and key under a prefix.
func prefixedKey(prefix []byte, p ring.Partition, key store.Key) []byte {
	b := append(make([]byte, 0, len(prefix)+partSizeBytes+len(key)), prefix...)
	return append(binary.BigEndian.AppendUint16(b, uint16(p)), key...)
}

func parseCursor(b []byte) (ring.Partition, store.Key, error) {
	if len(b) <= partSizeBytes {
		return 0, "", fmt.Errorf("cursor %x: %w", b, store.ErrInvalid)
	}
	return ring.Partition(binary.BigEndian.Uint16(b)), store.Key(b[partSizeBytes:]), nil
}

func quarantineKey(p ring.Partition, key store.Key) []byte {
	return prefixedKey(quarantinePrefix, p, key)
}

// damagedHintKey returns the database key for the bytes of a damaged hint.
func damagedHintKey(hint []byte) []byte { return append([]byte("x/"), hint[len(hintPrefix):]...) }

// releasedQuarantineKey returns the database key for the bytes of a damaged record whose quarantine
// has ended.
func releasedQuarantineKey(p ring.Partition, key store.Key) []byte {
	return prefixedKey([]byte("x/"), p, key)
}

func dataKey(p ring.Partition, key store.Key) []byte { return prefixedKey(dataPrefix, p, key) }

// hintKeyPrefix returns the common prefix of all hints of one key.
func hintKeyPrefix(p ring.Partition, key store.Key) []byte {
	b := binary.BigEndian.AppendUint16([]byte("h/"), uint16(p))
	b = binary.BigEndian.AppendUint16(b, uint16(len(key)))
	return append(b, key...)
}

func hintKey(p ring.Partition, key store.Key, target store.NodeID) []byte {
	return append(hintKeyPrefix(p, key), target...)
}

// IsHint reports whether a database key belongs to a hint. Simulated disks use it to treat hints
// differently.
func IsHint(key []byte) bool { return bytes.HasPrefix(key, hintPrefix) }

// IsRecord reports whether a database key belongs to one of the node's own records.
func IsRecord(key []byte) bool { return bytes.HasPrefix(key, dataPrefix) }

// hintTarget returns the last part of a hint's key.
func hintTarget(b []byte) (store.NodeID, error) {
	const head = 2 + partSizeBytes + 2
	if len(b) < head || len(b)-head < int(binary.BigEndian.Uint16(b[head-2:])) {
		return "", fmt.Errorf("hint key %x: %w", b, store.ErrCorrupt)
	}
	return store.NodeID(b[head+int(binary.BigEndian.Uint16(b[head-2:])):]), nil
}

// targetIndexPrefix returns the common prefix of all index entries of one target.
func targetIndexPrefix(target store.NodeID) []byte {
	b := binary.BigEndian.AppendUint16([]byte("i/"), uint16(len(target)))
	return append(b, target...)
}

func hintIndexKey(p ring.Partition, key store.Key, target store.NodeID) []byte {
	return prefixedKey(targetIndexPrefix(target), p, key)
}

// parseHintIndexKey is the inverse of hintIndexKey.
func parseHintIndexKey(b []byte) (p ring.Partition, key store.Key, target store.NodeID, err error) {
	rest := b[min(len(b), len(hintIndexPrefix)):]
	if len(rest) < 2 || len(rest)-2 < int(binary.BigEndian.Uint16(rest)) {
		return 0, "", "", fmt.Errorf("hint index entry %x: %w", b, store.ErrCorrupt)
	}
	n := int(binary.BigEndian.Uint16(rest))
	target = store.NodeID(rest[2 : 2+n])
	if p, key, err = parseCursor(rest[2+n:]); err != nil {
		return 0, "", "", fmt.Errorf("hint index entry %x: %w", b, store.ErrCorrupt)
	}
	return p, key, target, nil
}

// Inspect decodes a stored record or hint, for tools that examine a database. The set's vector
// includes the pruned entries. The set is zero if value is nil. A record has no Target.
func Inspect(key, value []byte) (h Hint, err error) {
	switch {
	case IsRecord(key):
		h.Partition, h.Key, err = parseDataKey(key)
	case IsHint(key):
		if h.Target, err = hintTarget(key); err == nil {
			h.Partition = ring.Partition(binary.BigEndian.Uint16(key[len(hintPrefix):]))
			h.Key = store.Key(key[len(hintKeyPrefix(0, "")) : len(key)-len(h.Target)])
		}
	default:
		err = fmt.Errorf("%q is the key of no record and no hint: %w", key, store.ErrInvalid)
	}
	if err != nil || value == nil {
		return h, err
	}

	rec, err := decodeRecord(key, value)
	h.Set = rec.setWithPruned()
	return h, err
}

// parseDataKey is the inverse of dataKey.
func parseDataKey(at []byte) (ring.Partition, store.Key, error) {
	return parseCursor(at[len(dataPrefix):])
}

// scanPrefix calls visit for the entries of a database whose keys have the prefix, until it fails.
func scanPrefix(kv KV, prefix []byte, visit func(at, value []byte) error) error {
	var visitErr error
	err := kv.Scan(prefix, prefixEnd(prefix), func(at, value []byte) bool {
		visitErr = visit(at, value)
		return visitErr == nil
	})
	return errors.Join(err, visitErr)
}
