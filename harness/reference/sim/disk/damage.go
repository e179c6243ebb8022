package disk

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"

	"cartwheel/harness"
)

// A fileCorruption records a file's contents before and after it was corrupted.
type fileCorruption struct {
	file          string
	before, after []byte
}

// corruptFile truncates one file, or flips a bit in it.
func corruptFile(fs vfs.FS, f harness.DiskFault) (*fileCorruption, error) {
	files, err := corruptionCandidates(fs, "")
	if err != nil {
		return nil, err
	}
	if len(files) == 0 {
		return nil, errors.New("there is no file to damage")
	}

	x := files[min(int(f.File*float64(len(files))), len(files)-1)]
	size := len(x.before)
	if x.after = bytes.Clone(x.before); f.Truncated > 0 {
		x.after = x.after[:size-max(1, int(f.Truncated*float64(size)))]
		return x, writeFileDurably(fs, x.file, x.after)
	}

	at := min(int(max(f.Rotten, f.Rotting)*float64(size)), size-1)
	x.after[at] ^= 1 << (at % 8)
	return x, writeByteDurably(fs, x.file, x.after[at], at)
}

// undo restores the file, unless it has changed since it was corrupted.
func (x *fileCorruption) undo(fs vfs.FS) error {
	if x == nil {
		return nil
	}
	now, err := readFile(fs, x.file)
	if err != nil || !bytes.Equal(now, x.after) {
		return nil // the store has replaced or removed the file
	}
	return writeFileDurably(fs, x.file, x.before)
}

// corruptionCandidates reads all non-empty files, sorted by name but with logs first. Names alone
// would not be deterministic: at startup the scheduler decides whether the log or a table gets the
// next file number.
func corruptionCandidates(fs vfs.FS, dir string) (all []*fileCorruption, err error) {
	names, err := fs.List(dir)
	if err != nil {
		return nil, fmt.Errorf("list %q: %w", dir, err)
	}

	slices.Sort(names)
	slices.SortStableFunc(names, func(a, b string) int {
		return strings.Count(b, ".log") - strings.Count(a, ".log")
	})

	for _, name := range names {
		at := path.Join(dir, name)
		info, err := fs.Stat(at)
		if err != nil {
			return nil, fmt.Errorf("look at %q: %w", at, err)
		}

		switch {
		case name == "backups", strings.Contains(name, ".damaged"): // the node does not use these
		case info.IsDir():
			below, err := corruptionCandidates(fs, at)
			if err != nil {
				return nil, err
			}
			all = append(all, below...)
		case info.Size() > 0:
			b, err := readFile(fs, at)
			if err != nil {
				return nil, err
			}
			all = append(all, &fileCorruption{file: at, before: b})
		}
	}
	return all, nil
}

func readFile(fs vfs.FS, file string) ([]byte, error) {
	f, err := fs.Open(file)
	if err != nil {
		return nil, fmt.Errorf("open %q: %w", file, err)
	}
	b, err := io.ReadAll(f)
	if err = errors.Join(err, f.Close()); err != nil {
		return nil, fmt.Errorf("read %q: %w", file, err)
	}
	return b, nil
}

// writeFileDurably durably replaces a file's contents, so that a power loss does not undo the
// change.
func writeFileDurably(fs vfs.FS, file string, b []byte) error {
	f, err := fs.Create(file, vfs.WriteCategoryUnspecified)
	if err != nil {
		return fmt.Errorf("write %q: %w", file, err)
	}

	// Under the race detector, this file system overwrites the buffer that it is given.
	_, err = f.Write(bytes.Clone(b))
	if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
		return fmt.Errorf("write %q: %w", file, err)
	}

	return syncDir(fs, path.Dir(file))
}

// writeByteDurably durably replaces one byte in place, so that open handles see the change too.
func writeByteDurably(fs vfs.FS, file string, b byte, at int) error {
	f, err := fs.OpenReadWrite(file, vfs.WriteCategoryUnspecified)
	if err != nil {
		return fmt.Errorf("open %q: %w", file, err)
	}
	_, err = f.WriteAt([]byte{b}, int64(at))
	if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
		return fmt.Errorf("damage %q: %w", file, err)
	}
	return nil
}
