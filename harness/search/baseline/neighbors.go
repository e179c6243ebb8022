package baseline

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"

	"golang.org/x/mod/modfile"
)

// A build may need files around its repository, such as a library in ../wal. The checkout therefore
// has the repository's whole path below the temporary directory, and this file fills in such files.

// parentPathPattern matches a relative path that begins in a parent directory.
var parentPathPattern = regexp.MustCompile(`\.\./[\pL\w./@+-]+`)

// scannedFileBytesMax is the size in bytes of the largest file that is searched for paths.
const scannedFileBytesMax = 256 << 10

// projectMarkers are files by which a directory with source code is recognized.
var projectMarkers = []string{
	".git", "go.mod", "Cargo.toml", "package.json", "pyproject.toml", "setup.py", "pom.xml", "build.gradle",
	"build.gradle.kts", "mix.exs", "rebar.config", "CMakeLists.txt", "meson.build",
}

// linkExternalProjects links the projects outside of the repository to which the checkout's files
// refer by relative paths. Other directories are not linked: one such as ../build may hold the
// current program, which the baseline must neither run nor overwrite.
func (c *checkout) linkExternalProjects() error {
	return filepath.WalkDir(c.root, func(path string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && entry.Name() == ".git":
			return fs.SkipDir
		}

		dir := filepath.Dir(filepath.Join(c.repository.Root, c.displayPath(path)))
		for _, reference := range dotDotPathsInFile(path) {
			project := c.externalProjectOf(filepath.Join(dir, reference))
			link := filepath.Join(c.scratch, project)
			if project == "" || exists(link) {
				continue
			}
			if err := errors.Join(os.MkdirAll(filepath.Dir(link), 0o777), os.Symlink(project, link)); err != nil {
				return err
			}
			c.borrowed = append(c.borrowed, project)
		}
		return nil
	})
}

// dotDotPathsInFile returns the matches of [parentPathPattern] in a file, or in the target of a
// symbolic link.
func dotDotPathsInFile(path string) []string {
	if target, err := os.Readlink(path); err == nil {
		return parentPathPattern.FindAllString(target, -1)
	}
	info, err := os.Stat(path)
	if err != nil || !info.Mode().IsRegular() || info.Size() > scannedFileBytesMax || filepath.Ext(path) == ".md" {
		return nil
	}

	text, _ := os.ReadFile(path) // the build reports a file that it cannot read
	return parentPathPattern.FindAllString(string(text), -1)
}

// externalProjectOf returns the outermost project that contains a path, but is separate from the
// repository. It returns "" if there is none.
func (c *checkout) externalProjectOf(path string) (project string) {
	root := c.repository.Root
	if isWithin(root, path) || isWithin(root, resolveSymlinks(path)) {
		return ""
	}

	for dir := path; !isWithin(resolveSymlinks(dir), root); dir = filepath.Dir(dir) {
		if slices.ContainsFunc(projectMarkers, func(name string) bool { return exists(filepath.Join(dir, name)) }) {
			project = dir
		}
	}
	return project
}

// copyUntrackedGoWorkFiles copies the go.work files that Git does not track, in the repository or
// above it.
func (c *checkout) copyUntrackedGoWorkFiles(untracked []string) error {
	candidates := slices.Clone(untracked)
	for dir := c.repository.Root; dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		candidates = append(candidates, filepath.Join(filepath.Dir(dir), "go.work"))
	}

	for _, from := range candidates {
		to := filepath.Join(c.scratch, from)
		if filepath.Base(from) != "go.work" || !isFile(from) || exists(to) || !exists(filepath.Dir(to)) {
			continue
		}
		if err := c.copyGoWorkspace(from, to); err != nil {
			return err
		}
		c.borrowed = append(c.borrowed, from)
	}
	return nil
}

// copyGoWorkspace copies a go.work file and its checksums. In the copy, no path leads to the current
// code, and the modules that the revision does not have yet are left out.
func (c *checkout) copyGoWorkspace(from, to string) error {
	text, err := os.ReadFile(from)
	if err != nil {
		return err
	}
	work, err := modfile.ParseWork(from, text, nil)
	if err != nil {
		return err
	}
	redirect := func(dir string) string {
		if own := c.mapPath(absolutePath(filepath.Dir(from), dir)); own != absolutePath(filepath.Dir(to), dir) {
			return own
		}
		return dir // a relative path also works in a Docker build
	}

	var uses []*modfile.Use
	for _, use := range work.Use {
		if dir := redirect(use.Path); isFile(filepath.Join(absolutePath(filepath.Dir(to), dir), "go.mod")) {
			uses = append(uses, &modfile.Use{Path: dir})
		}
	}
	work.SetUse(nil)
	work.Cleanup()
	work.SetUse(uses)
	for _, r := range work.Replace {
		if modfile.IsDirectoryPath(r.New.Path) {
			err = errors.Join(err, work.AddReplace(r.Old.Path, r.Old.Version, redirect(r.New.Path), ""))
		}
	}
	work.Cleanup()

	if isFile(from+".sum") && !exists(to+".sum") {
		err = errors.Join(err, copyFile(from+".sum", to+".sum"))
	}
	return errors.Join(err, os.WriteFile(to, modfile.Format(work.Syntax), 0o666))
}
