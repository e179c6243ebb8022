package storage

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	iofs "io/fs"
	"path"
	"slices"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// identityFile has a copy of the lease. It is outside of the engine's files. An engine whose log
// has lost its end, or whose directory is gone, opens without an error. Only this file shows it.
const identityFile = "identity"

// historyFile has a copy of the history of layouts. A node that has lost the engine's copy would
// otherwise go back to the cluster's first layout.
const historyFile = "history"

// smallFileBytesMax is enough for the list of a backup with 100,000 files.
const smallFileBytesMax = 16 << 20

// hasSmallFiles reports whether a node has left files beside its databases.
func hasSmallFiles(fs vfs.FS, dir string) bool {
	return slices.ContainsFunc([]string{identityFile, historyFile, knownDisksFile}, func(name string) bool {
		_, err := fs.Stat(path.Join(dir, name))
		return err == nil
	})
}

// writeIdentityFile writes the identity file. It returns when the file is on disk.
func writeIdentityFile(fs vfs.FS, dir string, l counterLease) error {
	return replaceFile(fs, dir, identityFile, l.encode())
}

// readIdentityFile reads the identity file. A new node has none. If the file is damaged, the error
// wraps store.ErrCorrupt.
func readIdentityFile(fs vfs.FS, dir string) (l counterLease, found bool, err error) {
	b, err := readSmallFile(fs, dir, identityFile)
	if err != nil || b == nil {
		return counterLease{}, false, err
	}
	l, err = decodeLease(b)
	return l, err == nil, err
}

// replaceFile replaces a small file atomically, and returns when it is on disk.
func replaceFile(fs vfs.FS, dir, name string, b []byte) error {
	at := path.Join(dir, name)
	fresh := at + ".new"
	f, err := fs.Create(fresh, vfs.WriteCategoryUnspecified)
	if err != nil {
		return fmt.Errorf("keep %s: %w", name, err)
	}

	_, err = f.Write(bytes.Clone(b)) // a file system may change what it is given
	if err = errors.Join(err, f.Sync(), f.Close()); err == nil {
		err = errors.Join(fs.Rename(fresh, at), syncDir(fs, dir))
	}
	if err != nil {
		return fmt.Errorf("keep %s: %w", name, err)
	}
	return nil
}

// readSmallFile reads a file that replaceFile has written. It returns nil if there is none.
func readSmallFile(fs vfs.FS, dir, name string) ([]byte, error) {
	f, err := fs.Open(path.Join(dir, name))
	if errors.Is(err, iofs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("open %s: %w", name, err)
	}
	b, err := io.ReadAll(io.LimitReader(f, smallFileBytesMax))
	if err = errors.Join(err, f.Close()); err != nil {
		return nil, fmt.Errorf("read %s: %w", name, err)
	}
	return b, nil
}

// isOlderThan reports whether l is older than the same node's lease in the identity file.
func (l counterLease) isOlderThan(kept counterLease) bool {
	return kept.Incarnation > l.Incarnation || kept.end > l.end
}
