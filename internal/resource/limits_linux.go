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
// container's limit, "ulimit -d" and "ulimit -v".
func MemoryLimit() int64 {
	samples := []metrics.Sample{{Name: "/memory/classes/total:bytes"}, {Name: "/memory/classes/heap/released:bytes"}}
	metrics.Read(samples)
	mapped, released := int64(samples[0].Value.Uint64()), int64(samples[1].Value.Uint64())
	limit := memoryLimitIn(os.DirFS("/"), mapped-released)

	for resource, label := range map[int]string{syscall.RLIMIT_DATA: "VmData:", syscall.RLIMIT_AS: "VmSize:"} {
		var rlimit syscall.Rlimit
		if syscall.Getrlimit(resource, &rlimit) != nil || rlimit.Cur >= uint64(Unlimited) {
			continue
		}

		kibibytes, _ := readLabeledNumber(os.DirFS("/"), "proc/self/status", label)
		limit = min(limit, usableMappings(int64(rlimit.Cur), kibibytes<<10, mapped))
	}
	return limit
}

// heapArenaBytes is the unit in which Go reserves address space for its heap.
const heapArenaBytes = 64 << 20

// usableMappings returns how many bytes the runtime can hold under a limit on mappings. Such a
// limit also counts static data, and "ulimit -v" the gigabyte that the runtime reserves at its
// start. The margin is for the last arena, and for free pages, which stay mapped.
func usableMappings(limitBytes, countedBytes, runtimeBytes int64) int64 {
	left := limitBytes - max(0, countedBytes-runtimeBytes)
	return max(left-heapArenaBytes, left/4)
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
