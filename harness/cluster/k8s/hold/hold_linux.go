package hold

import (
	"context"
	"errors"
	"fmt"
	"io"
	"runtime"
	"unsafe"

	"golang.org/x/sys/unix"
)

// cldTrapped is CLD_TRAPPED, the code of a traced process that has stopped.
const cldTrapped = 4

// Process traces a process, prints "holding PID" to out, and forwards the process's signals. It
// returns when the process has exited and ctx has ended. The hold lasts as long as the calling
// goroutine.
func Process(ctx context.Context, pid int, out io.Writer) error {
	runtime.LockOSThread() // a tracer is a thread
	if err := unix.PtraceSeize(pid); err != nil {
		return fmt.Errorf("trace process %d: %w", pid, err)
	}
	if _, err := fmt.Fprintln(out, "holding", pid); err != nil {
		return err
	}

	for {
		var info unix.Siginfo
		err := unix.Waitid(unix.P_PID, pid, &info, unix.WEXITED|unix.WNOWAIT|unix.WALL, nil)
		switch {
		case errors.Is(err, unix.EINTR):
		case err != nil:
			return fmt.Errorf("wait for process %d: %w", pid, err)
		case info.Code == cldTrapped:
			resumeWithSignal(pid)
		default:
			<-ctx.Done()
			return nil
		}
	}
}

// resumeWithSignal makes a traced process handle its signal as it would without a tracer. The
// ptrace calls fail only if the process was killed meanwhile, which the next wait reports.
func resumeWithSignal(pid int) {
	var info unix.Siginfo
	_, _, _ = unix.Syscall6(unix.SYS_PTRACE, unix.PTRACE_GETSIGINFO, uintptr(pid), 0,
		uintptr(unsafe.Pointer(&info)), 0, 0)
	switch {
	case info.Code>>8 != unix.PTRACE_EVENT_STOP:
		_ = unix.PtraceCont(pid, int(info.Signo))
	case info.Signo == int32(unix.SIGTRAP): // it was continued by SIGCONT
		_ = unix.PtraceCont(pid, 0)
	default: // it was stopped by a signal, and must stay stopped
		_, _, _ = unix.Syscall6(unix.SYS_PTRACE, unix.PTRACE_LISTEN, uintptr(pid), 0, 0, 0, 0)
	}
}
