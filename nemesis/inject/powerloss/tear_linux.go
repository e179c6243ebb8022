package powerloss

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"slices"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"
)

const (
	sectorBytes, pageBytes, chunkBytes = 512, 4096, 256 << 10
	extentsMax, unitsMax               = 4096, 100_000 // of one file; the rest is lost
	// dirtyAgeMax is the age after which the kernel has long written a file.
	dirtyAgeMax = 2 * time.Minute
)

// tearWrites writes a random part of the files' unsynced data to their disk, as the kernel's
// writeback may have done when the power fails. It returns the bytes that were unsynced, and kept.
//
// It only ever writes what the page cache holds, to where the kernel would write it. So synced data
// is safe, and to overlook unsynced data only means that it is lost.
func tearWrites(files []dataFile, seed uint32) (unsynced, kept int64, err error) {
	image, err := os.OpenFile(imagePath, os.O_RDWR, 0)
	if err != nil {
		return 0, 0, err
	}
	defer func() { err = errors.Join(err, image.Close()) }()

	t := tearer{image: image, rand: rand.New(rand.NewPCG(uint64(seed), 0))}
	for _, f := range files {
		if time.Since(f.changed) > dirtyAgeMax {
			continue
		}
		if err := t.tearFile(f); err != nil {
			return 0, 0, fmt.Errorf("tear %s: %w", f.path, err)
		}
	}
	return t.unsynced, t.kept, nil
}

type tearer struct {
	image          *os.File
	rand           *rand.Rand
	unsynced, kept int64
}

// A unit is a part of a file that differs from the disk. It is a sector, or a page if ext4 has yet to
// record its block.
type unit struct{ offset, size, imageOffset int64 }

func (t *tearer) tearFile(f dataFile) error {
	file, err := os.Open(f.path)
	if err != nil {
		return err
	}
	defer func() { _ = file.Close() }()

	units, err := t.findUnsyncedUnits(file, f.size)
	if err != nil || len(units) == 0 {
		return err
	}
	for _, u := range units {
		t.unsynced += u.size
	}

	// Writeback usually goes through a file in order, but neither it nor the disk has to.
	if t.rand.IntN(3) < 2 {
		units = units[:t.rand.IntN(len(units)+1)]
	} else {
		units = slices.DeleteFunc(units, func(unit) bool { return t.rand.IntN(2) == 0 })
	}

	for _, u := range units {
		if err := t.writeUnit(file, u); err != nil {
			return err
		}
		t.kept += u.size
	}
	return nil
}

func (t *tearer) writeUnit(file *os.File, u unit) error {
	if u.size == pageBytes { // the kernel writes the page, and waits for it
		return unix.SyncFileRange(int(file.Fd()), u.offset, u.size, unix.SYNC_FILE_RANGE_WRITE_AND_WAIT)
	}

	sector, err := readPadded(file, u.offset, u.size)
	if err == nil {
		_, err = t.image.WriteAt(sector, u.imageOffset)
	}
	return err
}

func (t *tearer) findUnsyncedUnits(file *os.File, fileSize int64) (units []unit, err error) {
	extents, err := listExtents(file)
	if err != nil {
		return nil, err
	}

	for _, e := range extents {
		from, to, size := e.offset, min(e.offset+e.length, fileSize), int64(sectorBytes)
		if !e.isWritten() { // skip space that is only reserved
			if from, err = file.Seek(from, unix.SEEK_DATA); err != nil {
				continue // no data follows
			}
			hole, err := file.Seek(from, unix.SEEK_HOLE)
			if err != nil {
				return nil, err
			}
			to, size = min(to, hole), pageBytes
		}

		for at := from; at < to && len(units) < unitsMax; at += chunkBytes {
			length, imageOffset := min(chunkBytes, (to-at+size-1)/size*size), e.imageOffset+at-e.offset
			cached, err := readPadded(file, at, length)
			stored := make([]byte, length)
			if err == nil && e.isWritten() {
				stored, err = readPadded(t.image, imageOffset, length)
			}
			if err != nil {
				return nil, err
			}

			for i := int64(0); i < length; i += size {
				if !bytes.Equal(cached[i:i+size], stored[i:i+size]) {
					units = append(units, unit{at + i, size, imageOffset + i})
				}
			}
		}
	}
	return units, nil
}

// readPadded pads with zeros, as the kernel does after the end of a file.
func readPadded(file *os.File, offset, length int64) ([]byte, error) {
	data := make([]byte, length)
	if _, err := file.ReadAt(data, offset); err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	return data, nil
}

// An extent is a struct fiemap_extent of the kernel's Documentation/filesystems/fiemap.rst.
type extent struct {
	offset, imageOffset, length int64
	_                           [2]uint64
	flags                       uint32
	_                           [3]uint32
}

// isWritten reports whether the extent has no flag but FIEMAP_EXTENT_LAST.
func (e extent) isWritten() bool { return e.flags <= 1 }

// listExtents maps a file without syncing it.
func listExtents(file *os.File) ([]extent, error) {
	const fiemap = 0xC020660B // FS_IOC_FIEMAP
	request := &struct {
		start, length              uint64
		flags, mapped, capacity, _ uint32
		extents                    [extentsMax]extent
	}{length: ^uint64(0), capacity: extentsMax}

	if _, _, errno := unix.Syscall(unix.SYS_IOCTL, file.Fd(), fiemap, uintptr(unsafe.Pointer(request))); errno != 0 {
		return nil, fmt.Errorf("map its extents: %w", errno)
	}
	return request.extents[:request.mapped], nil
}
