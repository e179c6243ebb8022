package disk

import (
	"bytes"
	"errors"
	"fmt"
	"path"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"

	"cartwheel/store/storage"
)

// tearWAL adds a prefix of the log's unsynced data to after, the disk that a power loss has left.
// The hash name chooses its length, so it usually ends within a record.
//
// The engine buffers its log until it syncs, and a sync takes no virtual time. So a crash never
// interrupts one. This starts a last write instead, whose own record is always incomplete.
func tearWAL(engine storage.KV, before, after vfs.FS, name uint64) error {
	var last storage.Batch
	last.Delete([]byte("torn"))
	if err := engine.Apply(&last, true); err != nil {
		return err
	}

	return forEachWAL(after, "", func(file string) error {
		synced, err := readFile(after, file)
		if err != nil {
			return err
		}
		written, err := readFile(before, file)
		if err != nil || bytes.Equal(synced, written) {
			return nil // it may be gone: the engine deletes old logs in the background
		}
		return writeFileDurably(after, file, tornContents(synced, written, name))
	})
}

// tornContents returns a file whose change from synced to written stopped before its last byte. The
// change may overwrite data, because the engine reuses old logs.
func tornContents(synced, written []byte, name uint64) []byte {
	from, to := 0, len(written)
	for from < min(len(synced), to) && synced[from] == written[from] {
		from++
	}
	for from < to && to <= len(synced) && synced[to-1] == written[to-1] {
		to--
	}
	if from == to {
		return synced
	}
	cut := from + int(name%uint64(to-from))
	return append(written[:cut:cut], synced[min(cut, len(synced)):]...)
}

// forEachWAL calls fn for each write-ahead log below dir.
func forEachWAL(fs vfs.FS, dir string, fn func(file string) error) error {
	names, err := fs.List(dir)
	if err != nil {
		return fmt.Errorf("list %q: %w", dir, err)
	}
	for _, name := range names {
		at := path.Join(dir, name)
		if strings.HasSuffix(name, ".log") {
			err = errors.Join(err, fn(at))
		} else if info, statErr := fs.Stat(at); statErr == nil && info.IsDir() {
			err = errors.Join(err, forEachWAL(fs, at, fn))
		}
	}
	return err
}
