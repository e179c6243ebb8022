//go:build amd64 || arm64

package vdso

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"slices"

	"golang.org/x/sys/unix"

	"cartwheel/nemesis/inject/procfs"
)

// A processMemory gives access to the memory of a running program. It becomes invalid after an
// exec.
type processMemory struct {
	mem  *os.File
	base uint64 // address of the vDSO
	vdso []byte // as it was when the process was opened
}

var errNoVDSO = errors.New("it has no 64-bit vDSO")

// openProcess reads a process's vDSO, which has the given size.
func openProcess(pid, size int) (*processMemory, error) {
	p, err := openMemoryViaThread(pid, size)
	if procfs.IsProcessGone(err) { // the first thread may exit before the others
		if threads := procfs.ListIDs(procfs.Path(pid, "task")); len(threads) > 1 {
			return openMemoryViaThread(threads[len(threads)-1], size)
		}
	}
	return p, err
}

func openMemoryViaThread(tid, size int) (*processMemory, error) {
	mem, err := os.OpenFile(procfs.Path(tid, "mem"), os.O_RDWR, 0)
	if err != nil {
		return nil, err
	}
	p := &processMemory{mem: mem, vdso: make([]byte, size)}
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
	address, err := procfs.AuxvEntry(tid, atSysinfoEhdr)
	if err == nil && address == 0 {
		err = errNoVDSO
	}
	return address, err
}

func (p *processMemory) close() { _ = p.mem.Close() }

// writeVDSO changes the vDSO, and reads the bytes back.
func (p *processMemory) writeVDSO(offset int, data []byte) error {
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

// stackScanBytes is how many bytes above the stack pointer are searched for the return address of a
// signal handler.
const stackScanBytes = 4096

// isExecutingRange reports whether a stopped thread is in a part of the vDSO, or may return there
// from a signal handler.
func (p *processMemory) isExecutingRange(threads []threadState, from, to int) bool {
	inside := func(pc uint64) bool { return p.base+uint64(from) <= pc && pc < p.base+uint64(to) }
	stack := make([]byte, stackScanBytes)
	return slices.ContainsFunc(threads, func(t threadState) bool {
		n, _ := p.mem.ReadAt(stack, int64(t.sp&^7)) // the stack may end sooner
		for i := 0; i+8 <= n; i += 8 {
			if inside(binary.LittleEndian.Uint64(stack[i:])) {
				return true
			}
		}
		return inside(t.pc)
	})
}
