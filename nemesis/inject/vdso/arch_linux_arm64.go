package vdso

import (
	"encoding/binary"
	"slices"

	"golang.org/x/sys/unix"
)

// A jump may be two instructions, so a thread can be inside it.
const jumpIsAtomic = false

// stubs returns the machine code in stubs_linux_arm64.s.
func stubs() (clockGettime, gettimeofday *[stubMax]byte)

// clockReplacements returns the stub for each vDSO function that reads the wall clock.
func clockReplacements() []functionReplacement {
	clockGettime, gettimeofday := stubs()
	return []functionReplacement{
		{symbol: "__kernel_clock_gettime", code: trimStub(clockGettime)},
		{symbol: "__kernel_gettimeofday", code: trimStub(gettimeofday)},
	}
}

// encodeJump returns the instructions that jump from one offset in the vDSO to another. Branch
// target identification requires a landing pad at the start of a function, so an existing pad is
// preserved.
func encodeJump(vdso []byte, from, to int) (code []byte) {
	const btiC, btiJC, paciasp, pacibsp, branch = 0xd503245f, 0xd50324df, 0xd503233f, 0xd503237f, 5
	order := binary.LittleEndian
	if slices.Contains([]uint32{btiC, btiJC, paciasp, pacibsp}, order.Uint32(vdso[from:])) {
		code, from = order.AppendUint32(code, btiC), from+4
	}
	return order.AppendUint32(code, branch<<26|uint32(to-from)/4&(1<<26-1))
}

// forceReturn makes a stopped thread return from a wait, instead of restarting it. The kernel has
// already rewound the program counter to the system call instruction.
func (w timedWait) forceReturn(tid int) error {
	var regs unix.PtraceRegs
	if err := unix.PtraceGetRegs(tid, &regs); err != nil {
		return err
	}
	if regs.Pc+4 != w.pc || regs.Regs[3] != w.timespec && regs.Regs[2] != w.timespec {
		return nil // the call has already returned
	}
	regs.Pc, regs.Regs[0] = w.pc, -uint64(w.timeoutErrno)
	return unix.PtraceSetRegs(tid, &regs)
}
