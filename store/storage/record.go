package storage

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"

	"cartwheel/store"
	"cartwheel/store/version"
)

// Formats of a record, its first byte. A change of the encoding needs a new number. Records
// without pruned entries have the first format.
const (
	recordFormat = 1
	// the size of the pruned entries and the entries themselves come before the set
	recordFormatPruned = 2
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// An actorTenure allows a node to issue further dots of one actor for one record.
//
// An entry {actor: n} in a vector claims knowledge of *all* events of the actor for the key up to
// n. If a copy has the entry but not the version, the version was superseded, and Merge drops it
// from other copies. So a node may continue an actor only in a record that contains all earlier
// events of that actor. It cannot know that if it has dropped the record (after delivering a
// hint), if Merge created the record, or if it has restarted, perhaps on an older disk.
//
// Therefore each record stores its own epoch. The epoch is never taken from another record or from
// the network, and it is deleted with the record. It becomes invalid when the node number or the
// incarnation changes. Without a valid tenure the next event starts a new actor. That costs one
// vector entry; continuing an actor by mistake would lose acknowledged writes.
type actorTenure struct {
	node        uint64
	incarnation uint64
	epoch       uint64 // 0: none, because Merge created the record
}

// isValidFor reports whether the node may continue the actor of t.
func (t actorTenure) isValidFor(identity Identity) bool {
	return t.epoch != 0 && t.node == identity.Node && t.incarnation == identity.Incarnation
}

// A record is the value stored under one database key.
type record struct {
	tenure actorTenure
	set    version.Set
	// pruned has the entries that all owners have removed from the set's vector. The floor of a
	// session may still contain them (see [Replica.Recall]). They are local to this node: hashes
	// leave them out, and messages contain them only on request.
	pruned version.Vector
}

// prunedEntriesIn returns the entries of a client's context that were pruned from this record, and
// that a put would add to its vector again.
func (r record) prunedEntriesIn(past version.Vector) (out version.Vector) {
	for _, d := range past {
		if r.pruned.Covers(d) && r.set.Vector.At(d.Actor) == 0 {
			out = append(out, d)
		}
	}
	return out
}

// merge merges a set from elsewhere into the record. Pruned entries still supersede old versions,
// for example those of an archive. They then come back into the vector, so that other copies learn
// of them.
func (r record) merge(s version.Set) version.Set {
	return version.Set{Vector: r.set.Vector.Join(s.Vector), Versions: version.Merge(r.setWithPruned(), s).Versions}
}

// setWithPruned returns the set with the pruned entries in its vector.
func (r record) setWithPruned() version.Set {
	return version.Set{Vector: r.set.Vector.Join(r.pruned), Versions: r.set.Versions}
}

const recordHeadSizeBytes = 1 + 3*8

// encode encodes a record that will be stored under dbKey. The checksum covers the key, too, so
// that a record under a wrong key counts as damaged.
func (r record) encode(dbKey []byte) []byte {
	b := append(make([]byte, 0, recordHeadSizeBytes+r.set.EstimateSizeBytes()+4), recordFormat)
	b = binary.BigEndian.AppendUint64(b, r.tenure.node)
	b = binary.BigEndian.AppendUint64(b, r.tenure.incarnation)
	b = binary.BigEndian.AppendUint64(b, r.tenure.epoch)
	if len(r.pruned) > 0 {
		b[0] = recordFormatPruned
		pruned := EncodeEntries(r.pruned)
		b = binary.AppendUvarint(b, uint64(len(pruned)))
		b = append(b, pruned...)
	}
	b = r.set.Append(b)
	return binary.BigEndian.AppendUint32(b, recordChecksum(dbKey, b))
}

// decodeRecord parses the result of encode. For any other input the error wraps store.ErrCorrupt.
func decodeRecord(dbKey, b []byte) (rec record, err error) {
	if len(b) < recordHeadSizeBytes+4 {
		return record{}, fmt.Errorf("record of %d bytes: %w", len(b), store.ErrCorrupt)
	}

	body, sum := b[:len(b)-4], binary.BigEndian.Uint32(b[len(b)-4:])
	if got := recordChecksum(dbKey, body); got != sum {
		return record{}, fmt.Errorf("record with checksum %08x, want %08x: %w", got, sum, store.ErrCorrupt)
	}

	rest := body[recordHeadSizeBytes:]
	var pruned version.Vector
	switch body[0] {
	case recordFormat:
	case recordFormatPruned:
		size, n := binary.Uvarint(rest)
		if n <= 0 || n != len(binary.AppendUvarint(nil, size)) || size > uint64(len(rest)-n) {
			return record{}, fmt.Errorf("record without its pruned entries: %w", store.ErrCorrupt)
		}
		if pruned, err = DecodeEntries(rest[n : n+int(size)]); err != nil || len(pruned) == 0 {
			return record{}, fmt.Errorf("record: pruned entries: %w", errors.Join(err, store.ErrCorrupt))
		}
		rest = rest[n+int(size):]
	default:
		return record{}, fmt.Errorf("record of format %d, want %d or %d: %w",
			body[0], recordFormat, recordFormatPruned, store.ErrCorrupt)
	}

	set, err := version.DecodeSet(rest)
	if err != nil {
		return record{}, fmt.Errorf("record: %w", err)
	}
	if set.IsZero() {
		return record{}, fmt.Errorf("record without an event: %w", store.ErrCorrupt)
	}

	return record{
		tenure: actorTenure{
			node:        binary.BigEndian.Uint64(body[1:]),
			incarnation: binary.BigEndian.Uint64(body[9:]),
			epoch:       binary.BigEndian.Uint64(body[17:]),
		},
		set:    set,
		pruned: pruned,
	}, nil
}

// EncodeEntries returns the canonical encoding of vector entries, or nil if there are none.
func EncodeEntries(v version.Vector) []byte {
	if len(v) == 0 {
		return nil
	}
	return version.Set{Vector: v}.Encode()
}

// DecodeEntries parses the result of EncodeEntries. For any other input the error wraps
// store.ErrCorrupt.
func DecodeEntries(b []byte) (version.Vector, error) {
	s, err := version.DecodeSet(b)
	if err == nil && len(s.Versions) > 0 {
		err = fmt.Errorf("entries of a vector with %d versions: %w", len(s.Versions), store.ErrCorrupt)
	}
	if err != nil {
		return nil, err
	}
	return s.Vector, nil
}

func recordChecksum(dbKey, body []byte) uint32 {
	return crc32.Update(crc32.Checksum(dbKey, castagnoli), castagnoli, body)
}

// nextDot returns the tenure and dot of the record's next event. counter is a new number, and
// identity is the identity that issued it.
func (r record) nextDot(identity Identity, counter uint64) (actorTenure, version.Dot) {
	t := r.tenure
	if !t.isValidFor(identity) {
		t = actorTenure{node: identity.Node, incarnation: identity.Incarnation, epoch: counter}
	}
	return t, version.Dot{Node: t.node, Epoch: t.epoch, Counter: counter}
}
