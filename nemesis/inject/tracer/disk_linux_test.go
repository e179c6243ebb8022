//go:build amd64 || arm64

package tracer

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"cartwheel/harness"
)

// fileCalls are commands of the traced store. Each makes one call on the file "log".
var fileCalls = map[string]func(fd int, name string) (int, error){
	"append": func(fd int, _ string) (int, error) { return unix.Write(fd, []byte("abcdef")) },
	"append buffers": func(fd int, _ string) (int, error) {
		return unix.Writev(fd, [][]byte{[]byte("ab"), []byte("cdef")})
	},
	"overwrite": func(fd int, _ string) (int, error) { return unix.Pwrite(fd, []byte("x"), 0) },
	"reserve": func(fd int, _ string) (int, error) {
		return 0, unix.Fallocate(fd, unix.FALLOC_FL_KEEP_SIZE, 0, 1<<20)
	},
	"copy": func(fd int, _ string) (int, error) {
		return unix.CopyFileRange(fd, new(int64), fd, nil, 1, 0)
	},
	"submit": submitWrite,
	"rename": func(_ int, name string) (int, error) { return 0, os.Rename(name, name+".old") },
	"unlink": func(_ int, name string) (int, error) { return 0, unix.Unlink(name) },
	"empty":  func(_ int, name string) (int, error) { return 0, os.WriteFile(name, nil, 0o600) },
}

func submitWrite(fd int, _ string) (int, error) {
	var id uintptr
	if _, _, errno := unix.Syscall(unix.SYS_IO_SETUP, 1, uintptr(unsafe.Pointer(&id)), 0); errno != 0 {
		return 0, errno
	}
	block := &[8]uint64{2: 1 | uint64(fd)<<32} // IOCB_CMD_PWRITE
	_, _, errno := unix.Syscall(unix.SYS_IO_SUBMIT, id, 1, uintptr(unsafe.Pointer(&block)))
	return 0, errno
}

// callOnLog runs one of fileCalls at the end of the log, which it reaches through a symbolic link.
func callOnLog(command, dir string) string {
	name := filepath.Join(dir+"-link", "log")
	fd, _ := unix.Open(name, unix.O_RDWR, 0)
	defer func() { _ = unix.Close(fd) }()
	_, _ = unix.Seek(fd, 0, unix.SEEK_END)
	return fmt.Sprint(fileCalls[command](fd, name))
}

func startWithLog(t *testing.T) tracedStore {
	s := startTraced(t)
	s.expect(fmt.Sprint(os.WriteFile(filepath.Join(s.dir, "log"), []byte("0"), 0o600),
		os.Symlink(s.dir, s.dir+"-link")), "<nil> <nil>")
	return s
}

func TestFullDiskCutsAnAppendShortAndThenRefusesSpace(t *testing.T) {
	for command, stored := range map[string]string{"append": "abc", "append buffers": "ab"} {
		s := startWithLog(t)
		s.request(Request{Op: InjectDiskFault, Disk: harness.DiskFault{Full: true}})
		s.expect(s.store.call(command), fmt.Sprint(len(stored), nil))
		for _, refused := range []string{command, "reserve", "copy", "submit"} {
			s.expect(s.store.call(refused), "no space left")
		}
		s.expect(s.store.call("overwrite"), "1 <nil>")
		s.request(Request{Op: Heal})
		s.expect(s.store.call(command), "6 <nil>")
		log, _ := os.ReadFile(filepath.Join(s.dir, "log"))
		s.expect(string(log), "x"+stored+"abcdef")
	}
}

func TestFullDiskGrantsReservedSpaceOnlyAtFirst(t *testing.T) {
	s := startWithLog(t)
	s.expect(s.store.call("reserve"), "<nil>")
	s.request(Request{Op: InjectDiskFault, Disk: harness.DiskFault{Full: true}})
	s.expect(s.store.call("append"), "6 <nil>")

	late := fullDisk{since: time.Now().Add(-2 * reservedSpaceGrace)}
	if _, errno := late.callOutcome(0, fileCall{callKind: fileSyscalls[unix.SYS_FSYNC]}); errno != unix.ENOSPC {
		t.Errorf("a store that needs no new space is never hit: %v", errno)
	}
}

func TestReadOnlyDiskRefusesEveryChange(t *testing.T) {
	s := startWithLog(t)
	s.request(Request{Op: InjectDiskFault, Disk: harness.DiskFault{ReadOnly: true}})
	for command := range fileCalls {
		if got := s.store.call(command); !strings.Contains(got, "read-only file system") {
			t.Errorf("%s: %s, want a read-only file system error", command, got)
		}
	}
	log, _ := os.ReadFile(filepath.Join(s.dir, "log"))
	s.expect(string(log), "0")
}

func TestAnyCleanupPassesOverWritesAndFollowsLinks(t *testing.T) {
	for command, want := range map[string]string{
		"empty": "after truncating log", "rename": "after renaming log", "unlink": "after removing log",
	} {
		s := startWithLog(t)
		s.request(Request{Op: HoldAtPoint, Point: harness.Point{Call: harness.AnyPoint, After: true}})
		s.expect(s.store.call("append"), "6 <nil>")
		s.store.send(command)
		s.expect(s.awaitHeldThread().Reached.String(), want)
	}
}

func TestFullDiskAlsoCutsTheFirstAppendToANewLogShort(t *testing.T) {
	s := startWithLog(t)
	s.request(Request{Op: InjectDiskFault, Disk: harness.DiskFault{Full: true}})
	s.expect(s.store.call("append"), "3 <nil>")
	s.expect(s.store.call("rename"), "<nil>")
	s.expect(s.store.call("empty"), "<nil>")
	s.expect(s.store.call("append"), "3 <nil>")
}
