//go:build amd64 || arm64

package tracer

import (
	"bytes"
	"os"
	"strconv"

	"golang.org/x/sys/unix"

	"cartwheel/nemesis/inject/procfs"
)

// breakpoints are those in the processes that run one program.
type breakpoints struct {
	symbols      *symbols
	processes    map[int]processMemory
	active       []function
	everInserted map[uint64]insertedBreakpoint // all that have been active, by their address in the file
}

type insertedBreakpoint struct {
	name     string
	original []byte
}

// A processMemory is that of a process. It becomes invalid when the process runs another program.
type processMemory struct {
	*os.File
	bias uint64 // what its addresses are higher than those in the program's file
}

// openMemory opens the memory of a process, if that runs the program and can be written to.
func openMemory(table *symbols, pid int) (m processMemory, ok bool) {
	const atEntry = 9 // see getauxval(3)
	program, err := os.Stat(procfs.Path(pid, "exe"))
	if err != nil || !os.SameFile(program, table.file) {
		return m, false
	}

	entry, err := procfs.AuxvEntry(pid, atEntry)
	if err != nil || entry == 0 {
		return m, false
	}
	if m.File, err = os.OpenFile(procfs.Path(pid, "mem"), os.O_RDWR, 0); err != nil {
		return m, false
	}

	m.bias = entry - table.entry
	if code := m.read(table.entry); code == nil || !m.write(table.entry, code) {
		_ = m.Close()
		return m, false
	}
	return m, true
}

func (m processMemory) read(address uint64) []byte {
	code := make([]byte, len(trapInstruction))
	if _, err := m.ReadAt(code, int64(address+m.bias)); err != nil {
		return nil
	}
	return code
}

// write uses Pwrite, because WriteAt would retry the empty write that means the process is gone.
func (m processMemory) write(address uint64, code []byte) bool {
	n, err := unix.Pwrite(int(m.Fd()), code, int64(address+m.bias))
	return err == nil && n == len(code)
}

// openBreakpoints prepares the processes that run a program. It returns nil if that is impossible.
func openBreakpoints(table *symbols, pids []int) *breakpoints {
	if table == nil || len(table.functions) == 0 {
		return nil
	}
	b := &breakpoints{symbols: table, processes: map[int]processMemory{}, everInserted: map[uint64]insertedBreakpoint{}}
	for _, pid := range pids {
		if m, ok := openMemory(table, pid); ok {
			b.processes[pid] = m
		}
	}
	if len(b.processes) == 0 {
		return nil
	}
	return b
}

func (b *breakpoints) close() {
	for _, m := range b.processes {
		_ = m.Close()
	}
}

// set moves the breakpoints to the given functions. An instruction is replaced by one write, so the
// threads need not be stopped.
func (b *breakpoints) set(functions []function) {
	for _, m := range b.processes {
		for _, f := range b.active {
			m.write(f.address, b.everInserted[f.address].original)
		}
	}

	b.active = nil
	for _, f := range functions {
		for _, m := range b.processes {
			if _, known := b.everInserted[f.address]; known {
				break
			}
			if code := m.read(f.address); code != nil && !bytes.Equal(code, trapInstruction) {
				b.everInserted[f.address] = insertedBreakpoint{f.name, code}
			}
		}
		if _, known := b.everInserted[f.address]; !known {
			continue
		}
		b.active = append(b.active, f)
		for _, m := range b.processes {
			m.write(f.address, trapInstruction)
		}
	}
}

// clearChild removes the breakpoints that a new process has inherited.
func (b *breakpoints) clearChild(tid int) {
	if _, old := b.processes[tid]; old || len(b.everInserted) == 0 || processOf(tid) != tid {
		return
	}
	if m, ok := openMemory(b.symbols, tid); ok {
		for address, ib := range b.everInserted {
			m.write(address, ib.original)
		}
		_ = m.Close()
	}
}

// rewindThread sets a thread back to the breakpoint that it has executed, and names its function.
func (b *breakpoints) rewindThread(tid int) (name string, ok bool) {
	var regs unix.PtraceRegs
	m, ok := b.processes[processOf(tid)]
	if !ok || unix.PtraceGetRegs(tid, &regs) != nil {
		return "", false
	}
	pc := regs.PC() - trapAdvance
	ib, ok := b.everInserted[pc-m.bias]
	if !ok {
		return "", false
	}
	regs.SetPC(pc)
	return ib.name, unix.PtraceSetRegs(tid, &regs) == nil
}

func processOf(tid int) int {
	pid, _ := strconv.Atoi(procfs.StatusField(tid, "Tgid"))
	return pid
}
