//go:build amd64 || arm64

package tracer

import (
	"context"
	"fmt"
	"os"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"testing"
	"unsafe"

	"golang.org/x/sys/unix"

	"cartwheel/harness"
	"cartwheel/nemesis/inject/procfs"
)

// removeHandler takes a signal away from Go's runtime.
func removeHandler(sig unix.Signal) {
	var action [4]uint64
	_, _, _ = unix.RawSyscall6(unix.SYS_RT_SIGACTION, uintptr(sig), uintptr(unsafe.Pointer(&action)), 0, 8, 0, 0)
}

// pollWithoutHandlers prints the error of an epoll_wait that no event ends.
func pollWithoutHandlers(timeout int) {
	runtime.LockOSThread()
	removeHandler(unix.SIGURG)
	poll, err := unix.EpollCreate1(0)
	for fmt.Println(unix.Gettid()); err == nil; {
		_, err = unix.EpollWait(poll, make([]unix.EpollEvent, 1), timeout)
	}
	fmt.Println(err)
}

func segfault() {
	removeHandler(unix.SIGSEGV)
	fmt.Println(*map[int]*int{}[0])
}

// startPolling starts a store, and returns its thread that waits in [pollWithoutHandlers].
func startPolling(t *testing.T) (s tracedStore, tid int) {
	t.Helper()
	if runtime.GOARCH != "amd64" {
		t.Skip("SKIPPED: calls are restarted only on amd64")
	}
	s = startTraced(t)
	if _, err := fmt.Sscan(s.store.call("poll"), &tid); err != nil {
		t.Fatal(err)
	}
	return s, tid
}

func TestOnlyASignalWithAHandlerInterruptsACall(t *testing.T) {
	s, tid := startPolling(t)
	s.store.call("poll often")
	slow := Request{Op: InjectDiskFault, Disk: harness.DiskFault{Slow: 1}}
	for i := range 30 {
		if s.request(slow); i%2 == 0 {
			s.request(Request{Op: HoldAtPoint, Point: harness.Point{Function: thisPackage + "save"}})
			_ = unix.Tgkill(s.store.Process.Pid, tid, unix.SIGURG) // ignored by default
			s.request(Request{Op: Release})
		}
		s.request(Request{Op: Heal})
		s.expect(s.store.call("ping"), "alive")
	}

	for s.request(slow); !strings.HasPrefix(procfs.StatusField(tid, "State"), "S"); {
		s.request(Request{Op: Poll})
	}
	_ = unix.Tgkill(s.store.Process.Pid, tid, unix.SIGWINCH)
	s.expect(s.store.receive(), unix.EINTR.Error())
}

// Go's runtime sends such a signal, too, when it tries to preempt the polling thread.
func TestIgnoredSignalInterruptsNoCallWhileTheTracerDetaches(t *testing.T) {
	s, tid := startPolling(t)
	for range 10 {
		s.request(Request{Op: InjectDiskFault, Disk: harness.DiskFault{Slow: 1}})
		ctx, cancel := context.WithCancel(t.Context())
		var signalling sync.WaitGroup
		signalling.Go(func() {
			for ctx.Err() == nil {
				_ = unix.Tgkill(s.store.Process.Pid, tid, unix.SIGURG)
				runtime.Gosched()
			}
		})
		s.request(Request{Op: Heal})
		cancel()
		signalling.Wait()
		s.expect(s.store.call("ping"), "alive")
	}
}

func TestTracedFirstProcessDiesOfASegmentationFault(t *testing.T) {
	s := startTracedWith(t, &syscall.SysProcAttr{
		Cloneflags:  unix.CLONE_NEWPID | unix.CLONE_NEWUSER,
		UidMappings: []syscall.SysProcIDMap{{HostID: os.Getuid(), Size: 1}},
	})
	s.request(Request{Op: InjectDiskFault, Disk: harness.DiskFault{Full: true}})
	s.store.send("segfault")
	s.expect(fmt.Sprint(s.store.Wait()), "segmentation fault")
}
