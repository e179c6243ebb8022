package storage

import (
	"bytes"
	"errors"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"cartwheel/store"
)

// A backupCopy is a copy of a backup in the directory "copy".
type backupCopy struct {
	t  *testing.T
	fs vfs.FS
}

// copyOfNewBackup returns a backup with the id 7, whose only record is in the log.
func copyOfNewBackup(t *testing.T) backupCopy {
	d := newDisk("a")
	r := d.open(t)
	mustPut(t, r, "k", "", 1, nil)
	b, err := r.Backup(t.Context(), "monday", 7)
	closeReplica(t, r)

	c := backupCopy{t, vfs.NewMem()}
	_, cloneErr := vfs.Clone(d.fs, c.fs, b.Dir, "copy")
	c.must(errors.Join(err, cloneErr))
	return c
}

func (c backupCopy) must(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

// rewrite replaces the files that match a pattern by the result of f, or removes them if f is nil.
func (c backupCopy) rewrite(pattern string, f func([]byte) []byte) {
	c.t.Helper()
	files, err := databaseFiles(c.fs, "copy")
	c.must(err)
	files = slices.DeleteFunc(append(files, backupListFile), func(file string) bool {
		matches, _ := path.Match(pattern, file)
		return !matches
	})
	if len(files) == 0 {
		c.t.Fatalf("no file matches %s", pattern)
	}

	for _, file := range files {
		b, err := readSmallFile(c.fs, "copy", file)
		c.must(errors.Join(err, c.fs.Remove(path.Join("copy", file))))
		if f != nil {
			c.must(replaceFile(c.fs, "copy", file, f(b)))
		}
	}
}

// removeList turns the copy into a backup of an earlier release.
func (c backupCopy) removeList() {
	c.rewrite(backupListFile, nil)
	c.rewrite("*/OPTIONS-*", func(b []byte) []byte { return bytes.TrimSuffix(b, []byte(backupListMark)) })
}

func firstHalf(b []byte) []byte { return b[:len(b)/2] }

func TestRestoreRefusesACopyThatDiffers(t *testing.T) {
	for name, test := range map[string]struct {
		change func(backupCopy)
		cause  string
	}{
		"no logs":     {func(c backupCopy) { c.rewrite("*/*.log", nil) }, ".log is missing"},
		"no hints":    {func(c backupCopy) { c.rewrite("hints/*", nil) }, "is missing"},
		"a short log": {func(c backupCopy) { c.rewrite("data/*.log", firstHalf) }, "bytes instead of"},
		"a flipped bit": {func(c backupCopy) {
			c.rewrite("data/*.log", func(b []byte) []byte { b[len(b)-1] ^= 1; return b })
		}, "another checksum"},
		"a file of another backup": {func(c backupCopy) {
			c.must(replaceFile(c.fs, "copy", "data/000099.log", nil))
		}, "000099.log is no part"},
		"no list":      {func(c backupCopy) { c.rewrite(backupListFile, nil) }, "backup.json is missing"},
		"a short list": {func(c backupCopy) { c.rewrite(backupListFile, firstHalf) }, "backup.json cannot be read"},
		"unfinished": {func(c backupCopy) {
			c.must(backupList{Format: backupListFormat}.save(c.fs, "copy"))
		}, "never finished"},
		"a later format": {func(c backupCopy) { c.must(backupList{Format: 2}.save(c.fs, "copy")) }, "format 2"},
		"an earlier release, no logs": {func(c backupCopy) {
			c.removeList()
			c.rewrite("data/*.log", nil)
		}, "data/*.log is missing"},
	} {
		t.Run(name, func(t *testing.T) {
			c := copyOfNewBackup(t)
			test.change(c)

			err := RestoreBackup(c.fs, "copy", "node")
			if !errors.Is(err, store.ErrInvalid) || !strings.Contains(err.Error(), test.cause) {
				t.Errorf("got %v, want ErrInvalid with %q", err, test.cause)
			}
			if _, err := c.fs.Stat("node/data"); err == nil {
				t.Error("the refused restore has left data")
			}
		})
	}
}

func TestVerifyBackupReturnsItsID(t *testing.T) {
	c := copyOfNewBackup(t)
	if id, err := verifyBackup(c.fs, "copy"); id != 7 || err != nil {
		t.Errorf("got %d, %v; want 7", id, err)
	}
	c.removeList()
	if id, err := verifyBackup(c.fs, "copy"); id != 0 || err != nil {
		t.Errorf("from an earlier release: got %d, %v; want 0", id, err)
	}
}

func TestOpenVerifiesABackupThatWasCopiedIntoPlace(t *testing.T) {
	open := func(c backupCopy) (hasData bool, err error) {
		r, err := Open(Options{FS: c.fs, Dir: "copy", Self: "a", Rand: func(...uint64) uint64 { return 1 }})
		if err != nil {
			return false, err
		}
		return r.HasData(), r.Close()
	}

	whole := copyOfNewBackup(t)
	for start := range 2 {
		if hasData, err := open(whole); !hasData || err != nil {
			t.Errorf("start %d: got data %t, %v; want the record", start, hasData, err)
		}
	}

	short := copyOfNewBackup(t)
	short.rewrite("data/*.log", firstHalf)
	if _, err := open(short); !errors.Is(err, store.ErrInvalid) {
		t.Errorf("with a short log: got %v, want ErrInvalid", err)
	}
}
