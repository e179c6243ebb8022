//go:build amd64 || arm64

package tracer

import (
	"fmt"
	"os"
	"strconv"
	"time"

	"golang.org/x/sys/unix"

	"cartwheel/harness"
	"cartwheel/nemesis/inject/procfs"
)

// A full disk lets a store overwrite its files and use the space that it has reserved, as ext4
// does. If the store needs nothing else for reservedSpaceGrace, all writes and syncs fail, as they
// can on a copy-on-write file system or a thinly provisioned volume.
const reservedSpaceGrace = 2 * time.Second

// A fullDisk is the state of a disk that has no free space.
type fullDisk struct {
	since   time.Time       // the first call on it
	refused map[uint64]bool // the inodes of the files that have been refused space
}

// applyDiskFault applies the disk fault to a call, and reports whether it has taken the thread
// over. A failed sync leaves the data in the page cache, as with a real disk. Reads fail even if
// the page cache has the data.
func (s *server) applyDiskFault(t *thread, c fileCall) bool {
	if c.dataDirOnly && !c.isDataFile {
		return false
	}

	writes := c.class == harness.CallWrite || c.class == harness.CallSync
	var errno unix.Errno
	var shortened uint64
	switch f := s.disk; {
	case f.ReadOnly && (writes || c.isDataFile && c.class != callRead):
		errno = unix.EROFS
	case f.Full && (writes || c.class == callAllocate):
		shortened, errno = s.full.callOutcome(t.id, c)
	case writes && s.rand.Float64() < f.WriteErrors, c.class == callRead && s.rand.Float64() < f.ReadErrors:
		errno = unix.EIO
	}

	slow := writes && s.disk.Slow > 0
	switch {
	case errno != 0 && skipCall(t.id) == nil:
		t.injectedErrno = errno
	case shortened > 0 && setSyscallCountArg(t.id, shortened) == nil:
		t.originalCount = c.args[2]
	case !slow:
		return false
	}

	s.hits++
	if slow {
		t.delayedUntil = time.Now().Add(s.disk.Slow)
	} else {
		s.resume(t, 0)
	}
	return true
}

// callOutcome returns the error of a call, or the count of bytes or buffers to which it is cut
// short. Both are zero if it succeeds. The first write that extends a file stores a part of its
// data, as write(2) allows.
func (d *fullDisk) callOutcome(tid int, c fileCall) (count uint64, errno unix.Errno) {
	if d.since.IsZero() {
		d.since, d.refused = time.Now(), map[uint64]bool{}
	} else if len(d.refused) == 0 && time.Since(d.since) > reservedSpaceGrace {
		return 0, unix.ENOSPC
	}
	if c.class == harness.CallSync {
		return 0, 0
	}

	file := inspectDescriptor(tid, int32(c.args[0]))
	offset, length := file.position, c.args[2]
	switch c.number {
	case unix.SYS_FALLOCATE:
		if c.args[1]&(unix.FALLOC_FL_PUNCH_HOLE|unix.FALLOC_FL_COLLAPSE_RANGE) != 0 {
			return 0, 0
		}
		offset, length = c.args[2], c.args[3]
	case unix.SYS_PWRITE64, unix.SYS_PWRITEV, unix.SYS_PWRITEV2:
		if int64(c.args[3]) >= 0 && file.flags&unix.O_APPEND == 0 {
			offset = c.args[3]
		}
	case unix.SYS_WRITE, unix.SYS_WRITEV:
	default: // a copy, or an asynchronous write
		return 0, unix.ENOSPC
	}

	switch c.number {
	case unix.SYS_WRITEV, unix.SYS_PWRITEV, unix.SYS_PWRITEV2:
		length = lengthOfBuffers(tid, c.args[1], c.args[2])
	}

	if length == 0 || offset+length <= file.allocated {
		return 0, 0
	}
	first := !d.refused[file.inode]
	d.refused[file.inode] = true

	// Half of a direct write might not be aligned.
	if first && c.class == harness.CallWrite && c.args[2] > 1 && file.flags&unix.O_DIRECT == 0 {
		return c.args[2] / 2, 0
	}
	return 0, unix.ENOSPC
}

// lengthOfBuffers adds up the lengths in an array of struct iovec.
func lengthOfBuffers(tid int, array, count uint64) (length uint64) {
	const buffersMax = 1024 // UIO_MAXIOV
	for i := range min(count, buffersMax) {
		length += readWord(tid, array+i*unix.SizeofIovec+8)
	}
	return length
}

// An openFile is what a descriptor refers to.
type openFile struct {
	position  uint64 // of the next write
	allocated uint64 // bytes, without the rest of the last block
	flags     int
	inode     uint64
}

// inspectDescriptor describes a thread's descriptor, see proc_pid_fdinfo(5). It is zero for a
// closed one.
func inspectDescriptor(tid int, fd int32) (f openFile) {
	name := strconv.Itoa(int(fd))
	info, _ := os.ReadFile(procfs.Path(tid, "fdinfo/"+name))
	_, _ = fmt.Sscanf(string(info), "pos: %d\nflags: %o", &f.position, &f.flags)
	var stat unix.Stat_t
	_ = unix.Stat(procfs.Path(tid, "fd/"+name), &stat)
	f.inode = stat.Ino
	if f.flags&unix.O_APPEND != 0 {
		f.position = uint64(stat.Size)
	}

	const overhead = 64 << 10 // more than the last block and the extent tree take
	f.allocated = uint64(stat.Blocks) * 512
	if f.allocated < uint64(stat.Size)+overhead {
		f.allocated = min(f.allocated, uint64(stat.Size))
	}
	return f
}
