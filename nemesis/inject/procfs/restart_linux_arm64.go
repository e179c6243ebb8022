package procfs

// RestartInterruptedSyscall reports that an interrupted system call cannot be repeated. On arm64
// its result has replaced its first argument by the time the thread stops.
func RestartInterruptedSyscall(int) bool { return false }
