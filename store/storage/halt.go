package storage

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// A haltOnErrorFS is the file system under one engine. After the first write error it changes
// nothing on the disk any more, and keeps what the engine writes in memory.
//
// Pebble does not survive write errors: it panics if it cannot create a log, and retries for ever
// if it cannot write its manifest. So haltOnErrorFS hides the error from it, and the engine can
// still serve reads. [pebbleKV.Apply] checks for the error and then fails all writes.
//
// The disk looks as if the process had been killed at the error. If a write depends on an earlier
// one, the engine starts it only after the earlier one has returned, and by then the error is
// recorded. No later write may reach the disk, even if it would succeed: a manifest could name a
// table whose directory entry was lost, and the database would not open.
//
// Only the engine's own files count, all of which are in one directory. If a backup beside them
// runs out of space, only the backup fails.
//
// Memory holds little more than the last memtables, because no new writes are accepted.
// Compactions would need more, so they wait until the engine is closed. The exception is while a
// write or the opening of the engine is under way, which may itself wait for a compaction.
type haltOnErrorFS struct {
	vfs.FS
	dir      string     // directory of the engine
	overlay  *vfs.MemFS // files written since the error
	firstErr atomic.Pointer[error]
	onHalt   func(error) // called with the error; must not block
	// running calls of the engine that may wait for a compaction; none starts after the error
	waiting atomic.Int64
	closing chan struct{} // closed just before the engine is
	logs    sync.Map      // by name: the logs that the engine has read
}

// File names and write categories that Pebble uses.
const (
	tableSuffix                              = ".sst"
	compactionCategory vfs.DiskWriteCategory = "pebble-compaction"
)

func newHaltOnErrorFS(disk vfs.FS, dir string, onHalt func(error)) *haltOnErrorFS {
	return &haltOnErrorFS{
		FS: disk, dir: path.Clean(dir), overlay: vfs.NewMem(), onHalt: onHalt,
		closing: make(chan struct{}),
	}
}

// ownsFile reports whether a file belongs to the engine.
func (h *haltOnErrorFS) ownsFile(name string) bool {
	return path.Dir(name) == h.dir || path.Clean(name) == h.dir
}

// haltError returns the first write error.
func (h *haltOnErrorFS) haltError() error {
	if err := h.firstErr.Load(); err != nil {
		return *err
	}
	return nil
}

// recordResult records the result of a change on the disk, and reports whether there was no error.
// After the first error no further change is tried.
func (h *haltOnErrorFS) recordResult(what, name string, err error) bool {
	if err == nil {
		return true
	}
	if _, ok := errors.AsType[*fs.PathError](err); !ok { // a PathError already names the file
		err = fmt.Errorf("%s %s: %w", what, name, err)
	}
	if h.firstErr.CompareAndSwap(nil, &err) {
		h.onHalt(err)
	}
	return false
}

// Create creates a file, on the disk or in memory.
func (h *haltOnErrorFS) Create(name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	if !h.ownsFile(name) {
		return h.FS.Create(name, category)
	}

	if h.haltError() == nil {
		f, err := h.FS.Create(name, category)
		if strings.HasSuffix(name, tableSuffix) && (errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE)) {
			// too many open files is not a disk error: the engine retries the table
			return nil, err
		}
		if h.recordResult("create", name, err) {
			return &haltOnErrorFile{File: f, fs: h, name: name}, nil
		}
	}

	if category == compactionCategory && h.waiting.Load() == 0 {
		<-h.closing
		return nil, h.haltError()
	}
	if err := h.overlay.MkdirAll(h.PathDir(name), 0o755); err != nil {
		return nil, err
	}
	return h.overlay.Create(name, category)
}

// ReuseForWrite turns an old log into a new one.
func (h *haltOnErrorFS) ReuseForWrite(old, name string, category vfs.DiskWriteCategory) (vfs.File, error) {
	if h.haltError() == nil {
		if f, err := h.FS.ReuseForWrite(old, name, category); h.recordResult("reuse", old, err) {
			return &haltOnErrorFile{File: f, fs: h, name: name}, nil
		}
	}
	if err := h.Remove(old); err != nil {
		return nil, err
	}
	return h.Create(name, category)
}

// Rename renames a file.
func (h *haltOnErrorFS) Rename(old, name string) error {
	if !h.ownsFile(name) {
		return h.FS.Rename(old, name)
	}
	if h.haltError() == nil && h.recordResult("rename", old, h.FS.Rename(old, name)) {
		return nil
	}
	if h.isInOverlay(old) {
		return h.overlay.Rename(old, name)
	}
	return nil // the next start repeats it
}

// Remove deletes a file. A failure does no harm, and the engine logs it.
func (h *haltOnErrorFS) Remove(name string) error {
	if h.haltError() == nil || !h.ownsFile(name) {
		return h.FS.Remove(name)
	}
	if h.isInOverlay(name) {
		return h.overlay.Remove(name)
	}
	return nil // the next start repeats it
}

// Link is only used for backups. After a write error it fails.
func (h *haltOnErrorFS) Link(old, name string) error {
	if err := h.haltError(); err != nil {
		return err
	}
	return h.FS.Link(old, name)
}

// isInOverlay reports whether a file was written since the error.
func (h *haltOnErrorFS) isInOverlay(name string) bool {
	if h.haltError() == nil {
		return false
	}
	_, err := h.overlay.Stat(name)
	return err == nil
}

// Open opens a file for reading.
func (h *haltOnErrorFS) Open(name string, opts ...vfs.OpenOption) (vfs.File, error) {
	if strings.HasSuffix(name, ".log") {
		h.logs.Store(path.Base(name), nil)
	}
	if h.isInOverlay(name) {
		return h.overlay.Open(name, opts...)
	}
	return h.FS.Open(name, opts...)
}

// OpenDir opens a directory, so that it can be synced.
func (h *haltOnErrorFS) OpenDir(name string) (vfs.File, error) {
	f, err := h.FS.OpenDir(name)
	if err != nil || !h.ownsFile(name) {
		return f, err
	}
	return &haltOnErrorFile{File: f, fs: h, name: name}, nil
}

// Stat describes a file.
func (h *haltOnErrorFS) Stat(name string) (vfs.FileInfo, error) {
	if h.isInOverlay(name) {
		return h.overlay.Stat(name)
	}
	return h.FS.Stat(name)
}

// Unwrap returns the underlying file system.
func (h *haltOnErrorFS) Unwrap() vfs.FS { return h.FS }

// A haltOnErrorFile is a file or directory on the disk that was opened before the first error.
type haltOnErrorFile struct {
	vfs.File
	fs   *haltOnErrorFS
	name string
}

// applyUnlessHalted makes a change to the file, unless there was a write error. For a table it
// returns that error, because the engine will read the table and has to write it again. Errors of
// logs, manifests and directories are hidden: the engine reads them only at the next start.
func (f *haltOnErrorFile) applyUnlessHalted(what string, do func() error) error {
	if f.fs.haltError() == nil && f.fs.recordResult(what, f.name, do()) {
		return nil
	}
	if strings.HasSuffix(f.name, tableSuffix) {
		return f.fs.haltError()
	}
	return nil
}

// Write appends to the file.
func (f *haltOnErrorFile) Write(p []byte) (int, error) {
	if err := f.applyUnlessHalted("write", func() error {
		_, err := f.File.Write(p)
		return err
	}); err != nil {
		return 0, err
	}
	return len(p), nil
}

// Sync puts the file on the disk.
func (f *haltOnErrorFile) Sync() error { return f.applyUnlessHalted("sync", f.File.Sync) }

// SyncData syncs only what is needed to read the file.
func (f *haltOnErrorFile) SyncData() error { return f.applyUnlessHalted("sync", f.File.SyncData) }

// SyncTo starts to sync the first bytes.
func (f *haltOnErrorFile) SyncTo(length int64) (full bool, err error) {
	err = f.applyUnlessHalted("sync", func() (err error) { full, err = f.File.SyncTo(length); return err })
	return full, err
}

// Preallocate reserves space. If there is none, the next write fails.
func (f *haltOnErrorFile) Preallocate(offset, length int64) error {
	if f.fs.haltError() != nil {
		return nil
	}
	return f.File.Preallocate(offset, length)
}

// Close closes the file on the disk. Some file systems report a failed write only here.
func (f *haltOnErrorFile) Close() error {
	f.fs.recordResult("close", f.name, f.File.Close())
	return nil
}
