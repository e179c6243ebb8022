package procfs

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"io/fs"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// IsProcessGone reports whether an error means that a process has exited or runs another program.
func IsProcessGone(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.ESRCH) || errors.Is(err, io.EOF)
}

// Path returns the path of a file about a process or a thread.
func Path(pid int, name string) string { return "/proc/" + strconv.Itoa(pid) + "/" + name }

// ListIDs lists the processes or threads in a directory of /proc, in ascending order.
func ListIDs(dir string) (ids []int) {
	entries, _ := os.ReadDir(dir) // the process may have exited
	for _, e := range entries {
		if id, err := strconv.Atoi(e.Name()); err == nil {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}

// StatusField returns a field of /proc/PID/status, or "" if the process is gone.
func StatusField(pid int, field string) string {
	text, _ := os.ReadFile(Path(pid, "status"))
	_, rest, _ := strings.Cut("\n"+string(text), "\n"+field+":\t")
	value, _, _ := strings.Cut(rest, "\n")
	return value
}

// FilterByContainer keeps those of pids that are in a container's cgroup. The PID namespace is not
// enough, because sidecars such as ours share it.
func FilterByContainer(pids []int, id string) []int {
	return slices.DeleteFunc(pids, func(pid int) bool {
		cgroups, _ := os.ReadFile(Path(pid, "cgroup"))
		return !bytes.Contains(cgroups, []byte(id))
	})
}

// FindContainerInit returns the process that is in a container's cgroup and has the PID 1 there, or
// 0. The commands of "docker exec" are in the cgroup too, but are not its descendants.
func FindContainerInit(pids []int, container string) int {
	for _, pid := range FilterByContainer(pids, container) {
		if strings.HasSuffix(StatusField(pid, "NSpid"), "\t1") {
			return pid
		}
	}
	return 0
}

// IsExiting reports whether the main thread of a process has begun to exit, or is gone.
func IsExiting(pid int) bool {
	const flagsField, exiting = 9, 0x4 // PF_EXITING in the kernel's sched.h
	return StatField(pid, flagsField)&exiting != 0 || StatusField(pid, "Pid") == ""
}

// RootsAndDescendants lists the roots and all their descendants, except the calling process.
func RootsAndDescendants(roots []int) (all []int) {
	children := map[int][]int{}
	for _, pid := range ListIDs("/proc") {
		if parent, err := strconv.Atoi(StatusField(pid, "PPid")); err == nil {
			children[parent] = append(children[parent], pid)
		}
	}
	for next := slices.Clone(roots); len(next) > 0; next = next[1:] {
		if pid := next[0]; pid != os.Getpid() && !slices.Contains(all, pid) {
			all, next = append(all, pid), append(next, children[pid]...)
		}
	}
	return all
}

// RunOnOwnThread calls do on a temporary OS thread, and returns after that thread has exited.
func RunOnOwnThread(do func() error) (err error) {
	var running sync.WaitGroup
	tid := 0
	running.Go(func() {
		runtime.LockOSThread()
		if unix.Gettid() == os.Getpid() { // the main thread never exits
			defer runtime.UnlockOSThread()
			err = RunOnOwnThread(do)
			return
		}
		tid, err = unix.Gettid(), do()
	})

	running.Wait()
	for tid != 0 && unix.Tgkill(os.Getpid(), tid, 0) == nil {
		time.Sleep(100 * time.Microsecond)
	}
	return err
}

// AuxvEntry returns an entry of a 64-bit process's auxiliary vector (getauxval(3)), or 0.
func AuxvEntry(pid int, key uint64) (uint64, error) {
	auxv, err := os.ReadFile(Path(pid, "auxv"))
	if err != nil {
		return 0, err
	}
	if len(auxv) <= 16 {
		return 0, unix.ESRCH // it has exited, or is still loading its program
	}
	for ; len(auxv) >= 16; auxv = auxv[16:] {
		if binary.LittleEndian.Uint64(auxv) == key {
			return binary.LittleEndian.Uint64(auxv[8:]), nil
		}
	}
	return 0, nil
}

// StatField returns a numeric field of /proc/PID/stat, by its number in proc_pid_stat(5), or 0.
func StatField(pid, field int) (n uint64) {
	text, _ := os.ReadFile(Path(pid, "stat"))
	fields := strings.Fields(string(text[bytes.LastIndexByte(text, ')')+1:])) // from the third on
	if field-3 < len(fields) {
		n, _ = strconv.ParseUint(fields[field-3], 10, 64)
	}
	return n
}
