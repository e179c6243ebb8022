package tracer

import (
	"debug/elf"

	"golang.org/x/sys/unix"

	"cartwheel/harness"
)

const (
	elfMachine = elf.EM_X86_64
	auditArch  = unix.AUDIT_ARCH_X86_64
	// trapAdvance is how far the program counter is past a breakpoint that has been executed.
	trapAdvance = 1
)

var trapInstruction = []byte{0xcc} // INT3

// legacySyscalls are the calls that newer architectures lack.
var legacySyscalls = map[uint64]callKind{
	unix.SYS_OPEN:   {callOpen, byPath, false},
	unix.SYS_CREAT:  {harness.CallCreate, byPath, false},
	unix.SYS_MKDIR:  {harness.CallCreate, byPath, false},
	unix.SYS_RENAME: {harness.CallRename, byPath, false},
	unix.SYS_UNLINK: {harness.CallUnlink, byPath, false},
	unix.SYS_RMDIR:  {harness.CallUnlink, byPath, false},
}

// skipCall makes the kernel skip the call that a thread is entering.
func skipCall(tid int) error {
	return changeRegisters(tid, func(r *unix.PtraceRegs) { r.Orig_rax = ^uint64(0) })
}

// failCall sets the error of the call that a thread is leaving.
func failCall(tid int, errno unix.Errno) error {
	return changeRegisters(tid, func(r *unix.PtraceRegs) { r.Rax = -uint64(errno) })
}

// setSyscallCountArg sets the third argument of a thread's call.
func setSyscallCountArg(tid int, count uint64) error {
	return changeRegisters(tid, func(r *unix.PtraceRegs) { r.Rdx = count })
}
