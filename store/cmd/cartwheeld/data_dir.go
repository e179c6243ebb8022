package main

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"

	"cartwheel/internal/output"
)

var (
	// nodeFileName matches the names that a node uses in its data directory, such as data.damaged.2.
	nodeFileName = regexp.MustCompile(
		`^((data|hints)(\.(damaged|discarded)(\.\d+)?)?|backups|restoring|(identity|history|disks|damage)(\.new)?)$`)

	// replacedFileName matches the names that a node or a restore replaces or removes.
	replacedFileName = regexp.MustCompile(`^(backup\.json|restoring|(identity|history|disks|damage)(\.new)?)$`)
)

// isShared reports whether a directory has other files than those of a node, as /tmp does.
func isShared(entries []fs.DirEntry) bool {
	return slices.ContainsFunc(entries, func(e fs.DirEntry) bool {
		return !nodeFileName.MatchString(e.Name()) && e.Name() != "lost+found"
	})
}

// checkDataDir refuses a shared directory without a database, if a node would replace one of its
// files. In any other directory such a file is the node's own, even if it is damaged.
func checkDataDir(dir string) error {
	entries, _ := os.ReadDir(dir)                          // opening the node reports the error
	manifests, _ := fs.Glob(os.DirFS(dir), "*/MANIFEST-*") // only a bad pattern is an error
	hasDatabase := slices.ContainsFunc(manifests, func(file string) bool {
		return nodeFileName.MatchString(filepath.Dir(file))
	})
	if hasDatabase || !isShared(entries) {
		return nil
	}

	for _, e := range entries {
		if replacedFileName.MatchString(e.Name()) {
			return output.Refuse(filepath.Join(dir, e.Name()), "is in a --data directory that has no node's database")
		}
	}
	return nil
}
