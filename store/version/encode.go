package version

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"slices"

	"cartwheel/store"
)

// The first byte of every encoded set. A change of the encoding needs a new number.
const (
	setFormat      = 1
	expiringFormat = 2 // some versions expire; earlier releases refuse it
)

// Flags of an encoded version.
const (
	flagTombstone = 1 << iota
	flagExpires   // the expiry time follows the stamp
)

func (s Set) encodingFormat() byte {
	if slices.ContainsFunc(s.Versions, func(v Version) bool { return v.Expires != 0 }) {
		return expiringFormat
	}
	return setFormat
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// Encode returns the canonical encoding of s: equal sets have equal bytes. It ends with a CRC32C
// that detects damage on disk or on the network.
func (s Set) Encode() []byte { return s.Append(make([]byte, 0, s.EstimateSizeBytes())) }

// typicalVectorEntryBytes is the size of an encoded entry whose counters are small.
const typicalVectorEntryBytes = 14

// EstimateSizeBytes estimates the number of bytes that Encode returns, to allocate a buffer.
func (s Set) EstimateSizeBytes() int {
	const ends, head = 8, 48 // fixed overhead of a set and of each version
	size := ends + typicalVectorEntryBytes*len(s.Vector)
	for _, v := range s.Versions {
		size += head + len(v.Value)
	}
	return size
}

// Append appends the result of Encode to a slice.
func (s Set) Append(to []byte) []byte {
	b := append(to, s.encodingFormat())
	b = appendVector(b, s.Vector)
	b = binary.AppendUvarint(b, uint64(len(s.Versions)))
	for _, v := range s.Versions {
		b = appendVersionHeader(b, v)
		b = binary.AppendUvarint(b, uint64(len(v.Value)))
		b = append(b, v.Value...)
	}
	return appendChecksum(b, len(to))
}

// A Fingerprint is a 128-bit hash. Copies of a key with equal fingerprints are equal.
type Fingerprint [16]byte

// Fingerprint hashes the key and everything in s. Of each value it hashes only the length and the
// CRC32C, so large values cost little. Hash trees combine fingerprints by XOR. The hash is not
// linear as a CRC is, so that the same change to two keys does not cancel out.
func (s Set) Fingerprint(key store.Key) Fingerprint {
	b := binary.AppendUvarint(make([]byte, 0, 256), uint64(len(key)))
	b = append(b, key...)
	b = appendVector(b, s.Vector)
	for _, v := range s.Versions {
		b = appendVersionHeader(b, v)
		b = binary.AppendUvarint(b, uint64(len(v.Value)))
		b = binary.BigEndian.AppendUint32(b, crc32.Checksum(v.Value, castagnoli))
	}
	sum := sha256.Sum256(b)
	return Fingerprint(sum[:16])
}

// DecodeSet parses the result of Encode. An empty slice is the zero Set. If b is damaged or has
// another format, the error wraps store.ErrCorrupt.
func DecodeSet(b []byte) (Set, error) {
	if len(b) == 0 {
		return Set{}, nil
	}

	format := byte(setFormat)
	if b[0] == expiringFormat {
		format = expiringFormat
	}

	d, err := newVerifiedDecoder(b, format)
	if err != nil {
		return Set{}, fmt.Errorf("version set: %w", err)
	}

	s := Set{Vector: d.vector()}
	n := d.elementCount(27) // a version takes at least 27 bytes
	for range n {
		v := Version{Dot: d.dot()}
		flags := d.byte()
		v.Tombstone = flags&flagTombstone != 0
		d.failed = d.failed || flags > flagTombstone|flagExpires
		copy(v.WriteID[:], d.bytes(len(v.WriteID)))
		v.Stamp = d.varint()
		if flags&flagExpires != 0 {
			v.Expires = d.varint()
		}
		if size := d.elementCount(1); size > 0 {
			v.Value = append([]byte(nil), d.bytes(size)...)
		} else if !v.Tombstone {
			v.Value = []byte{}
		}
		s.Versions = append(s.Versions, v)
	}

	if err := d.finish(); err != nil {
		return Set{}, fmt.Errorf("version set: %w", err)
	}
	if s.encodingFormat() != format {
		return Set{}, fmt.Errorf("version set: expiring versions in format %d: %w", format, store.ErrCorrupt)
	}
	return s, s.validate()
}

// validate refuses sets that Encode never writes: versions out of order or not covered by the
// vector.
func (s Set) validate() error {
	for i := range s.Versions {
		v := s.Versions[i]
		if i > 0 && s.Versions[i-1].Dot.compare(v.Dot) >= 0 {
			return fmt.Errorf("version set: versions out of order: %w", store.ErrCorrupt)
		}
		if !s.Vector.Covers(v.Dot) {
			return fmt.Errorf("version set: %v outside its vector: %w", v.Dot, store.ErrCorrupt)
		}
		if v.Tombstone && v.Value != nil {
			return fmt.Errorf("version set: tombstone with a value: %w", store.ErrCorrupt)
		}
	}
	return nil
}

// appendVersionHeader appends a version without its value.
func appendVersionHeader(b []byte, v Version) []byte {
	b = appendDot(b, v.Dot)
	flags := byte(0)
	if v.Tombstone {
		flags = flagTombstone
	}
	if v.Expires != 0 {
		flags |= flagExpires
	}

	b = append(b, flags)
	b = append(b, v.WriteID[:]...)
	b = binary.AppendVarint(b, v.Stamp)
	if v.Expires != 0 {
		b = binary.AppendVarint(b, v.Expires)
	}
	return b
}

func appendDot(b []byte, d Dot) []byte {
	b = binary.BigEndian.AppendUint64(b, d.Node)
	b = binary.AppendUvarint(b, d.Epoch)
	return binary.AppendUvarint(b, d.Counter)
}

func appendVector(b []byte, v Vector) []byte {
	b = binary.AppendUvarint(b, uint64(len(v)))
	for _, d := range v {
		b = appendDot(b, d)
	}
	return b
}

// appendChecksum appends the checksum of b[first:].
func appendChecksum(b []byte, first int) []byte {
	return binary.BigEndian.AppendUint32(b, crc32.Checksum(b[first:], castagnoli))
}

// newVerifiedDecoder checks the checksum and the format, and returns a decoder for the bytes
// between them.
func newVerifiedDecoder(b []byte, format byte) (decoder, error) {
	if len(b) < 5 {
		return decoder{}, fmt.Errorf("%d bytes are too few: %w", len(b), store.ErrCorrupt)
	}
	body, sum := b[:len(b)-4], binary.BigEndian.Uint32(b[len(b)-4:])
	if got := crc32.Checksum(body, castagnoli); got != sum {
		return decoder{}, fmt.Errorf("checksum %08x, want %08x: %w", got, sum, store.ErrCorrupt)
	}
	if body[0] != format {
		return decoder{}, fmt.Errorf("format %d, want %d: %w", body[0], format, store.ErrCorrupt)
	}
	return decoder{b: body[1:]}, nil
}

// A decoder reads fields in order. After the first error it returns zeros, and finish reports the
// error.
type decoder struct {
	b      []byte
	failed bool
}

func (d *decoder) bytes(n int) []byte {
	if n < 0 || n > len(d.b) {
		d.failed = true
		return make([]byte, min(max(n, 0), 64))
	}
	out := d.b[:n]
	d.b = d.b[n:]
	return out
}

func (d *decoder) byte() byte { return d.bytes(1)[0] }

func (d *decoder) uvarint() uint64 {
	x, n := binary.Uvarint(d.b)
	if n <= 0 {
		d.failed = true
		return 0
	}
	d.b = d.b[n:]
	return x
}

func (d *decoder) varint() int64 {
	x, n := binary.Varint(d.b)
	if n <= 0 {
		d.failed = true
		return 0
	}
	d.b = d.b[n:]
	return x
}

// elementCount reads a length. It refuses a length that the remaining bytes cannot hold at size
// bytes an element, so that damaged input cannot make us allocate much memory.
func (d *decoder) elementCount(size int) int {
	n := d.uvarint()
	if n > uint64(len(d.b)/size) {
		d.failed = true
		return 0
	}
	return int(n)
}

func (d *decoder) dot() Dot {
	node := binary.BigEndian.Uint64(d.bytes(8))
	return Dot{Actor{node, d.uvarint()}, d.uvarint()}
}

func (d *decoder) vector() Vector {
	var v Vector
	for range d.elementCount(10) {
		e := d.dot()
		if len(v) > 0 && v[len(v)-1].Actor.compare(e.Actor) >= 0 {
			d.failed = true
		}
		v = append(v, e)
	}
	return v
}

func (d *decoder) finish() error {
	switch {
	case d.failed:
		return fmt.Errorf("truncated or out of range: %w", store.ErrCorrupt)
	case len(d.b) > 0:
		return fmt.Errorf("%d bytes too many: %w", len(d.b), store.ErrCorrupt)
	}
	return nil
}
