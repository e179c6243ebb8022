package storage

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	iofs "io/fs"
	"math"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// logBlockSize is the size of the blocks in the engine's logs and manifests. Each block is a list
// of chunks. A chunk has a checksum (4 bytes), a length (2) and a kind (1). In a log, these are
// followed by the number of the log (4), and by how much of it was on disk before (8), except in
// the first log of a new database. Described in package record of github.com/cockroachdb/pebble/v2.
const logBlockSize = 32 << 10

// The kinds of chunks: four of a manifest, four of a new database's log, four of other logs. Each
// four are for a whole record, and for its first, middle and last part.
const (
	firstManifestChunkKind = 1
	firstNewLogChunkKind   = 5
	firstLogChunkKind      = 9
	chunkKindsEnd          = 13
)

// chunkHeaderSizes has the size of a chunk's header, by the first kind of each group of four.
var chunkHeaderSizes = map[byte]int{firstManifestChunkKind: 7, firstNewLogChunkKind: 11, firstLogChunkKind: 19}

// A logFile is a log or a manifest of the engine.
type logFile struct {
	name   string
	number uint32 // 0: a manifest
	// end is the offset after the last complete record. What follows is not valid.
	end int64
	// hasTrailingBytes is set if bytes follow end that are not the regular end marker of a log.
	hasTrailingBytes bool
	// corrupted is set if the bytes after end were valid once: a later chunk shows that they had
	// been synced.
	corrupted bool
	// laterRecords has the complete records that were found after end.
	laterRecords [][]byte
}

type logChunk struct {
	end         int
	first, last bool   // whether it is the first, or the last, chunk of a record
	synced      uint64 // how many bytes of the log were synced when it was written
	data        []byte
}

// chunkAt returns the chunk that begins at a position of a block, if it is valid.
func (l *logFile) chunkAt(block []byte, at int) (c logChunk, ok bool) {
	if at+chunkHeaderSizes[firstManifestChunkKind] > len(block) {
		return c, false
	}

	b := block[at:]
	kind := b[6]
	if kind == 0 || kind >= chunkKindsEnd {
		return c, false
	}

	part := (kind - 1) % 4
	header := chunkHeaderSizes[kind-part]
	size := header + int(binary.LittleEndian.Uint16(b[4:]))
	if size > len(b) || (l.number == 0) != (kind < firstNewLogChunkKind) ||
		l.number != 0 && binary.LittleEndian.Uint32(b[7:]) != l.number {
		return c, false
	}

	sum := crc32.Checksum(b[6:size], castagnoli)
	if binary.LittleEndian.Uint32(b) != (sum>>15|sum<<17)+0xa282ead8 {
		return c, false
	}

	switch {
	case kind >= firstLogChunkKind:
		c.synced = binary.LittleEndian.Uint64(b[11:])
	case kind >= firstNewLogChunkKind:
		c.synced = math.MaxInt64 // unknown, so assume that everything was synced
	}

	c.end, c.data, c.first, c.last = at+size, b[header:size], part < 2, part == 0 || part == 3
	return c, true
}

// maxPadding is the longest rest of a block that is left free because no chunk fits.
func (l *logFile) maxPadding() int {
	if l.number == 0 {
		return chunkHeaderSizes[firstManifestChunkKind] - 1
	}
	return chunkHeaderSizes[firstLogChunkKind] - 1
}

// isEndMarker reports whether a log has its regular end at this position: an empty header with the
// number of the next log. The number alone is not enough, because a damaged chunk could have it.
func (l *logFile) isEndMarker(block []byte, at int) bool {
	return l.number != 0 && at+chunkHeaderSizes[firstNewLogChunkKind] <= len(block) &&
		bytes.Equal(block[at:at+7], []byte{6: firstNewLogChunkKind}) &&
		binary.LittleEndian.Uint32(block[at+7:]) == l.number+1
}

// findValidEnd finds the end of a file's valid records. The engine treats any invalid chunk as the
// end, because usually a power loss has cut off the last write, or the bytes are left from an
// earlier use of the file. Both search for a later chunk that proves corruption, but the engine
// does not search the last block.
//
// Corruption at the very end of a log cannot be distinguished from a torn write. A manifest is
// written so rarely that any data after its end counts as corruption.
func (l *logFile) findValidEnd(r io.Reader) error {
	var record []byte // the chunks of the current record so far; nil between records
	block := make([]byte, logBlockSize)
	for base := int64(0); ; base += logBlockSize {
		n, err := io.ReadFull(r, block)
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil && !errors.Is(err, io.ErrUnexpectedEOF) {
			return err
		}

		for pos, next := 0, 0; pos < n; {
			c, ok := l.chunkAt(block[:n], pos)
			if !ok {
				if !l.hasTrailingBytes && l.isEndMarker(block[:n], pos) {
					l.hasTrailingBytes = record != nil
					return nil
				}
				if !l.hasTrailingBytes && logBlockSize-pos <= l.maxPadding() {
					break
				}
				l.hasTrailingBytes, record = true, nil
				l.corrupted = l.corrupted || l.number == 0 && block[pos] != 0
				if pos == next { // a chunk should begin here
					pos = l.nextChunkOffset(block[:n], pos)
				} else {
					pos++
				}
				continue
			}

			pos, next = c.end, c.end
			if c.first {
				record = []byte{}
			}
			if record != nil {
				record = append(record, c.data...)
			}
			if l.hasTrailingBytes {
				l.corrupted = l.corrupted || c.synced > uint64(l.end)
			}

			switch {
			case !c.last || record == nil:
				continue
			case l.hasTrailingBytes:
				l.laterRecords = append(l.laterRecords, record)
			default:
				l.end = base + int64(pos)
			}
			record = nil
		}
		l.hasTrailingBytes = l.hasTrailingBytes || record != nil && n < logBlockSize
	}
}

// nextChunkOffset returns where to search for the next chunk after a damaged one: at the end that
// its header states. If no valid chunk is there, the length is damaged, and the next chunk can
// begin anywhere.
func (l *logFile) nextChunkOffset(block []byte, at int) int {
	if at+chunkHeaderSizes[firstManifestChunkKind] <= len(block) {
		for _, header := range chunkHeaderSizes {
			end := at + header + int(binary.LittleEndian.Uint16(block[at+4:]))
			if _, ok := l.chunkAt(block, end); ok {
				return end
			}
		}
	}
	return at + 1
}

// scanLogFiles scans the logs and manifests of a database, in the order of their numbers.
func scanLogFiles(fs vfs.FS, dir string) (files []logFile, err error) {
	names, err := fs.List(dir)
	if errors.Is(err, iofs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("list %s: %w", dir, err)
	}

	for _, name := range names {
		l := logFile{name: name, number: logNumber(name)}
		if l.number == 0 && !strings.HasPrefix(name, "MANIFEST-") {
			continue
		}
		if err := l.openAndScan(fs, dir); err != nil {
			return nil, err
		}
		files = append(files, l)
	}

	slices.SortFunc(files, func(a, b logFile) int { return cmp.Compare(a.number, b.number) })
	return files, nil
}

// logNumber returns the number in the name of one of the engine's logs, or 0 for any other file.
func logNumber(name string) uint32 {
	digits, isLog := strings.CutSuffix(name, ".log")
	number, err := strconv.ParseUint(digits, 10, 32)
	if !isLog || err != nil {
		return 0
	}
	return uint32(number)
}

func (l *logFile) openAndScan(fs vfs.FS, dir string) error {
	f, err := fs.Open(path.Join(dir, l.name), vfs.SequentialReadsOption)
	if err == nil {
		err = errors.Join(l.findValidEnd(f), f.Close())
	}
	if err != nil {
		return fmt.Errorf("check %s: %w", path.Join(dir, l.name), err)
	}
	return nil
}

// truncate truncates the file after its last valid record.
func (l *logFile) truncate(fs vfs.FS, dir string) error {
	f, err := fs.Open(path.Join(dir, l.name))
	if err != nil {
		return err
	}
	b, err := io.ReadAll(io.LimitReader(f, l.end))
	if err = errors.Join(err, f.Close()); err != nil {
		return fmt.Errorf("read %s: %w", l.name, err)
	}
	return replaceFile(fs, dir, l.name, b)
}
