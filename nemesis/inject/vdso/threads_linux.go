//go:build amd64 || arm64

package vdso

import (
	"errors"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sys/unix"

	"cartwheel/nemesis/inject/procfs"
)

// A threadState is the state of a stopped or blocked thread, as /proc/TID/syscall shows it.
type threadState struct {
	call   int64 // system call number; -1 outside of a system call
	args   [6]uint64
	sp, pc uint64
}

var errRunning = errors.New("a thread does not stop")

func readThreadState(tid int) (t threadState, err error) {
	text, err := os.ReadFile(procfs.Path(tid, "syscall"))
	if err != nil {
		return t, err
	}

	words := strings.Fields(string(text))
	if len(words) < 3 {
		return t, errRunning
	}

	numbers := make([]uint64, len(words)-1)
	t.call, err = strconv.ParseInt(words[0], 10, 64)
	for i := 0; i < len(numbers) && err == nil; i++ {
		numbers[i], err = strconv.ParseUint(words[i+1], 0, 64)
	}

	copy(t.args[:], numbers[:len(numbers)-2])
	t.sp, t.pc = numbers[len(numbers)-2], numbers[len(numbers)-1]
	return t, err
}

// threadStopTimeout is how long threads may take to stop. A thread stops only once it is scheduled.
const threadStopTimeout = 3 * time.Second

// whileStopped calls do while none of the listed threads can execute an instruction. It calls list
// repeatedly until no new threads appear.
//
// It does not wait for ptrace stops, which a frozen thread or one in disk wait would never reach.
// It is enough that an interrupted thread cannot return from the kernel. Such a thread cannot be
// detached either, so the tracer runs on a temporary thread whose exit detaches all tracees and
// delivers their pending signals.
func whileStopped(list func() []int, do func([]threadState) error) error {
	return procfs.RunOnOwnThread(func() error {
		var threads []threadState
		seen, deadline := map[int]bool{}, time.Now().Add(threadStopTimeout)
		for {
			var seized []int
			for _, tid := range list() {
				if seen[tid] {
					continue
				}
				seen[tid] = true
				if err := seizeThread(tid); err == nil {
					seized = append(seized, tid)
				} else if !procfs.IsProcessGone(err) {
					return err
				}
			}

			if len(seized) == 0 {
				return do(threads)
			}

			for _, tid := range seized {
				t, err := readThreadState(tid)
				for errors.Is(err, errRunning) && time.Now().Before(deadline) {
					time.Sleep(100 * time.Microsecond)
					t, err = readThreadState(tid)
				}
				if err == nil {
					procfs.RestartInterruptedSyscall(tid)
					threads = append(threads, t)
				} else if !procfs.IsProcessGone(err) {
					return err
				}
			}
		}
	})
}

func seizeThread(tid int) error {
	err := unix.PtraceSeize(tid)
	if err == nil {
		return unix.PtraceInterrupt(tid)
	}
	if state := procfs.StatusField(tid, "State"); state == "" || state[0] == 'Z' || state[0] == 'X' {
		return unix.ESRCH
	}
	if tracer := procfs.StatusField(tid, "TracerPid"); tracer != "0" && tracer != "" {
		return fmt.Errorf("it is already traced by process %s", tracer)
	}
	return fmt.Errorf("ptrace: %w", err)
}
