package child

import (
	"bytes"
	"fmt"
	"os"
	"syscall"
)

// limitAddressSpace caps the address space of this process at its current size plus more bytes. The
// limit is relative because the Go runtime reserves much that it never uses.
func limitAddressSpace(more int64) error {
	data, err := os.ReadFile("/proc/self/statm")
	if err != nil {
		return err
	}
	var pages uint64
	if _, err := fmt.Fscan(bytes.NewReader(data), &pages); err != nil {
		return fmt.Errorf("/proc/self/statm: %w", err)
	}
	most := pages*uint64(os.Getpagesize()) + uint64(more)
	return syscall.Setrlimit(syscall.RLIMIT_AS, &syscall.Rlimit{Cur: most, Max: most})
}
