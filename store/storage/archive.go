package storage

import (
	"bufio"
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"path"

	"github.com/cockroachdb/pebble/v2/vfs"

	"cartwheel/store"
	"cartwheel/store/admin"
	"cartwheel/store/ring"
	"cartwheel/store/version"
)

// An archive is a file with one node's records of a partition as of one moment (paper, section
// 6.2: partitions of a fixed size are archived one by one). It does not depend on the engine or
// the node, so any cluster with the same number of partitions can read it:
//
//	magic, format     16 bytes and 1
//	partition         2 bytes, big endian
//	for each record   length of the key (varint), key, length of the set (varint), set, CRC32C of both
//	end               0 (varint), number of records (varint), CRC32C of the number and of all that stands before the records
const (
	archiveMagic  = "cartwheel part. "
	archiveFormat = 1
	// archiveSetBytesMax is larger than any set, because the siblings of a key are limited.
	archiveSetBytesMax = 1 << 28
)

// Limits of one batch when an archive is restored.
const (
	restoreBatchKeysMax  = 256
	restoreBatchBytesMax = 1 << 20
)

// archiveFile returns the path of a partition's archive in a node's directory.
func archiveFile(dir, name string, p ring.Partition) string {
	return path.Join(dir, backupsDir, name, fmt.Sprintf("partition-%04d", p))
}

// Archive writes the node's own records of a partition to a new file in Options.Dir/backups/name.
// The file shows one moment; the node serves requests meanwhile. Several partitions can use the
// same name. Hints are not included.
func (r *Replica) Archive(ctx context.Context, name string, p ring.Partition) (a admin.Archive, err error) {
	if !backupName.MatchString(name) || p >= ring.PartitionsMax {
		return a, fmt.Errorf(
			"archive %q of partition %d: want a name of letters, digits, dots, dashes and underscores: %w",
			name, p, store.ErrInvalid)
	}
	if err := r.gate.enter(ctx); err != nil {
		return a, err
	}
	defer r.gate.leave()

	fs := r.opts.FS
	a.File = archiveFile(r.opts.Dir, name, p)
	if _, err := fs.Stat(a.File); err == nil {
		return a, fmt.Errorf("archive %q of partition %d is there already: %w", name, p, store.ErrInvalid)
	}

	dir, partial := fs.PathDir(a.File), a.File+".partial"
	if err := fs.MkdirAll(dir, 0o755); err != nil {
		return a, fmt.Errorf("archive %q: %w", name, err)
	}
	if err := r.writeArchive(ctx, partial, p, &a); err != nil {
		return a, fmt.Errorf("archive %q of partition %d: %w", name, p, errors.Join(err, fs.Remove(partial)))
	}
	if err := errors.Join(fs.Rename(partial, a.File), syncDir(fs, dir),
		syncDir(fs, fs.PathDir(dir)), syncDir(fs, r.opts.Dir)); err != nil {
		return a, fmt.Errorf("archive %q of partition %d: %w", name, p, err)
	}
	return a, nil
}

func (r *Replica) writeArchive(ctx context.Context, file string, p ring.Partition, a *admin.Archive) (err error) {
	f, err := r.opts.FS.Create(file, vfs.WriteCategoryUnspecified)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()

	out := newArchiveWriter(f, p)
	prefix := dataKey(p, "")
	if err := scanPrefix(r.data, prefix, func(at, b []byte) error {
		rec, err := r.decodeOrReport(at, b)
		if err != nil {
			a.LeftOut++
			return ctx.Err()
		}
		if err := ctx.Err(); err != nil {
			return err
		}
		return out.add(store.Key(at[len(prefix):]), rec.set)
	}); err != nil {
		return err
	}

	if err := out.writeTrailer(); err != nil {
		return err
	}
	a.Keys, a.SizeBytes = out.keys, out.size
	return f.Sync()
}

// An archiveWriter writes an archive.
type archiveWriter struct {
	out    *bufio.Writer
	header []byte
	keys   int
	size   int64
}

func newArchiveWriter(w io.Writer, p ring.Partition) *archiveWriter {
	a := &archiveWriter{out: bufio.NewWriter(w), header: archiveHeader(p)}
	a.size = int64(len(a.header))
	_, _ = a.out.Write(a.header) // the writer returns its first error at the end
	return a
}

func archiveHeader(p ring.Partition) []byte {
	return binary.BigEndian.AppendUint16(append([]byte(archiveMagic), archiveFormat), uint16(p))
}

func (a *archiveWriter) add(key store.Key, s version.Set) error {
	set := s.Encode()
	b := binary.AppendUvarint(nil, uint64(len(key)))
	b = append(b, key...)
	b = binary.AppendUvarint(b, uint64(len(set)))
	b = append(b, set...)
	b = binary.BigEndian.AppendUint32(b, recordChecksum([]byte(key), set))
	a.keys++
	a.size += int64(len(b))
	_, err := a.out.Write(b)
	return err
}

func (a *archiveWriter) writeTrailer() error {
	b := binary.AppendUvarint([]byte{0}, uint64(a.keys))
	b = binary.BigEndian.AppendUint32(b, crc32.Checksum(append(bytes.Clone(a.header), b[1:]...), castagnoli))
	a.size += int64(len(b))
	_, err := a.out.Write(b)
	return errors.Join(err, a.out.Flush())
}

// readArchive calls each for every record of an archive, ordered by key, and returns the
// partition. If the archive is damaged or incomplete, the error wraps store.ErrCorrupt; each was
// then called for the records before the damage.
func readArchive(
	from io.Reader, each func(p ring.Partition, key store.Key, s version.Set) error,
) (p ring.Partition, err error) {
	in := bufio.NewReader(from)
	head := make([]byte, len(archiveHeader(0)))
	if _, err := io.ReadFull(in, head); err != nil {
		return 0, eofAsCorruption(err)
	}

	p = ring.Partition(binary.BigEndian.Uint16(head[len(head)-partSizeBytes:]))
	if !bytes.Equal(head, archiveHeader(p)) || p >= ring.PartitionsMax {
		return 0, fmt.Errorf("archive begins with %q: %w", head, store.ErrCorrupt)
	}

	var last store.Key
	for n := uint64(0); ; n++ {
		key, err := readLengthPrefixed(in, 1<<16-1)
		if err != nil {
			return p, err
		}
		if len(key) == 0 {
			return p, readArchiveTrailer(in, head, n)
		}

		set, err := readArchiveRecord(in, key)
		if err != nil {
			return p, err
		}
		if n > 0 && store.Key(key) <= last {
			return p, fmt.Errorf("archive: %q is out of order after %q: %w", key, last, store.ErrCorrupt)
		}

		last = store.Key(key)
		if err := each(p, last, set); err != nil {
			return p, err
		}
	}
}

func readArchiveRecord(in *bufio.Reader, key []byte) (version.Set, error) {
	b, err := readLengthPrefixed(in, archiveSetBytesMax)
	if err != nil {
		return version.Set{}, err
	}

	var sum [4]byte
	if _, err := io.ReadFull(in, sum[:]); err != nil {
		return version.Set{}, eofAsCorruption(err)
	}
	if got, want := recordChecksum(key, b), binary.BigEndian.Uint32(sum[:]); got != want {
		return version.Set{}, fmt.Errorf("archive: %q has the checksum %08x, want %08x: %w",
			key, got, want, store.ErrCorrupt)
	}

	set, err := version.DecodeSet(b)
	if err == nil && set.IsZero() {
		err = fmt.Errorf("no event: %w", store.ErrCorrupt)
	}
	if err != nil {
		return version.Set{}, fmt.Errorf("archive: %q: %w", key, err)
	}
	return set, nil
}

// readArchiveTrailer reads the end of an archive of n records, and checks that nothing follows.
func readArchiveTrailer(in *bufio.Reader, head []byte, n uint64) error {
	tail := binary.AppendUvarint(nil, n)
	tail = binary.BigEndian.AppendUint32(tail, crc32.Checksum(append(bytes.Clone(head), tail...), castagnoli))
	got := make([]byte, len(tail))
	if _, err := io.ReadFull(in, got); err != nil {
		return eofAsCorruption(err)
	}
	if _, err := in.ReadByte(); !bytes.Equal(got, tail) || !errors.Is(err, io.EOF) {
		return fmt.Errorf("archive of %d records has an invalid end: %w", n, store.ErrCorrupt)
	}
	return nil
}

// readLengthPrefixed reads a length and that many bytes. It allocates memory only for bytes that
// exist, because the length may be damaged.
func readLengthPrefixed(in *bufio.Reader, most uint64) ([]byte, error) {
	n, err := binary.ReadUvarint(in)
	if err != nil {
		return nil, eofAsCorruption(err)
	}
	if n > most {
		return nil, fmt.Errorf("archive: a part of %d bytes, want %d at most: %w", n, most, store.ErrCorrupt)
	}

	b, err := io.ReadAll(io.LimitReader(in, int64(n)))
	if err == nil && uint64(len(b)) < n {
		err = io.ErrUnexpectedEOF
	}
	if err != nil {
		return nil, eofAsCorruption(err)
	}
	return b, nil
}

// eofAsCorruption reports an unexpected end of the archive as corruption. Other errors come from
// the disk.
func eofAsCorruption(err error) error {
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		return fmt.Errorf("archive is cut short: %w", store.ErrCorrupt)
	}
	return fmt.Errorf("archive: %w", err)
}

// RestoreArchive merges an archive that [Replica.Archive] wrote into the node's records. Newer
// data stays, and missing data comes back. It returns the number of records in the archive, and
// how many of the node's records changed. The changes are on disk, and other owners get them by
// anti-entropy.
//
// If the archive is damaged, the records before the damage are merged. If it comes from a ring
// with another number of partitions, the error wraps store.ErrInvalid.
func (r *Replica) RestoreArchive(
	ctx context.Context, name string, p ring.Partition, partitions int,
) (keys, changed int, err error) {
	if !backupName.MatchString(name) || p >= ring.PartitionsMax {
		return 0, 0, fmt.Errorf("restore %q of partition %d: %w", name, p, store.ErrInvalid)
	}

	f, err := r.opts.FS.Open(archiveFile(r.opts.Dir, name, p))
	if err != nil {
		return 0, 0, fmt.Errorf("restore %q: there is no archive of partition %d here: %v: %w",
			name, p, err, store.ErrInvalid)
	}
	defer func() { err = errors.Join(err, f.Close()) }()

	var states []State
	size := 0
	merge := func() error {
		n, err := r.MergeAll(ctx, p, states)
		changed += n
		states, size = states[:0], 0
		return err
	}

	_, err = readArchive(f, func(archived ring.Partition, key store.Key, s version.Set) error {
		if in := ring.PartitionOf(key, partitions); archived != p || in != p {
			return fmt.Errorf("the archive is of partition %d, where %q is in %d: %w",
				archived, key, in, store.ErrInvalid)
		}
		keys++
		states = append(states, State{Key: key, Set: s})
		for _, v := range s.Versions {
			size += len(v.Value)
		}
		if len(states) < min(r.pageKeys, restoreBatchKeysMax) && size < r.opts.BatchBytes {
			return nil
		}
		return merge()
	})
	if len(states) > 0 {
		err = errors.Join(err, merge())
	}
	if err != nil {
		return keys, changed, fmt.Errorf("restore %q of partition %d: %w", name, p, err)
	}
	return keys, changed, nil
}
