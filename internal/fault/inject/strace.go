package inject

import (
	"fmt"
	"hash/fnv"
	"strings"
	"time"

	"cartwheel/harness"
)

// Disk faults are injected at the store's system calls: strace delays or fails syncs and positioned
// writes, and fails positioned reads. Plain reads and writes are spared, since sockets use them.
// That works with any binary, leaves the file system and the kernel alone, and logs one line for
// each affected call.
//
// When a sync fails the data is in the page cache, as with a real disk, so a failed write may have
// taken effect. Reads fail even if the page cache has the data, but a store does not read what it
// holds in memory: it needs small caches to see read errors (see [harness.StoreOptions]). Reads of
// /proc and /sys fail too, and are not counted.
const (
	TraceTimeout  = 10 * time.Second // for strace to attach
	TraceAttached = "attached"       // what strace prints once it has attached

	writeCalls  = "fsync,fdatasync,msync,pwrite64,pwritev"
	readCalls   = "pread64"
	delayedCall = "(DELAYED)"
	failedCall  = "(INJECTED)"
	resumedCall = " resumed>"
)

// TraceCommand returns the strace command that injects a disk fault into a process of a node. It
// prints the file of each descriptor, for [CountHits]. If only some writes fail, only those are
// slow: strace has one rule for each system call.
func TraceCommand(n harness.NodeID, pid string, f harness.DiskFault) []string {
	args := []string{"strace", "-f", "-y", "-p", pid, "-e", "signal=none"}
	chance, errno := 1.0, ""
	switch {
	case f.ReadOnly:
		errno = "EROFS"
	case f.Full:
		errno = "ENOSPC"
	case f.WriteErrors > 0:
		errno, chance = "EIO", f.WriteErrors
	}
	how := ""
	if errno != "" {
		how += fmt.Sprintf(":error=%s:when=%s", errno, when(n, writeCalls, chance))
	}
	if f.Slow > 0 {
		how += fmt.Sprintf(":delay_enter=%dus", f.Slow.Microseconds())
	}
	var calls, inject []string
	if how != "" {
		calls, inject = append(calls, writeCalls), append(inject, "-e", "inject="+writeCalls+how)
	}
	if f.ReadErrors > 0 {
		calls, inject = append(calls, readCalls), append(inject, "-e",
			fmt.Sprintf("inject=%s:error=EIO:when=%s", readCalls, when(n, readCalls, f.ReadErrors)))
	}
	return append(append(args, "-e", "trace="+strings.Join(calls, ",")), inject...)
}

// traceAllScript runs strace on all processes in the mount namespace of process 1. That excludes
// our sidecars, which share only the PID namespace.
const traceAllScript = `for p in /proc/[0-9]*; do
	[ ! "$p/ns/mnt" -ef /proc/1/ns/mnt ] || pids+=,${p#/proc/}
done
exec "${@/#ALL/${pids#,}}"`

// TraceAllCommand is [TraceCommand] for all processes of the container whose process namespace it
// runs in: a store may have several, or run under a script.
func TraceAllCommand(n harness.NodeID, f harness.DiskFault) []string {
	return bash(traceAllScript, "trace", TraceCommand(n, "ALL", f)...)
}

// when returns strace's "when" expression for a failure probability: the first call that fails,
// and the interval between failures. strace counts each thread separately (strace(1): "per syscall
// and per tracee"), and some threads make few calls. So the first failure varies by node and
// fault, which keeps a thread's first call from failing more often than later ones.
func when(n harness.NodeID, calls string, chance float64) string {
	const stepMax = 65535 // of strace
	step := max(1, uint64(min(1/chance+0.5, stepMax)))
	h := fnv.New64a()
	fmt.Fprintf(h, "%s %s %g", n, calls, chance)
	return fmt.Sprintf("%d+%d", 1+h.Sum64()%step, step)
}

// CountHits counts the delayed and failed calls in a log of strace. A call that was both has one
// line. A call that another thread interrupts has two, and only the first names the file.
func CountHits(log string) (n uint64) {
	elsewhere := map[string]bool{} // by thread: its current call is not on a disk
	for line := range strings.Lines(log) {
		thread := ""
		if rest, ok := strings.CutPrefix(line, "[pid "); ok {
			thread, _, _ = strings.Cut(rest, "]")
		}
		if !strings.Contains(line, resumedCall) {
			elsewhere[thread] = strings.Contains(line, readCalls+"(") && !ofDisk(line)
		}
		if hit := strings.Contains(line, failedCall) || strings.Contains(line, delayedCall); hit &&
			!elsewhere[thread] {
			n++
		}
	}
	return n
}

// ofDisk reports whether a call's descriptor is a file outside /proc and /sys.
func ofDisk(line string) bool {
	return strings.Contains(line, "</") && !strings.Contains(line, "</proc/") &&
		!strings.Contains(line, "</sys/")
}
