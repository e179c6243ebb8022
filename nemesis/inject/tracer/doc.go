// Package tracer injects faults into running, unmodified processes with ptrace(2). It delays or
// fails their calls on data files, and holds one thread at such a call or at a function.
//
// [Serve] traces only one process and its descendants, and only while a request asks for a fault. A
// traced thread stops twice for each system call. For a function, it puts breakpoints into the
// process's private copy of its code, and removes them before it holds a thread.
//
// With asynchronous I/O, a fault delays or fails io_submit, and not the later completion of the
// request.
//
// All tracing is done by one thread of the server. When that exits, the kernel detaches and resumes
// every traced thread, even if the server was killed. Breakpoints are removed when the server's
// input ends, and after [BreakpointTimeout] in any case.
//
// Serve needs Linux 5.3, CAP_SYS_PTRACE, and CAP_DAC_OVERRIDE for processes of other users.
//
// A container's first process and all its descendants are traced, but processes started with
// "docker exec" are not. A starting node cannot be stopped at a crash point while its clock is
// skewed.
//
// Slow and failing disks affect all processes of a node. Plain "read" and "write" calls are
// affected only if they use a data file. Syncs, and calls with a file offset such as "pwrite", are
// affected whichever file they use.
package tracer
