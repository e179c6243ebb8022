//go:build amd64 || arm64

package tracer

import (
	"bytes"
	"os"
	"path"
	"strconv"
	"time"

	"golang.org/x/sys/unix"

	"cartwheel/harness"
	"cartwheel/internal/fault/procfs"
)

// Classes of calls besides those of [harness.Point].
const (
	callRead = "read"
	callOpen = "open" // creates, truncates, or does neither
)

// A callKind says what a system call does, and how its arguments name the file.
type callKind struct {
	class string
	names naming
	// plain is set for the calls that programs also use for their logs and libraries. Disk faults
	// affect those only in the data directory.
	plain bool
}

type naming int

const (
	byDescriptor naming = iota // the first argument
	byPath                     // the first argument
	byPathAt                   // a directory's descriptor, then a path
	byAddress                  // of a mapping
)

// calls are the system calls that all architectures have. See also oldCalls.
var calls = map[uint64]callKind{
	unix.SYS_READ:      {callRead, byDescriptor, true},
	unix.SYS_READV:     {callRead, byDescriptor, true},
	unix.SYS_PREAD64:   {callRead, byDescriptor, false},
	unix.SYS_PREADV:    {callRead, byDescriptor, false},
	unix.SYS_PREADV2:   {callRead, byDescriptor, false},
	unix.SYS_WRITE:     {harness.CallWrite, byDescriptor, true},
	unix.SYS_WRITEV:    {harness.CallWrite, byDescriptor, true},
	unix.SYS_PWRITE64:  {harness.CallWrite, byDescriptor, false},
	unix.SYS_PWRITEV:   {harness.CallWrite, byDescriptor, false},
	unix.SYS_PWRITEV2:  {harness.CallWrite, byDescriptor, false},
	unix.SYS_FSYNC:     {harness.CallSync, byDescriptor, false},
	unix.SYS_FDATASYNC: {harness.CallSync, byDescriptor, false},
	unix.SYS_MSYNC:     {harness.CallSync, byAddress, false},
	unix.SYS_FTRUNCATE: {harness.CallTruncate, byDescriptor, false},
	unix.SYS_TRUNCATE:  {harness.CallTruncate, byPath, false},
	unix.SYS_RENAMEAT:  {harness.CallRename, byPathAt, false},
	unix.SYS_RENAMEAT2: {harness.CallRename, byPathAt, false},
	unix.SYS_UNLINKAT:  {harness.CallUnlink, byPathAt, false},
	unix.SYS_MKDIRAT:   {harness.CallCreate, byPathAt, false},
	unix.SYS_OPENAT:    {callOpen, byPathAt, false},
}

// A fileCall is a system call on a file.
type fileCall struct {
	callKind
	file string // relative to the data directory, if data is set
	data bool
}

// decode returns the call that a thread is entering, if it is one on a file on a disk.
func decode(tid int, info syscallInfo, dir string) (c fileCall, ok bool) {
	if c.callKind, ok = calls[info.number]; !ok {
		if c.callKind, ok = oldCalls[info.number]; !ok {
			return c, false
		}
	}
	flags := info.args[1]
	if c.names == byPathAt {
		flags = info.args[2]
	}
	if c.class == callOpen && flags&(unix.O_CREAT|unix.O_TRUNC) == 0 {
		return c, false
	}
	var file string
	switch c.names {
	case byDescriptor:
		file = resolve(tid, int32(info.args[0]), "")
	case byPath:
		file = resolve(tid, unix.AT_FDCWD, stringAt(tid, info.args[0]))
	case byPathAt:
		file = resolve(tid, int32(info.args[0]), stringAt(tid, info.args[1]))
	case byAddress:
		c.file, c.data = "a mapped file", true
		return c, true
	}
	if c.class == callOpen {
		if _, err := os.Lstat(procfs.File(tid, "root"+file)); err != nil {
			c.class = harness.CallCreate
		} else if c.class = harness.CallTruncate; flags&unix.O_TRUNC == 0 {
			return c, false
		}
	}
	c.file, c.data = below(dir, file)
	return c, c.data || onDisk(file)
}

// resolve returns the path in a thread's file system of a name that is relative to a descriptor.
func resolve(tid int, fd int32, name string) string {
	if path.IsAbs(name) {
		return path.Clean(name)
	}
	link := "cwd"
	if fd != unix.AT_FDCWD {
		link = "fd/" + strconv.Itoa(int(fd))
	}
	base, _ := os.Readlink(procfs.File(tid, link)) // the call itself fails with a bad descriptor
	return path.Join(base, name)
}

// stringAt reads a path from a thread's memory.
func stringAt(tid int, address uint64) string {
	var text []byte
	for word := make([]byte, 8); len(text) < unix.PathMax; text = append(text, word...) {
		n, err := unix.PtracePeekData(tid, uintptr(address)+uintptr(len(text)), word)
		if end, _, found := bytes.Cut(word[:n], []byte{0}); found || err != nil {
			return string(append(text, end...))
		}
	}
	return ""
}

// atCall handles a thread that is entering or leaving a system call.
func (s *server) atCall(t *thread) {
	info, made := syscallOf(t.id), t.call
	t.call = nil
	switch info.op {
	case unix.PTRACE_SYSCALL_INFO_ENTRY:
		c, ok := decode(t.id, info, s.dir)
		if ok && s.disturb(t, c) || s.enter(t, c, ok) {
			return
		}
		if s.holding && c.data && c.class == harness.CallSync {
			t.delayed = time.Now()
			return
		}
	case unix.PTRACE_SYSCALL_INFO_EXIT:
		if t.fails != 0 {
			_ = failCall(t.id, t.fails) // fails only if the thread has been killed
			t.fails = 0
		} else if -info.number == uint64(unix.EINTR) && procfs.RestartCall(t.id) {
			_ = unix.PtraceInterrupt(t.id) // the same
		} else if made != nil && int64(info.number) >= 0 && s.leave(t, *made) {
			return
		}
	}
	s.resume(t, 0)
}

// disturb applies the disk fault to a call, and reports whether it has taken the thread over.
// A failed sync leaves the data in the page cache, as with a real disk. Reads fail even if the page
// cache has the data.
func (s *server) disturb(t *thread, c fileCall) bool {
	writes := c.class == harness.CallWrite || c.class == harness.CallSync
	var errno unix.Errno
	switch f := s.disk; {
	case c.plain && !c.data:
		return false
	case writes && f.ReadOnly:
		errno = unix.EROFS
	case writes && f.Full:
		errno = unix.ENOSPC
	case writes && s.rand.Float64() < f.WriteErrors,
		c.class == callRead && s.rand.Float64() < f.ReadErrors:
		errno = unix.EIO
	case !writes || f.Slow <= 0:
		return false
	}
	if errno == 0 || skipCall(t.id) == nil {
		s.hits, t.fails = s.hits+1, errno
	}
	if writes && s.disk.Slow > 0 {
		t.delayed = time.Now().Add(s.disk.Slow)
	} else {
		s.resume(t, 0)
	}
	return true
}
