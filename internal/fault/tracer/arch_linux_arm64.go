package tracer

import (
	"debug/elf"
	"unsafe"

	"golang.org/x/sys/unix"
)

const (
	machine   = elf.EM_AARCH64
	auditArch = unix.AUDIT_ARCH_AARCH64
	// trapAdvance is how far the program counter is past a breakpoint that has been executed.
	trapAdvance = 0
)

var trap = []byte{0x00, 0x00, 0x20, 0xd4} // BRK #0

var oldCalls map[uint64]callKind

// failCall makes the call that a thread is entering fail. The kernel skips the call -1, and leaves
// the register for its result as it is: see el0_svc_common in arch/arm64/kernel/syscall.c.
func failCall(tid int, errno unix.Errno) error {
	var regs unix.PtraceRegs
	if err := unix.PtraceGetRegs(tid, &regs); err != nil {
		return err
	}
	none := int32(-1)
	number := unix.Iovec{Base: (*byte)(unsafe.Pointer(&none)), Len: 4}
	if _, _, failed := unix.Syscall6(unix.SYS_PTRACE, unix.PTRACE_SETREGSET, uintptr(tid),
		unix.NT_ARM_SYSTEM_CALL, uintptr(unsafe.Pointer(&number)), 0, 0); failed != 0 {
		return failed
	}
	regs.Regs[0] = -uint64(errno)
	return unix.PtraceSetRegs(tid, &regs)
}
