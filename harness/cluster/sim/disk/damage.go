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

// A damage is what was done to one file.
type damage struct {
	file          string
	before, after []byte
}

// harm damages one file.
func harm(fs vfs.FS, f harness.DiskFault) (*damage, error) {
	files, err := filled(fs, "")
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
		return x, put(fs, x.file, x.after)
	}
	at := min(int(max(f.Rotten, f.Rotting)*float64(size)), size-1)
	x.after[at] ^= 1 << (at % 8)
	return x, putByte(fs, x.file, x.after[at], at)
}

// undo makes the file whole, unless it is no more as the damage left it.
func (x *damage) undo(fs vfs.FS) error {
	if x == nil {
		return nil
	}
	now, err := content(fs, x.file)
	if err != nil || !bytes.Equal(now, x.after) {
		return nil // the store has dealt with it
	}
	return put(fs, x.file, x.before)
}

// filled reads all files that are not empty, in the order of their names. Logs come first: an
// engine that opens numbers its log and a table in an order that the scheduler decides.
func filled(fs vfs.FS, dir string) (all []*damage, err error) {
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
		case name == "backups": // a node does not run on them
		case info.IsDir():
			below, err := filled(fs, at)
			if err != nil {
				return nil, err
			}
			all = append(all, below...)
		case info.Size() > 0:
			b, err := content(fs, at)
			if err != nil {
				return nil, err
			}
			all = append(all, &damage{file: at, before: b})
		}
	}
	return all, nil
}

func content(fs vfs.FS, file string) ([]byte, error) {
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

// put replaces a file's content for good: a loss of power does not bring the old one back.
func put(fs vfs.FS, file string, b []byte) error {
	f, err := fs.Create(file, vfs.WriteCategoryUnspecified)
	if err != nil {
		return fmt.Errorf("write %q: %w", file, err)
	}
	// under the race detector this file system spoils what it is given
	_, err = f.Write(bytes.Clone(b))
	if err = errors.Join(err, f.Sync(), f.Close()); err != nil {
		return fmt.Errorf("write %q: %w", file, err)
	}
	dir, err := fs.OpenDir(path.Dir(file))
	if err != nil {
		return fmt.Errorf("open the folder of %q: %w", file, err)
	}
	if err = errors.Join(dir.Sync(), dir.Close()); err != nil {
		return fmt.Errorf("sync the folder of %q: %w", file, err)
	}
	return nil
}

// putByte replaces one byte for good, also for those who have the file open.
func putByte(fs vfs.FS, file string, b byte, at int) error {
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
