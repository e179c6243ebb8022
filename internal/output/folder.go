package output

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"time"
)

// sameNameMax limits the folders with one name and one second.
const sameNameMax = 1000

var timestampPrefix = regexp.MustCompile(`^\d{8}T\d{6}Z-`)

// NewFolder makes the folder <timestamp>-<name> in root, and root if needed. If that folder exists,
// from a command in the same second, it appends a number. The folders sort by time.
func NewFolder(root string, at time.Time, name string) (string, error) {
	base := filepath.Join(root, at.UTC().Format("20060102T150405Z")+"-"+name)
	if err := os.MkdirAll(filepath.Dir(base), 0o755); err != nil {
		return "", fmt.Errorf("create results: %w", err)
	}

	for n, dir := 2, base; ; n++ {
		err := os.Mkdir(dir, 0o755)
		if err == nil {
			return dir, nil
		}
		if !errors.Is(err, fs.ErrExist) || n > sameNameMax {
			return "", fmt.Errorf("create results: %w", err)
		}
		dir = fmt.Sprintf("%s-%d", base, n)
	}
}

// HasTimestamp reports whether a name begins as those of [NewFolder] do.
func HasTimestamp(name string) bool { return timestampPrefix.MatchString(name) }

// CheckFolder is for a folder that will be removed with all that it has. It returns [ErrRefused]
// unless the path is unused, or a folder in which all names match ours.
func CheckFolder(path string, ours *regexp.Regexp) error {
	info, err := os.Lstat(path)
	if err != nil {
		return ignoreAbsent(err)
	}
	if !info.IsDir() {
		return Refuse(path, "is not a folder that cartwheel has made")
	}

	entries, err := os.ReadDir(path)
	for _, e := range entries {
		if !ours.MatchString(e.Name()) {
			return Refuse(path, "contains "+e.Name()+", which cartwheel has not written")
		}
	}
	return ignoreAbsent(err)
}
