//go:build amd64 || arm64

package tracer

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"cartwheel/harness"
	"cartwheel/nemesis/inject/procfs"
)

// A thread is one that is traced.
type thread struct {
	id           int
	hasStopped   bool           // it has stopped before
	call         *harness.Point // the call on a data file that it is making, if an aim watches those
	delayedUntil time.Time      // until when a slow disk keeps it stopped
	// The error of its skipped call. It is set when the call returns, because a container's seccomp
	// filter refuses a skipped call with an error of its own.
	injectedErrno     unix.Errno
	originalCount     uint64 // of a write that was cut short; the program expects it back in its register
	mayBeAtBreakpoint bool   // it may have reached a breakpoint that was removed since
	detaching         bool   // it has to be interrupted once more before it is detached
}

// rootPID returns the node's first process, or 0 if the node is dead.
func (q Request) rootPID() int {
	if q.Container == "" {
		return q.Root
	}
	return procfs.FindContainerInit(procfs.ListIDs("/proc"), q.Container)
}

// seizeTimeout is how long attach waits for another tracer, such as the one that skews clocks.
const seizeTimeout = 2 * time.Second

// attach traces all threads of a process and of its descendants, and all that they start. Each is
// interrupted, so that it goes on in the way that the present faults need.
func (s *server) attach(root int) error {
	if root == 0 {
		return errors.New("the node has no process")
	}

	for _, t := range s.threads {
		_ = unix.PtraceInterrupt(t.id) // it may have exited
	}

	for deadline, found := time.Now().Add(seizeTimeout), true; found; {
		found = false
		for _, pid := range procfs.RootsAndDescendants([]int{root}) {
			for _, tid := range procfs.ListIDs(procfs.Path(pid, "task")) {
				if s.threads[tid] != nil {
					continue
				}
				switch err := ptraceSeize(tid); {
				case err == nil:
					s.threads[tid], found = &thread{id: tid}, true
				case errors.Is(err, errAlreadyTraced) && time.Now().Before(deadline):
					time.Sleep(time.Millisecond)
					found = true
				case !procfs.IsProcessGone(err):
					return fmt.Errorf("process %d (%s): %w", pid, procfs.StatusField(pid, "Name"), err)
				}
			}
		}
	}
	return nil
}

var errAlreadyTraced = errors.New("a debugger traces it")

func ptraceSeize(tid int) error {
	const options = unix.PTRACE_O_TRACESYSGOOD | unix.PTRACE_O_TRACECLONE |
		unix.PTRACE_O_TRACEFORK | unix.PTRACE_O_TRACEVFORK | unix.PTRACE_O_TRACEEXEC
	_, _, errno := unix.Syscall6(unix.SYS_PTRACE, unix.PTRACE_SEIZE, uintptr(tid), 0, options, 0, 0)
	if errno == 0 {
		return unix.PtraceInterrupt(tid)
	}

	switch state, tracerPID := procfs.StatusField(tid, "State"), procfs.StatusField(tid, "TracerPid"); {
	case state == "" || tracerPID == "" || state[0] == 'Z' || state[0] == 'X':
		return unix.ESRCH
	case tracerPID == strconv.Itoa(unix.Gettid()): // a traced thread has just started it
		return nil
	case tracerPID != "0":
		return errAlreadyTraced
	}
	return fmt.Errorf("ptrace: %w", errno)
}

// reapBatchSize is how many stops are handled before timers and requests get their turn.
const reapBatchSize = 200

// handleThreadEvents handles the threads that have stopped or exited, and reports whether more may
// be waiting.
func (s *server) handleThreadEvents() bool {
	for range reapBatchSize {
		var status unix.WaitStatus
		tid, err := unix.Wait4(-1, &status, unix.WALL|unix.WNOHANG|unix.WNOTHREAD, nil)
		switch {
		case err != nil || tid == 0:
			return false
		case status.Exited() || status.Signaled():
			s.forgetThread(tid)
		default:
			s.handleStop(s.ensureThread(tid), unix.Signal(status>>8&0xff), int(status>>16))
		}
	}
	return true
}

// ensureThread returns the thread with an id. The kernel may report a new one before its creation.
func (s *server) ensureThread(tid int) *thread {
	if s.threads[tid] == nil {
		s.threads[tid] = &thread{id: tid, mayBeAtBreakpoint: true}
	}
	return s.threads[tid]
}

func (s *server) forgetThread(tid int) {
	if w := s.watch; w != nil && w.heldThread == s.threads[tid] {
		w.heldThread, w.Held = nil, false
	}
	if delete(s.threads, tid); len(s.threads) == 0 {
		s.disk, s.holdsSyncs = harness.DiskFault{}, false // the next process must be able to start
	}
}

// handleStop handles one stop of a thread. ptrace(2) describes their kinds under "Stopped states".
func (s *server) handleStop(t *thread, sig unix.Signal, event int) {
	if b := s.breakpoints(); b != nil {
		if !t.hasStopped {
			b.clearChild(t.id)
		}
		t.mayBeAtBreakpoint = t.mayBeAtBreakpoint && isSignalInSet(t.id, "SigPnd", unix.SIGTRAP)
	}

	t.hasStopped = true
	leaves := t.detaching && event == unix.PTRACE_EVENT_STOP

	// Any other stop cancels an interrupt.
	t.detaching = t.detaching && !leaves && unix.PtraceInterrupt(t.id) == nil
	switch {
	case sig == unix.SIGTRAP|0x80:
		s.handleSyscallStop(t)
	case event == unix.PTRACE_EVENT_STOP && sig != unix.SIGTRAP: // it stays stopped, as by SIGSTOP
		_, _, _ = unix.Syscall(unix.SYS_PTRACE, unix.PTRACE_LISTEN, uintptr(t.id), 0)
	case leaves:
		procfs.RestartInterruptedSyscall(t.id)
		s.detach(t, 0)
	case event == unix.PTRACE_EVENT_STOP:
		procfs.RestartInterruptedSyscall(t.id)
		s.resume(t, 0)
	case event != 0:
		s.handleCloneOrExec(t, event)
		s.resume(t, 0)
	case sig == unix.SIGTRAP && s.handleBreakpoint(t):
	case isFatalSignal(t.id, sig):
		// The first process of a container survives this while it is traced (force_sig_info_to_task
		// in kernel/signal.c). Without a tracer, it repeats the instruction and dies.
		s.detach(t, sig)
	default:
		procfs.RestartInterruptedSyscall(t.id) // a traced thread is woken even by a signal that it ignores
		s.resume(t, sig)
	}
}

// detach lets a stopped thread go on untraced, with a signal or with none.
func (s *server) detach(t *thread, sig unix.Signal) {
	_, _, _ = unix.Syscall6(unix.SYS_PTRACE, unix.PTRACE_DETACH, uintptr(t.id), 0, uintptr(sig), 0, 0)
	s.forgetThread(t.id)
}

// isFatalSignal reports whether a thread has stopped for a signal that its own instruction has
// caused, and that has no handler.
func isFatalSignal(tid int, sig unix.Signal) bool {
	switch sig {
	case unix.SIGSEGV, unix.SIGBUS, unix.SIGILL, unix.SIGFPE, unix.SIGTRAP:
		var info unix.Siginfo
		_, _, errno := unix.Syscall6(unix.SYS_PTRACE, unix.PTRACE_GETSIGINFO, uintptr(tid), 0,
			uintptr(unsafe.Pointer(&info)), 0, 0)
		return errno == 0 && info.Code > 0 && !isSignalInSet(tid, "SigCgt", sig)
	}
	return false
}

// isSignalInSet reports whether a signal is in one of the sets in a thread's status.
func isSignalInSet(tid int, set string, sig unix.Signal) bool {
	bits, _ := strconv.ParseUint(procfs.StatusField(tid, set), 16, 64)
	return bits&(1<<(sig-1)) != 0
}

// detachAll ends all disk faults, and detaches each thread at the stop after an interrupt. Anywhere
// else its call could fail with EINTR: at the call's entry, before an interrupt has been handled,
// or after an ignored signal has woken it. Threads that are frozen or wait for the disk are not
// waited for; the exit of the tracing thread detaches them.
func (s *server) detachAll() {
	s.disk, s.holdsSyncs = harness.DiskFault{}, false
	for _, t := range s.threads {
		if t.detaching = unix.PtraceInterrupt(t.id) == nil; !t.delayedUntil.IsZero() {
			s.resume(t, 0)
		}
	}
	s.handleStopsWhile(func(t *thread) bool {
		if !t.detaching || t.originalCount != 0 {
			return t.originalCount != 0
		}
		state := procfs.StatusField(t.id, "State")
		return strings.HasPrefix(state, "R") || strings.HasPrefix(state, "t")
	})
}

// stopTimeout is how long threads may take to stop after an interrupt.
const stopTimeout = 3 * time.Second

// handleStopsWhile handles stops for as long as any thread is awaited, up to stopTimeout.
func (s *server) handleStopsWhile(awaited func(*thread) bool) {
	for end := time.Now().Add(stopTimeout); time.Now().Before(end) &&
		slices.ContainsFunc(slices.Collect(maps.Values(s.threads)), awaited); {
		if !s.handleThreadEvents() {
			time.Sleep(200 * time.Microsecond)
		}
	}
}

// handleCloneOrExec notes that a thread has started another one, or a new program.
func (s *server) handleCloneOrExec(t *thread, event int) {
	other, err := unix.PtraceGetEventMsg(t.id)
	switch {
	case err != nil:
	case event != unix.PTRACE_EVENT_EXEC:
		if procfs.StatusField(int(other), "State") != "" { // its exit may have been handled already
			s.ensureThread(int(other))
		}
	case int(other) != t.id: // it has taken over the id of the first thread
		s.forgetThread(int(other))
	}
	if w := s.watch; w != nil && event == unix.PTRACE_EVENT_EXEC {
		w.inContainerRuntime = false
	}
}

// resume lets a thread go on with a signal, or with none. It will stop at system calls only if a
// fault needs that.
func (s *server) resume(t *thread, sig unix.Signal) {
	if s.hasDiskFault() || s.watch.watchesCalls() || t.injectedErrno != 0 || t.originalCount != 0 {
		_ = unix.PtraceSyscall(t.id, int(sig)) // fails only if the thread has been killed
	} else {
		_ = unix.PtraceCont(t.id, int(sig))
	}
}

// A syscallInfo is struct ptrace_syscall_info. At the exit of a call, number is its result.
type syscallInfo struct {
	op     uint8
	_      [3]uint8
	arch   uint32
	_, _   uint64
	number uint64
	args   [6]uint64
}

// currentSyscall returns the call at which a thread has stopped. It is zero for a 32-bit call.
func currentSyscall(tid int) (info syscallInfo) {
	_, _, errno := unix.Syscall6(unix.SYS_PTRACE, unix.PTRACE_GET_SYSCALL_INFO, uintptr(tid),
		unsafe.Sizeof(info), uintptr(unsafe.Pointer(&info)), 0, 0)
	if errno != 0 || info.arch != auditArch {
		return syscallInfo{}
	}
	return info
}

func changeRegisters(tid int, change func(*unix.PtraceRegs)) error {
	var regs unix.PtraceRegs
	if err := unix.PtraceGetRegs(tid, &regs); err != nil {
		return err
	}
	change(&regs)
	return unix.PtraceSetRegs(tid, &regs)
}
