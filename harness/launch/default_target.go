package launch

import (
	"os"
	"path/filepath"
)

// DefaultTargetFile returns the target file that commands read in a directory unless their flags
// choose another store, or "" if there is none. It is the nearest one in dir or above it. Its path
// is relative to dir, so that stored tests also work in other checkouts.
func DefaultTargetFile(dir string) string {
	folder, err := filepath.Abs(dir)
	if err != nil {
		return ""
	}

	for up := "."; ; up = filepath.Join(up, "..") {
		for _, name := range []string{"cartwheel.yaml", "cartwheel.yml"} {
			if _, err := os.Lstat(filepath.Join(folder, name)); err != nil {
				continue
			}
			if !isSameFile(folder, filepath.Join(dir, up)) { // ".." does not lead back over a link
				return filepath.Join(folder, name)
			}
			return filepath.Join(up, name)
		}

		// A target file runs commands, and any user can put one into the temporary directory.
		parent := filepath.Dir(folder)
		if parent == folder || isSameFile(parent, os.TempDir()) {
			return ""
		}
		folder = parent
	}
}

func isSameFile(a, b string) bool {
	infoA, errA := os.Stat(a)
	infoB, errB := os.Stat(b)
	return errA == nil && errB == nil && os.SameFile(infoA, infoB)
}
