package child

import (
	"bytes"
	"fmt"
	"os"
	"syscall"
)

// limitAddressSpace caps the address space of this process at its current size plus more bytes. The
// limit is relative because the Go runtime reserves much that it never uses. A lower limit stays.
func limitAddressSpace(more int64) error {
	data, err := os.ReadFile("/proc/self/statm")
	if err != nil {
		return err
	}
	var pages uint64
	if _, err := fmt.Fscan(bytes.NewReader(data), &pages); err != nil {
		return fmt.Errorf("/proc/self/statm: %w", err)
	}

	var inherited syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_AS, &inherited); err != nil {
		return err
	}
	most := min(inherited.Cur, pages*uint64(os.Getpagesize())+uint64(more))
	return syscall.Setrlimit(syscall.RLIMIT_AS, &syscall.Rlimit{Cur: most, Max: most})
}
