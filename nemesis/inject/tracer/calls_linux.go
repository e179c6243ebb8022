//go:build amd64 || arm64

package tracer

import (
	"bytes"
	"encoding/binary"
	"os"
	"path"
	"strconv"
	"time"

	"golang.org/x/sys/unix"

	"cartwheel/harness"
	"cartwheel/nemesis/inject/procfs"
)

// Classes of calls besides those of [harness.Point].
const (
	callRead     = "read"
	callAllocate = "allocate"
	callOpen     = "open" // creates, truncates, or does neither
)

// A callKind says what a system call does, and how its arguments name the file.
type callKind struct {
	class        string
	fileArgument fileArgumentKind
	// dataDirOnly is set for the calls that programs also use for their logs and libraries. Disk
	// faults affect those only in the data directory.
	dataDirOnly bool
}

type fileArgumentKind int

const (
	byDescriptor      fileArgumentKind = iota // the first argument
	byThirdDescriptor                         // the third argument
	byControlBlock                            // of asynchronous I/O
	byPath                                    // the first argument
	byPathAt                                  // a directory's descriptor, then a path
	byAddress                                 // of a mapping
)

// fileSyscalls are the system calls that all architectures have. See also legacySyscalls.
var fileSyscalls = map[uint64]callKind{
	unix.SYS_READ:            {callRead, byDescriptor, true},
	unix.SYS_READV:           {callRead, byDescriptor, true},
	unix.SYS_PREAD64:         {callRead, byDescriptor, false},
	unix.SYS_PREADV:          {callRead, byDescriptor, false},
	unix.SYS_PREADV2:         {callRead, byDescriptor, false},
	unix.SYS_WRITE:           {harness.CallWrite, byDescriptor, true},
	unix.SYS_WRITEV:          {harness.CallWrite, byDescriptor, true},
	unix.SYS_PWRITE64:        {harness.CallWrite, byDescriptor, false},
	unix.SYS_PWRITEV:         {harness.CallWrite, byDescriptor, false},
	unix.SYS_PWRITEV2:        {harness.CallWrite, byDescriptor, false},
	unix.SYS_SENDFILE:        {harness.CallWrite, byDescriptor, true},
	unix.SYS_SPLICE:          {harness.CallWrite, byThirdDescriptor, true},
	unix.SYS_COPY_FILE_RANGE: {harness.CallWrite, byThirdDescriptor, true},
	unix.SYS_IO_SUBMIT:       {harness.CallWrite, byControlBlock, false},
	unix.SYS_FALLOCATE:       {callAllocate, byDescriptor, false},
	unix.SYS_FSYNC:           {harness.CallSync, byDescriptor, false},
	unix.SYS_FDATASYNC:       {harness.CallSync, byDescriptor, false},
	unix.SYS_MSYNC:           {harness.CallSync, byAddress, false},
	unix.SYS_FTRUNCATE:       {harness.CallTruncate, byDescriptor, false},
	unix.SYS_TRUNCATE:        {harness.CallTruncate, byPath, false},
	unix.SYS_RENAMEAT:        {harness.CallRename, byPathAt, false},
	unix.SYS_RENAMEAT2:       {harness.CallRename, byPathAt, false},
	unix.SYS_UNLINKAT:        {harness.CallUnlink, byPathAt, false},
	unix.SYS_MKDIRAT:         {harness.CallCreate, byPathAt, false},
	unix.SYS_OPENAT:          {callOpen, byPathAt, false},
}

// A fileCall is a system call on a file.
type fileCall struct {
	callKind
	syscallInfo
	file       string // relative to the data directory, if isDataFile is set
	isDataFile bool
}

// decodeFileCall returns the call that a thread is entering, if it is one on a file on a disk.
func decodeFileCall(tid int, info syscallInfo, dir string) (c fileCall, ok bool) {
	if c.callKind, ok = fileSyscalls[info.number]; !ok {
		if c.callKind, ok = legacySyscalls[info.number]; !ok {
			return c, false
		}
	}

	c.syscallInfo = info
	flags := info.args[1]
	if c.fileArgument == byPathAt {
		flags = info.args[2]
	}
	if c.class == callOpen && flags&(unix.O_CREAT|unix.O_TRUNC) == 0 {
		return c, false
	}

	var file string
	switch c.fileArgument {
	case byDescriptor:
		file = resolvePath(tid, int32(info.args[0]), "")
	case byThirdDescriptor:
		file = resolvePath(tid, int32(info.args[2]), "")
	case byControlBlock:
		c.class, file = firstSubmittedWrite(tid, info.args[2], info.args[1])
	case byPath:
		file = resolvePath(tid, unix.AT_FDCWD, readString(tid, info.args[0]))
	case byPathAt:
		file = resolvePath(tid, int32(info.args[0]), readString(tid, info.args[1]))
	case byAddress:
		c.file, c.isDataFile = "a mapped file", true
		return c, true
	}

	if c.class == callOpen {
		if _, err := os.Lstat(procfs.Path(tid, "root"+file)); err != nil {
			c.class = harness.CallCreate
		} else if c.class = harness.CallTruncate; flags&unix.O_TRUNC == 0 {
			return c, false
		}
	}

	c.file, c.isDataFile = relativeToDir(dir, file)
	if !c.isDataFile && isOnDisk(file) {
		c.file, c.isDataFile = relativeToDir(resolveSymlinks(tid, dir), file)
	}
	return c, c.isDataFile || isOnDisk(file)
}

// firstSubmittedWrite returns the first write or sync of a file among the control blocks of
// io_submit(2). Their layout is struct iocb in linux/aio_abi.h.
func firstSubmittedWrite(tid int, pointers, count uint64) (class, file string) {
	const blocksMax, commandOffset = 128, 16
	for i := range min(count, blocksMax) {
		word := readWord(tid, readWord(tid, pointers+8*i)+commandOffset)
		switch uint16(word) {
		case 1, 8: // IOCB_CMD_PWRITE, IOCB_CMD_PWRITEV
			class = harness.CallWrite
		case 2, 3: // IOCB_CMD_FSYNC, IOCB_CMD_FDSYNC
			class = harness.CallSync
		default:
			continue
		}
		if file := resolvePath(tid, int32(word>>32), ""); isOnDisk(file) {
			return class, file
		}
	}
	return "", ""
}

// resolvePath returns the path in a thread's file system of a name that is relative to a
// descriptor.
func resolvePath(tid int, fd int32, name string) string {
	if path.IsAbs(name) {
		dir, base := path.Split(name)
		return path.Join(resolveSymlinks(tid, dir), base)
	}
	link := "cwd"
	if fd != unix.AT_FDCWD {
		link = "fd/" + strconv.Itoa(int(fd))
	}
	base, _ := os.Readlink(procfs.Path(tid, link)) // the call itself fails with a bad descriptor
	if name == "" || !path.IsAbs(base) {
		return base
	}
	return resolvePath(tid, fd, base+"/"+name)
}

// resolveSymlinks resolves the symbolic links in the path of a directory in a thread's file system.
// It returns the path unchanged if it does not exist, and before Linux 5.6.
func resolveSymlinks(tid int, dir string) string {
	const flags = unix.O_PATH | unix.O_CLOEXEC
	root, err := unix.Open(procfs.Path(tid, "root"), flags, 0)
	if err != nil {
		return dir
	}
	defer func() { _ = unix.Close(root) }()
	fd, err := unix.Openat2(root, dir, &unix.OpenHow{Flags: flags, Resolve: unix.RESOLVE_IN_ROOT})
	if err != nil {
		return dir
	}
	defer func() { _ = unix.Close(fd) }()
	return resolvePath(os.Getpid(), int32(fd), "")
}

// readWord reads eight bytes from a thread's memory. It returns 0 for a bad address.
func readWord(tid int, address uint64) uint64 {
	var word [8]byte
	_, _ = unix.PtracePeekData(tid, uintptr(address), word[:])
	return binary.LittleEndian.Uint64(word[:])
}

// readString reads a path from a thread's memory.
func readString(tid int, address uint64) string {
	var text []byte
	for word := make([]byte, 8); len(text) < unix.PathMax; text = append(text, word...) {
		n, err := unix.PtracePeekData(tid, uintptr(address)+uintptr(len(text)), word)
		if end, _, found := bytes.Cut(word[:n], []byte{0}); found || err != nil {
			return string(append(text, end...))
		}
	}
	return ""
}

// handleSyscallStop handles a thread that is entering or leaving a system call.
func (s *server) handleSyscallStop(t *thread) {
	info, pendingCall := currentSyscall(t.id), t.call
	t.call = nil
	switch info.op {
	case unix.PTRACE_SYSCALL_INFO_ENTRY:
		c, ok := decodeFileCall(t.id, info, s.dir)
		if ok && s.applyDiskFault(t, c) || s.onCallEntry(t, c, ok) {
			return
		}
		if s.holdsSyncs && c.isDataFile && c.class == harness.CallSync {
			t.delayedUntil = time.Now()
			return
		}
	case unix.PTRACE_SYSCALL_INFO_EXIT:
		if t.injectedErrno != 0 {
			_ = failCall(t.id, t.injectedErrno) // fails only if the thread has been killed
			t.injectedErrno = 0
		} else if t.originalCount != 0 {
			_ = setSyscallCountArg(t.id, t.originalCount) // the same
			t.originalCount = 0
		} else if -info.number == uint64(unix.EINTR) && procfs.RestartInterruptedSyscall(t.id) {
			_ = unix.PtraceInterrupt(t.id) // the same
		} else if pendingCall != nil && int64(info.number) >= 0 && s.onCallSuccess(t, *pendingCall) {
			return
		}
	}
	s.resume(t, 0)
}
