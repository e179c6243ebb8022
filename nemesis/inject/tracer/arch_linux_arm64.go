package tracer

import (
	"debug/elf"
	"unsafe"

	"golang.org/x/sys/unix"
)

const (
	elfMachine = elf.EM_AARCH64
	auditArch  = unix.AUDIT_ARCH_AARCH64
	// trapAdvance is how far the program counter is past a breakpoint that has been executed.
	trapAdvance = 0
)

var trapInstruction = []byte{0x00, 0x00, 0x20, 0xd4} // BRK #0

var legacySyscalls map[uint64]callKind

// skipCall makes the kernel skip the call that a thread is entering.
func skipCall(tid int) error {
	none := int32(-1)
	number := unix.Iovec{Base: (*byte)(unsafe.Pointer(&none)), Len: 4}
	if _, _, errno := unix.Syscall6(unix.SYS_PTRACE, unix.PTRACE_SETREGSET, uintptr(tid),
		unix.NT_ARM_SYSTEM_CALL, uintptr(unsafe.Pointer(&number)), 0, 0); errno != 0 {
		return errno
	}
	return nil
}

// failCall sets the error of the call that a thread is leaving.
func failCall(tid int, errno unix.Errno) error {
	return changeRegisters(tid, func(r *unix.PtraceRegs) { r.Regs[0] = -uint64(errno) })
}

// setSyscallCountArg sets the third argument of a thread's call.
func setSyscallCountArg(tid int, count uint64) error {
	return changeRegisters(tid, func(r *unix.PtraceRegs) { r.Regs[2] = count })
}
