//go:build amd64 || arm64

package vdso

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"slices"
	"strconv"
	"strings"

	"golang.org/x/sys/unix"
)

// A process gives access to the memory of a running program. It becomes invalid after an exec.
type process struct {
	mem  *os.File
	base uint64 // address of the vDSO
	vdso []byte // as it was when the process was opened
}

var errNoVDSO = errors.New("it has no 64-bit vDSO")

// open reads a process's vDSO, which has the given size.
func open(pid, size int) (*process, error) {
	p, err := openThread(pid, size)
	if gone(err) { // the first thread may exit before the others
		if threads := numbered(procFile(pid, "task")); len(threads) > 1 {
			return openThread(threads[len(threads)-1], size)
		}
	}
	return p, err
}

func openThread(tid, size int) (*process, error) {
	mem, err := os.OpenFile(procFile(tid, "mem"), os.O_RDWR, 0)
	if err != nil {
		return nil, err
	}
	p := &process{mem: mem, vdso: make([]byte, size)}
	if p.base, err = vdsoAddress(tid); err == nil {
		_, err = mem.ReadAt(p.vdso, int64(p.base))
	}
	if err != nil {
		p.close()
		return nil, err
	}
	return p, nil
}

func vdsoAddress(tid int) (uint64, error) {
	const atSysinfoEhdr = 33 // see getauxval(3)
	auxv, err := os.ReadFile(procFile(tid, "auxv"))
	if err != nil {
		return 0, err
	}
	if len(auxv) <= 16 {
		return 0, unix.ESRCH // it has exited, or is still loading its program
	}
	for ; len(auxv) >= 16; auxv = auxv[16:] {
		if binary.LittleEndian.Uint64(auxv) == atSysinfoEhdr {
			return binary.LittleEndian.Uint64(auxv[8:]), nil
		}
	}
	return 0, errNoVDSO
}

func (p *process) close() { _ = p.mem.Close() }

// write changes the vDSO, and reads the bytes back.
func (p *process) write(offset int, data []byte) error {
	at, got := int64(p.base)+int64(offset), make([]byte, len(data))
	// Use Pwrite, because it shows the zero-length write that means the program has exited.
	if n, err := unix.Pwrite(int(p.mem.Fd()), data, at); err != nil {
		return fmt.Errorf("the kernel refuses writes to the vDSO through /proc/PID/mem: %w", err)
	} else if n == 0 {
		return unix.ESRCH
	}
	if _, err := p.mem.ReadAt(got, at); err != nil {
		return err
	}
	if !bytes.Equal(got, data) {
		return errors.New("the vDSO does not have the bytes that were written to it")
	}
	return nil
}

// stackScan is how many bytes above the stack pointer are searched for the return address of a
// signal handler.
const stackScan = 4096

// executes reports whether a stopped thread is in a part of the vDSO, or may return there from a
// signal handler.
func (p *process) executes(threads []thread, from, to int) bool {
	inside := func(pc uint64) bool { return p.base+uint64(from) <= pc && pc < p.base+uint64(to) }
	stack := make([]byte, stackScan)
	return slices.ContainsFunc(threads, func(t thread) bool {
		n, _ := p.mem.ReadAt(stack, int64(t.sp&^7)) // the stack may end sooner
		for i := 0; i+8 <= n; i += 8 {
			if inside(binary.LittleEndian.Uint64(stack[i:])) {
				return true
			}
		}
		return inside(t.pc)
	})
}

// gone reports whether an error means that a process has exited or runs another program.
func gone(err error) bool {
	return errors.Is(err, fs.ErrNotExist) || errors.Is(err, unix.ESRCH) || errors.Is(err, io.EOF)
}

func procFile(pid int, name string) string { return "/proc/" + strconv.Itoa(pid) + "/" + name }

// numbered lists the processes or threads in a directory of /proc, in ascending order.
func numbered(dir string) (ids []int) {
	entries, _ := os.ReadDir(dir) // the process may have exited
	for _, e := range entries {
		if id, err := strconv.Atoi(e.Name()); err == nil {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}

// status returns a field of /proc/PID/status, or "" if the process is gone.
func status(pid int, field string) string {
	text, _ := os.ReadFile(procFile(pid, "status"))
	_, rest, _ := strings.Cut("\n"+string(text), "\n"+field+":\t")
	value, _, _ := strings.Cut(rest, "\n")
	return value
}

// inContainer lists the processes in a container's cgroup. The PID namespace is not enough,
// because sidecars such as ours share it.
func inContainer(id string) []int {
	return slices.DeleteFunc(numbered("/proc"), func(pid int) bool {
		cgroups, _ := os.ReadFile(procFile(pid, "cgroup"))
		return !bytes.Contains(cgroups, []byte(id))
	})
}

// descendants lists the roots and all their descendants, except the calling process.
func descendants(roots []int) (all []int) {
	children := map[int][]int{}
	for _, pid := range numbered("/proc") {
		if parent, err := strconv.Atoi(status(pid, "PPid")); err == nil {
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
