package runner

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"cartwheel/internal/output"
)

const latestLink = "latest"

// PointLatest points the symbolic link "latest", in the parent of a run's folder, at this folder.
// It replaces the link atomically. It does nothing if dir is empty, if the user has something else
// of that name, or on file systems without links.
func PointLatest(dir string) {
	root, name := filepath.Split(dir)
	if _, ours := readLatest(root); dir == "" || !ours {
		return
	}

	tmp := filepath.Join(root, "."+name)
	if os.Symlink(name, tmp) == nil && os.Rename(tmp, filepath.Join(root, latestLink)) != nil {
		_ = os.Remove(tmp) // the link is only a convenience
	}
}

// Latest returns the folder to which [PointLatest] has pointed the link in results, or "" if there
// is no such folder.
func Latest(results string) string {
	dir, _ := readLatest(results)
	return dir
}

// RepairLatest is for the time after runs were removed. If the link "latest" in results has lost
// its folder, RepairLatest points it at earlier, or removes it if earlier is empty.
func RepairLatest(results, earlier string) {
	if dir, ours := readLatest(results); dir == "" && ours {
		_ = os.Remove(filepath.Join(results, latestLink)) // there may be none
		PointLatest(earlier)
	}
}

// readLatest returns the run or the hunt to which the link in results leads, if any. ours says
// whether the name may be replaced: it is unused, or a link to such a folder, or to a removed one.
func readLatest(results string) (dir string, ours bool) {
	name, err := os.Readlink(filepath.Join(results, latestLink))
	if err != nil || name != filepath.Base(name) {
		return "", errors.Is(err, fs.ErrNotExist)
	}

	dir = filepath.Join(results, name)
	if _, err := os.Stat(dir); err != nil {
		return "", errors.Is(err, fs.ErrNotExist)
	}
	if output.HasTimestamp(name) || isHuntFolder(dir) {
		return dir, true
	}
	return "", false
}

// isHuntFolder reports whether a folder has a part of a hunt or, before that, the link to the
// hunt's page. Its name says nothing, because the user may choose it.
func isHuntFolder(dir string) bool {
	page, _ := os.Readlink(filepath.Join(dir, "index.html")) // most folders have no such link
	parts, _ := fs.Glob(os.DirFS(dir), "part-*.json")        // the pattern is valid
	return page == "hunt.html" || len(parts) > 0
}
