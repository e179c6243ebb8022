//go:build amd64 || arm64

package vdso

import (
	"encoding/binary"
	"os"
	"time"

	"golang.org/x/sys/unix"

	"cartwheel/nemesis/inject/procfs"
)

// A timedWait is a system call that blocks until a time on the wall clock, as
// pthread_cond_timedwait and sem_timedwait do. The program has computed that time from its skewed
// clock, but the kernel uses the true one. With a clock that is ahead, the thread would hang for
// the whole offset, even after the fault. No real clock does that, and the store would be blamed
// for it.
type timedWait struct {
	deadline     time.Time
	timespec     uint64     // address of the deadline
	timeoutErrno unix.Errno // the call's result on a timeout
	pc           uint64     // the call's return address
}

// currentWallClockWait returns the wait that a thread is in, or the zero value.
func currentWallClockWait(tid int) timedWait {
	const (
		futexPrivate      = 128
		futexWaitRealtime = 9 | 256 // FUTEX_WAIT_BITSET | FUTEX_CLOCK_REALTIME
		futexMatchAny     = 0xffffffff
	)

	t, err := readThreadState(tid)
	w := timedWait{pc: t.pc}
	switch {
	case err != nil:
	// An interrupted futex call continues as restart_syscall, with the same registers.
	case (t.call == unix.SYS_FUTEX || t.call == unix.SYS_RESTART_SYSCALL) &&
		uint32(t.args[1])&^futexPrivate == futexWaitRealtime && uint32(t.args[5]) == futexMatchAny:
		w.timespec, w.timeoutErrno = t.args[3], unix.ETIMEDOUT
	case t.call == unix.SYS_CLOCK_NANOSLEEP && uint32(t.args[0]) == unix.CLOCK_REALTIME &&
		uint32(t.args[1]) == unix.TIMER_ABSTIME:
		w.timespec = t.args[2]
	}

	if w.timespec != 0 {
		w.deadline = readTimespec(tid, w.timespec)
	}
	if w.deadline.IsZero() {
		return timedWait{}
	}
	return w
}

// readTimespec reads a struct timespec from a thread's memory. It returns the zero value if it
// cannot.
func readTimespec(tid int, address uint64) time.Time {
	mem, err := os.Open(procfs.Path(tid, "mem"))
	if err != nil {
		return time.Time{}
	}
	defer func() { _ = mem.Close() }()
	var b [16]byte
	if _, err := mem.ReadAt(b[:], int64(address)); err != nil {
		return time.Time{}
	}
	const never = 1 << 40 // seconds; time.Time overflows near the largest time_t
	seconds, nanos := binary.LittleEndian.Uint64(b[:]), binary.LittleEndian.Uint64(b[8:])
	return time.Unix(int64(min(seconds, never)), int64(nanos))
}

// lateWaits holds, by thread, the waits that the kernel would end too late.
type lateWaits map[int]dueWait

type dueWait struct {
	timedWait
	due time.Time // the true time at which it has to end
}

// recordWaits records the waits of processes whose clock is ahead, unless they are due before
// earliest.
func (l lateWaits) recordWaits(pids []int, ahead time.Duration, earliest time.Time) {
	for _, pid := range pids {
		for _, tid := range procfs.ListIDs(procfs.Path(pid, "task")) {
			w := currentWallClockWait(tid)
			due := w.deadline.Add(-ahead)
			sooner := l[tid].timedWait != w || due.Before(l[tid].due)
			if w != (timedWait{}) && due.After(earliest) && sooner {
				l[tid] = dueWait{w, due}
			}
		}
	}
}

// endDueWaits ends the waits that are due by the given time. It reports whether any could not be
// ended, because its thread is frozen or has another tracer.
func (l lateWaits) endDueWaits(dueBy time.Time) (left bool) {
	for tid, w := range l {
		if w.due.After(dueBy) {
			continue
		}
		if t, err := readThreadState(tid); err == nil && t.call >= 0 && currentWallClockWait(tid) != w.timedWait {
			delete(l, tid) // it is in another call
			continue
		}

		err := whileStopped(func() []int { return []int{tid} }, func([]threadState) error {
			if !readTimespec(tid, w.timespec).Equal(w.deadline) {
				return nil
			}
			return w.forceReturn(tid)
		})
		if err == nil {
			delete(l, tid)
		} else {
			left = true
		}
	}
	return left
}
