// Package vdso skews the wall clock of running, unmodified processes on Linux.
//
// Programs in nearly all languages read the time through the vDSO, a small library that the kernel
// maps into every process. A write to it gives that process a private copy. [Serve] puts a jump at
// the entry points of clock_gettime, gettimeofday and time. The code behind it makes the real
// system call and adds the skew. The machine's clock, monotonic clocks and other processes are not
// affected. Forked children inherit the patch; a new program is patched within one tick.
//
// The kernel still compares absolute deadlines with the true time. With a clock that is ahead, a
// call such as pthread_cond_timedwait would hang for the whole offset, and the store would seem not
// to recover. Serve therefore ends the waits whose deadline has passed on the skewed clock
// (waits_linux.go). If the clock is behind, such a wait returns early, and a program that keeps
// retrying it uses more CPU time. Each reading of a clock is a system call during the skew, and so
// is slower than usual.
//
// Serve cannot patch a 32-bit process, or a process that a debugger traces. The fault is then not
// verified.
//
// Serve needs CAP_SYS_PTRACE, and CAP_DAC_OVERRIDE for processes of other users. A new server can
// undo the patches of a killed one, because it reads the original bytes from its own vDSO.
//
// File timestamps and CLOCK_TAI keep the true time. When the fault ends, the clock jumps back to
// the true time. A "timerfd" or POSIX timer that is set to an absolute wall-clock time fires late
// or early by the amount of the skew. An attached container must have its own PID namespace.
package vdso
