package resource

import (
	"fmt"
	"io/fs"
	"os"
	"path"
	"runtime/metrics"
	"slices"
	"strings"
	"syscall"
)

// MemoryLimit returns the most bytes that this process can hold, including those that it holds now.
// That is the least of the machine's available memory, what other processes leave of the
// container's limit, and "ulimit -d".
func MemoryLimit() int64 {
	samples := []metrics.Sample{{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"}}
	metrics.Read(samples)
	held := int64(samples[0].Value.Uint64() - samples[1].Value.Uint64())
	limit := memoryLimitIn(os.DirFS("/"), held)

	var data syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_DATA, &data) == nil {
		// This limit also covers static data and the runtime's own mappings.
		kibibytes, _ := readLabeledNumber(os.DirFS("/"), "proc/self/status", "VmData:")
		overhead := max(0, kibibytes<<10-int64(samples[0].Value.Uint64()))
		limit = int64(min(uint64(limit), data.Cur-min(uint64(overhead), data.Cur/2)))
	}
	return limit
}

// memoryLimitIn reads the files that proc_meminfo(5) and cgroups(7) describe.
func memoryLimitIn(root fs.FS, heldBytes int64) int64 {
	limit := Unlimited
	if kibibytes, ok := readLabeledNumber(root, "proc/meminfo", "MemAvailable:"); ok {
		limit = kibibytes<<10 + heldBytes
	}

	ownKibibytes, _ := readLabeledNumber(root, "proc/self/status", "RssAnon:")
	groups, _ := fs.ReadFile(root, "proc/self/cgroup")
	for line := range strings.Lines(string(groups)) {
		_, line, _ = strings.Cut(strings.TrimSpace(line), ":")
		controllers, group, _ := strings.Cut(line, ":")

		// Only anonymous memory counts as used, because the kernel can reclaim the page cache.
		mount, file, usedLabel := "sys/fs/cgroup", "memory.max", "anon "
		if slices.Contains(strings.Split(controllers, ","), "memory") { // version 1
			mount, file, usedLabel = "sys/fs/cgroup/memory", "memory.limit_in_bytes", "total_rss "
		} else if controllers != "" {
			continue
		}

		// The limits of all ancestors apply. A container has its own group at the mount point.
		for dir := path.Join(mount, group); strings.HasPrefix(dir, mount); dir = path.Dir(dir) {
			if bytes, ok := readLabeledNumber(root, path.Join(dir, file), ""); ok {
				used, _ := readLabeledNumber(root, path.Join(dir, "memory.stat"), usedLabel)
				limit = min(limit, bytes-max(0, used-ownKibibytes<<10))
			}
		}
	}
	return limit
}

// readLabeledNumber returns the number that follows a label at the beginning of a line.
func readLabeledNumber(root fs.FS, name, label string) (n int64, ok bool) {
	text, _ := fs.ReadFile(root, name)
	_, rest, _ := strings.Cut("\n"+string(text), "\n"+label)
	_, err := fmt.Sscan(rest, &n)
	return n, err == nil
}

// FreeDisk returns how many more bytes can be written to the file system of a folder.
func FreeDisk(dir string) int64 {
	var stats syscall.Statfs_t
	if syscall.Statfs(dir, &stats) != nil || stats.Blocks == 0 { // some file systems report no size
		return Unlimited
	}
	return int64(stats.Bavail * uint64(stats.Bsize))
}
