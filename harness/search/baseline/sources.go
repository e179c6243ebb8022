package baseline

import (
	"cmp"
	"fmt"
	"go/build"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"cartwheel/harness/bridge"
	"cartwheel/harness/engine"
	"cartwheel/harness/target"
	"cartwheel/internal/yamlfile"
)

// storeSources are the files on this machine that describe a store. All paths are absolute, and the
// files need not exist. This package reads the paths from the target file itself, because package
// target can load a revision only after the revision's missing files have been added.
type storeSources struct {
	targetFile, text string   // empty for a built-in store
	compose          []string // compose files, or directories that contain compose files
	client           []string // each word of the target file's client command, read as a path

	binary, module, context, dockerfile string

	image, program, tags, rebuild string // the target file's fields with these names
}

// codePaths returns the paths from which the target file builds the store.
func (s storeSources) codePaths() []string {
	return slices.DeleteFunc([]string{s.binary, s.module, s.context}, func(path string) bool { return path == "" })
}

var (
	fromInstruction = regexp.MustCompile(`(?im)^\s*FROM\s+(?:--\S+\s+)*(\S+)`)
	fileInstruction = regexp.MustCompile(`(?im)^\s*(ADD|COPY|RUN)\b`)
)

// passThroughBaseImage returns the tag of the image from which the Dockerfile takes all its files.
// It returns "" if the Dockerfile adds files, or names its base by a digest or a variable.
func (s storeSources) passThroughBaseImage() string {
	text, _ := os.ReadFile(s.dockerfile) // the store need not have a Dockerfile
	stages := fromInstruction.FindAllStringSubmatch(string(text), -1)
	if len(stages) != 1 || fileInstruction.Match(text) || strings.ContainsAny(stages[0][1], "@$") {
		return ""
	}
	return stages[0][1]
}

// readSources returns the files that a test and its target file name.
func readSources(t engine.Test) (s storeSources, err error) {
	if name, _ := target.Split(t.Target); name != "" && !target.IsBuiltin(name) {
		if s, err = readTargetFile(absolutePath(t.Dir, name)); err != nil {
			return s, err
		}
	}

	if len(t.Compose) > 0 || t.Image != "" { // these flags replace the image of the target file
		s = storeSources{targetFile: s.targetFile, text: s.text, client: s.client, rebuild: s.rebuild}
		s.image = t.Image
	}

	for _, name := range t.Compose {
		s.compose = append(s.compose, absolutePath(t.Dir, name))
	}
	return s, nil
}

func readTargetFile(path string) (storeSources, error) {
	data, err := yamlfile.ReadFile(path)
	if err != nil {
		return storeSources{}, err
	}

	root, err := yamlfile.Parse(data)
	if err != nil {
		return storeSources{}, fmt.Errorf("%s: %w", path, err)
	}

	dir := filepath.Dir(path)
	field := func(names ...string) string { return strings.Join(yamlFieldValues(root, names...), ",") }
	s := storeSources{
		targetFile: path,
		text:       string(data),
		binary:     absolutePath(dir, field("binary")),
		program:    cmp.Or(field("program"), field("name")),
		image:      field("image"),
		tags:       field("tags"),
		rebuild:    field("rebuild"),
	}

	if module := field("module"); build.IsLocalImport(module) || filepath.IsAbs(module) {
		s.module = absolutePath(dir, module)
	}
	if n := root.Values["build"]; n != nil && n.Kind != yamlfile.Null {
		s.context = absolutePath(dir, cmp.Or(field("build"), field("build", "context"), "."))
		s.dockerfile = absolutePath(s.context, cmp.Or(field("build", "dockerfile"), "Dockerfile"))
		if isFile(s.context) {
			s.context, s.dockerfile = filepath.Dir(s.context), s.context
		}
	}

	for _, name := range append(yamlFieldValues(root, "compose"), yamlFieldValues(root, "compose", "files")...) {
		s.compose = append(s.compose, absolutePath(dir, name))
	}

	words := yamlFieldValues(root, "client")
	if len(words) == 1 && root.Values["client"].Kind == yamlfile.Scalar {
		words, _ = bridge.Split(words[0]) // package target reports the error
	}

	for _, word := range words {
		s.client = append(s.client, absolutePath(dir, word))
	}
	return s, nil
}

// yamlFieldValues returns the text of a nested field, or the texts of its items if the field is a
// list.
func yamlFieldValues(n *yamlfile.Node, names ...string) (texts []string) {
	for _, name := range names {
		if n = n.Values[name]; n == nil {
			return nil
		}
	}
	if n.Kind == yamlfile.Scalar {
		return []string{n.Text}
	}
	for _, item := range n.Items {
		texts = append(texts, item.Text)
	}
	return texts
}

// composeFiles returns the paths in s.compose, with each directory replaced by the compose files in
// that directory.
func (s storeSources) composeFiles() (files []string) {
	for _, path := range s.compose {
		entries, err := os.ReadDir(path)
		if err != nil {
			files = append(files, path)
		}
		for _, entry := range entries {
			if matches, _ := filepath.Match("*compose*.y*ml", entry.Name()); matches {
				files = append(files, filepath.Join(path, entry.Name()))
			}
		}
	}
	return files
}

// absolutePath returns the absolute form of a path that is relative to dir. An empty path stays
// empty.
func absolutePath(dir, path string) string {
	if path == "" || filepath.IsAbs(path) {
		return path
	}
	path, _ = filepath.Abs(filepath.Join(dir, path)) // empty if the working directory is gone
	return path
}

// resolveSymlinks resolves the symbolic links in a path, as far as the path exists.
func resolveSymlinks(path string) string {
	if resolved, err := filepath.EvalSymlinks(path); err == nil || path == filepath.Dir(path) {
		return resolved
	}
	return filepath.Join(resolveSymlinks(filepath.Dir(path)), filepath.Base(path))
}

// isWithin reports whether path is dir, or is below dir.
func isWithin(dir, path string) bool {
	relative, err := filepath.Rel(dir, path)
	return err == nil && filepath.IsLocal(relative)
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

func isFile(path string) bool {
	info, err := os.Stat(path)
	return err == nil && info.Mode().IsRegular()
}
