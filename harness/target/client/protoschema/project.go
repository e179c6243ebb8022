package protoschema

import (
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// searchedEntriesMax limits the search for an import, in case the root is much more than a project.
const searchedEntriesMax = 200_000

// projectRoot returns the repository of a file. Without one, it returns the highest folder that has
// one of the projectFileNames, or else the file's own folder.
func projectRoot(path string) string {
	path, _ = filepath.Abs(path) // the file has been read, so the working directory exists
	root := filepath.Dir(path)

	for dir := root; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		has := func(name string) bool {
			_, err := os.Stat(filepath.Join(dir, name))
			return err == nil
		}

		if has(".git") {
			return dir
		}
		if slices.ContainsFunc(projectFileNames, has) {
			root = dir
		}
	}
	return root
}

var projectFileNames = strings.Fields(`buf.yaml buf.work.yaml cartwheel.yaml compose.yaml docker-compose.yml
	go.mod Cargo.toml pom.xml package.json pyproject.toml`)

// listProtoFiles returns the .proto files below a folder, the shortest path first.
func listProtoFiles(root string) (paths []string) {
	entries := 0
	_ = filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error { // it returns no error
		switch entries++; {
		case entries > searchedEntriesMax:
			return fs.SkipAll
		case err != nil, entry.IsDir() && path != root && strings.HasPrefix(entry.Name(), "."):
			return fs.SkipDir
		case !entry.IsDir() && filepath.Ext(path) == ".proto":
			paths = append(paths, path)
		}
		return nil
	})

	slices.SortStableFunc(paths, func(a, b string) int { return len(a) - len(b) })
	return paths
}
