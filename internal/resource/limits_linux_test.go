package resource

import (
	"os"
	"syscall"
	"testing"
	"testing/fstest"
)

func TestMemoryLimitIsTheLeastOfMachineAndCgroups(t *testing.T) {
	for name, c := range map[string]struct {
		groups, file, limit string
		want                int64
	}{
		"no limit":               {"0::/\n", "memory.max", "max\n", 1000<<10 + 7},
		"version 2, in a parent": {"0::/jobs/one\n", "jobs/memory.max", "4096\n", 4096},
		"version 1":              {"5:cpu:/\n4:memory:/one\n", "memory/one/memory.limit_in_bytes", "4096\n", 4096},
		"version 1, container":   {"4:memory:/docker/ab\n", "memory/memory.limit_in_bytes", "4096\n", 4096},
		"another group":          {"0::/one\n", "two/memory.max", "4096\n", 1000<<10 + 7},
	} {
		root := fstest.MapFS{
			"proc/meminfo":            {Data: []byte("MemTotal: 9000 kB\nMemAvailable:    1000 kB\n")},
			"proc/self/cgroup":        {Data: []byte(c.groups)},
			"sys/fs/cgroup/" + c.file: {Data: []byte(c.limit)},
		}
		if got := memoryLimitIn(root, 7); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}

func TestMemoryLimitObeysLimitsOnMappings(t *testing.T) {
	const roomBytes = 512 << 20
	for resource, label := range map[int]string{syscall.RLIMIT_DATA: "VmData:", syscall.RLIMIT_AS: "VmSize:"} {
		var before syscall.Rlimit
		if err := syscall.Getrlimit(resource, &before); err != nil {
			t.Fatal(err)
		}
		kibibytes, _ := readLabeledNumber(os.DirFS("/"), "proc/self/status", label)
		lower := syscall.Rlimit{Cur: min(before.Cur, uint64(kibibytes<<10+roomBytes)), Max: before.Max}
		if err := syscall.Setrlimit(resource, &lower); err != nil {
			t.Fatal(err)
		}

		got := MemoryLimit()
		if err := syscall.Setrlimit(resource, &before); err != nil {
			t.Fatal(err)
		}
		if got <= 0 || got > roomBytes {
			t.Errorf("%s got %d bytes, want at most the %d that are left", label, got, roomBytes)
		}
	}
}

func TestMemoryLimitLeavesOutOtherProcessesOfTheCgroup(t *testing.T) {
	for _, groups := range []string{"0::/\n", "4:memory:/\n"} {
		root := fstest.MapFS{
			"proc/self/cgroup":                           {Data: []byte(groups)},
			"proc/self/status":                           {Data: []byte("VmRSS:\t 3 kB\nRssAnon:\t 1 kB\n")},
			"sys/fs/cgroup/memory.max":                   {Data: []byte("9000\n")},
			"sys/fs/cgroup/memory.stat":                  {Data: []byte("active_anon 1\nanon 3024\nfile 5000\n")},
			"sys/fs/cgroup/memory/memory.limit_in_bytes": {Data: []byte("9000\n")},
			"sys/fs/cgroup/memory/memory.stat":           {Data: []byte("rss 1\ntotal_cache 5000\ntotal_rss 3024\n")},
		}
		if got := memoryLimitIn(root, 0); got != 7000 {
			t.Errorf("%q: got %d, want 7000", groups, got)
		}
	}
}
