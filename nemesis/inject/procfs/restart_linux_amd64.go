package procfs

import "golang.org/x/sys/unix"

// RestartInterruptedSyscall makes a thread in a ptrace stop repeat its system call if that has
// failed with EINTR, and reports whether it did. Some calls, such as epoll_wait, fail so whenever a
// tracer interrupts them (signal(7)), which a program without signal handlers does not expect. If a
// handler runs, the call still fails. Its timeout begins again.
//
// The kernel restarts calls only on its way out of signal handling. A thread that has stopped at
// the exit of the call must therefore be interrupted, too.
func RestartInterruptedSyscall(tid int) bool {
	const restartUnlessHandled = 514 // ERESTARTNOHAND, see arch/x86/kernel/signal.c
	var r unix.PtraceRegs
	if unix.PtraceGetRegs(tid, &r) != nil || -r.Rax != uint64(unix.EINTR) ||
		int64(r.Orig_rax) < 0 || r.Orig_rax == unix.SYS_CLOSE { // that has taken effect
		return false
	}
	r.Rax = 1<<64 - restartUnlessHandled
	return unix.PtraceSetRegs(tid, &r) == nil
}
