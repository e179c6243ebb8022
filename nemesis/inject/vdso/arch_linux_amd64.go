package vdso

import (
	"encoding/binary"

	"golang.org/x/sys/unix"
)

// A jump is one instruction, so no thread is ever inside it.
const jumpIsAtomic = true

// stubs returns the machine code in stubs_linux_amd64.s.
func stubs() (clockGettime, gettimeofday, time *[stubMax]byte)

// clockReplacements returns the stub for each vDSO function that reads the wall clock.
func clockReplacements() []functionReplacement {
	clockGettime, gettimeofday, time := stubs()
	return []functionReplacement{
		{symbol: "__vdso_clock_gettime", code: trimStub(clockGettime)},
		{symbol: "__vdso_gettimeofday", code: trimStub(gettimeofday)},
		{symbol: "__vdso_time", code: trimStub(time)},
	}
}

// encodeJump returns the instruction that jumps from one offset in the vDSO to another.
func encodeJump(_ []byte, from, to int) []byte {
	return binary.LittleEndian.AppendUint32([]byte{0xe9}, uint32(to-from-5))
}

// forceReturn makes a stopped thread return from a wait, instead of restarting it.
func (w timedWait) forceReturn(tid int) error {
	var regs unix.PtraceRegs
	if err := unix.PtraceGetRegs(tid, &regs); err != nil {
		return err
	}
	restarts := -regs.Rax >= 512 && -regs.Rax <= 516 // the kernel's ERESTART codes
	if !restarts || regs.Rip != w.pc || regs.R10 != w.timespec && regs.Rdx != w.timespec {
		return nil // the call has already returned
	}
	regs.Rax = -uint64(w.timeoutErrno)
	return unix.PtraceSetRegs(tid, &regs)
}
