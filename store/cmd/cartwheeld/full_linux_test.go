package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"cartwheel/store"
	"cartwheel/store/client"
)

// mountSmallDisk mounts a file system of some megabytes, or skips the test where that is not
// allowed.
func mountSmallDisk(t *testing.T, megabytes int) (dir string, resize func(megabytes int)) {
	t.Helper()
	dir = t.TempDir()
	if err := syscall.Mount("cartwheel-test", dir, "tmpfs", 0, fmt.Sprintf("size=%dm", megabytes)); err != nil {
		t.Skipf("cannot mount a small file system: %v", err)
	}
	t.Cleanup(func() {
		if err := syscall.Unmount(dir, syscall.MNT_DETACH); err != nil {
			t.Errorf("unmount %s: %v", dir, err)
		}
	})
	return dir, func(megabytes int) {
		if err := syscall.Mount("cartwheel-test", dir,
			"tmpfs", syscall.MS_REMOUNT, fmt.Sprintf("size=%dm", megabytes)); err != nil {
			t.Fatal(err)
		}
	}
}

// A daemon fills a real file system. It keeps running and serves the acknowledged writes. A
// restart without free space fails with a one-line error. After a restart with free space, no
// write is missing.
func TestDaemonOnAFullDiskServesReads(t *testing.T) {
	disk, resize := mountSmallDisk(t, 8)
	address := freeAddress(t)
	args := []string{
		"--id", "n1", "--replicas", "1", "--read-quorum", "1", "--write-quorum", "1",
		"--partitions", "8", "--memtable-bytes", "262144", "--cache-bytes", "1",
		"--listen", address, "--members", "n1=" + address, "--data", filepath.Join(disk, "data"),
	}
	begin := func() (*client.Client, *client.Admin, func() error, *syncBuffer) {
		stop, log := startDaemon(t, nil, args...)
		waitUntilReady(t, address)
		c, err := client.Dial(client.Options{Addresses: []string{address}})
		if err != nil {
			t.Fatal(err)
		}
		a, err := client.DialAdmin(address, client.Options{})
		if err != nil {
			t.Fatal(err)
		}
		return c, a, func() error { return errors.Join(c.Close(), a.Close(), stop()) }, log
	}
	var acked []store.Key
	has := func(c *client.Client, when string) {
		t.Helper()
		for _, key := range acked {
			if got, err := c.Get(t.Context(), key, store.ReadOptions{}); err != nil || len(got.Siblings) != 1 {
				t.Fatalf("%s: %q of %d keys has %d versions, %v; want 1", when, key, len(acked), len(got.Siblings), err)
			}
		}
	}

	c, a, stop, log := begin()
	noise := rand.NewChaCha8([32]byte{})
	put := func(n int) error {
		key, value := store.Key(fmt.Sprint("cart:", n)), make([]byte, 16<<10)
		_, _ = noise.Read(value) // incompressible data; Read never fails
		_, err := c.Put(t.Context(), key, value, nil, store.WriteOptions{})
		if err == nil {
			acked = append(acked, key)
		}
		return err
	}
	for n := 0; ; n++ {
		if err := put(n); err != nil {
			break
		}
		if n > 10_000 {
			t.Fatal("the disk does not become full")
		}
	}
	if err := put(-1); client.Outcome(err) != store.OutcomeNotWritten {
		t.Errorf("a put on the full disk: %v; want it not written", err)
	}
	if st, err := a.Status(t.Context()); err != nil || !strings.Contains(st.Fault, syscall.ENOSPC.Error()) {
		t.Errorf("the node says %q of its disk, %v; want ENOSPC", st.Fault, err)
	}
	has(c, "on the full disk")
	if err := stop(); err != nil {
		t.Errorf("stop: %v", err)
	}
	if n := strings.Count(log.String(), syscall.ENOSPC.Error()); n > 10 {
		t.Errorf("%d lines of the log say that the disk is full:\n%s", n, log)
	}

	// use up the remaining space
	if err := os.WriteFile(filepath.Join(disk, "other"), make([]byte, 8<<20), 0o600); !errors.Is(err, syscall.ENOSPC) {
		t.Fatalf("filling the disk: got %v, want ENOSPC", err)
	}
	// stops the daemon if it starts after all
	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	if err := run(ctx, args, environment(nil), &syncBuffer{}, &syncBuffer{}); !errors.Is(err, syscall.ENOSPC) ||
		strings.Contains(err.Error(), "\n") {
		t.Errorf("a start without room ends with %v", err)
	}
	resize(32)
	c, _, stop, _ = begin()
	has(c, "after a restart with room")
	if err := put(-1); err != nil {
		t.Error(err)
	}
	if err := stop(); err != nil {
		t.Error(err)
	}
}
