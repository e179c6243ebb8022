package main

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// groupAndOthers are the permissions that no file of a node has. They are the daemon's umask,
// because Pebble has no option for the modes of its files.
const groupAndOthers = 0o077

// restrictToOwner takes all permissions from the group and from others, for a node's files in dir
// that were made under another umask. It follows no links in dir. If dir has other files too, as
// /tmp does, those files and dir itself stay as they are.
func restrictToOwner(dir string) error {
	entries, err := os.ReadDir(dir)
	errs, shared := []error{err}, err != nil || isShared(entries)
	for _, e := range entries {
		if !nodeFileName.MatchString(e.Name()) {
			continue
		}
		_ = filepath.WalkDir(filepath.Join(dir, e.Name()), func(path string, e fs.DirEntry, err error) error {
			if err == nil && e.Type() != fs.ModeSymlink {
				err = restrictFile(path)
			}
			if !errors.Is(err, fs.ErrNotExist) { // compactions delete files meanwhile
				errs = append(errs, err)
			}
			return nil
		})
	}

	// The root of a volume may belong to another user. It shows no more than the names above.
	if !shared {
		if err := restrictFile(dir); !errors.Is(err, fs.ErrPermission) {
			errs = append(errs, err)
		}
	}
	return errors.Join(errs...)
}

func restrictFile(path string) error {
	info, err := os.Stat(path)
	if err != nil || info.Mode()&groupAndOthers == 0 {
		return err
	}
	return os.Chmod(path, info.Mode()&^groupAndOthers)
}
