package main

import (
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/google/go-cmp/cmp"

	"cartwheel/store"
	"cartwheel/store/client"
)

// eachPath calls fn for a directory and everything below it.
func eachPath(t *testing.T, dir string, fn func(path string, info fs.FileInfo) error) {
	t.Helper()
	if err := filepath.Walk(dir, func(path string, info fs.FileInfo, err error) error {
		if err != nil {
			return err
		}
		return fn(path, info)
	}); err != nil {
		t.Fatal(err)
	}
}

// The first start creates the files. The second finds them open to everybody.
func TestFilesAndBackupsBelongToTheirOwner(t *testing.T) {
	address, dir := freeAddress(t), filepath.Join(t.TempDir(), "n1")
	defer syscall.Umask(syscall.Umask(0))

	for _, life := range []string{"new", "existing"} {
		syscall.Umask(0)
		stop, _ := startDaemon(t, nil, append(singleNodeArgs(t, address, address), "--data", dir)...)
		waitUntilReady(t, address)
		c, err := client.Dial(client.Options{Addresses: []string{address}})
		if err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		a, err := client.DialAdmin(address, client.Options{})
		if err != nil {
			t.Fatal(err)
		}
		defer a.Close()

		if _, err := c.Put(t.Context(), store.Key(life), []byte("milk"), nil, store.WriteOptions{}); err != nil {
			t.Fatal(err)
		}
		if got, err := c.Get(t.Context(), "new", store.ReadOptions{}); err != nil || len(got.Siblings) != 1 {
			t.Errorf("%s data: got %v, %v; want the first value", life, got.Siblings, err)
		}
		if _, _, err := a.Backup(t.Context(), life); err != nil {
			t.Fatal(err)
		}
		if err := stop(); err != nil {
			t.Fatal(err)
		}

		eachPath(t, dir, func(path string, info fs.FileInfo) error {
			want := fs.FileMode(0o600)
			if info.IsDir() {
				want = 0o700
			}
			if got := info.Mode().Perm(); got != want {
				t.Errorf("%s data: %s has mode %o, want %o", life, path, got, want)
			}
			return nil
		})
		eachPath(t, dir, func(path string, info fs.FileInfo) error { return os.Chmod(path, info.Mode()|0o055) })
	}
}

func TestRestrictToOwnerLeavesOtherFilesAlone(t *testing.T) {
	dir := t.TempDir()
	for _, name := range []string{"data.damaged.2", "database", "elsewhere"} {
		if err := os.Mkdir(filepath.Join(dir, name), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	eachPath(t, dir, func(path string, _ fs.FileInfo) error { return os.Chmod(path, 0o755) })
	if err := os.Symlink("elsewhere", filepath.Join(dir, "backups")); err != nil {
		t.Fatal(err)
	}

	if err := restrictToOwner(dir); err != nil {
		t.Fatal(err)
	}

	got := map[string]fs.FileMode{}
	eachPath(t, dir, func(path string, info fs.FileInfo) error {
		if info.IsDir() {
			got[info.Name()] = info.Mode().Perm()
		}
		return nil
	})
	want := map[string]fs.FileMode{
		filepath.Base(dir): 0o755, "data.damaged.2": 0o700, "database": 0o755, "elsewhere": 0o755,
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("modes (-want +got):\n%s", diff)
	}
}
