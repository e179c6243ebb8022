package scaffold

import (
	"cmp"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// A project is the directory of a store.
type project struct {
	name  string
	dir   string   // absolute
	root  string   // of its repository, or else dir
	files []string // relative to dir, the likeliest to be the server's first

	servesS3      bool // the target file has the built-in S3 client
	servesGRPC    bool // it describes a gRPC API
	keepsSiblings bool // its API has siblings and contexts
}

const maxDepth = 5 // of directories, as in crates/server/src/bin/node

var (
	notInName = regexp.MustCompile(`[^A-Za-z0-9]+`)
	// ignoredDirectory matches directories with the code of others, or with the output of tools.
	ignoredDirectory = regexp.MustCompile(
		`^(\..*|_.*|vendor|node_modules|third[-_]?party|deps|venv|testdata|target|results)$`)
	serverWord = regexp.MustCompile(`(?i)server|node\b|daemon|cluster`)
	toolWord   = regexp.MustCompile(`(?i)client|cli\b|ctl\b|bench|example|demo|test|tool|` +
		`script|\bdocs?\b|\bdev\b|\bgen\b|proxy|monitor|dashboard|frontend|\bui\b`)
)

func readProject(dir string) (*project, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return nil, err
	}
	if dir, err = filepath.EvalSymlinks(dir); err != nil {
		return nil, err
	}

	name := strings.Trim(notInName.ReplaceAllString(filepath.Base(dir), "-"), "-")
	p := &project{name: fmt.Sprintf("%.48s", cmp.Or(name, "my-store")), dir: dir, root: dir}
	for d := dir; d != filepath.Dir(d); d = filepath.Dir(d) {
		if exists(filepath.Join(d, ".git")) {
			p.root = d
			break
		}
	}

	// What cannot be read, such as the data of a container, says nothing about the project.
	err = fs.WalkDir(os.DirFS(dir), ".", func(name string, d fs.DirEntry, err error) error {
		switch {
		case err != nil, name == ".", d.Name() == ".docker":
		case !d.IsDir():
			p.files = append(p.files, name)
		case ignoredDirectory.MatchString(d.Name()), strings.Count(name, "/") >= maxDepth:
			return fs.SkipDir
		}
		return nil
	})

	sortServersFirst(p.files)
	return p, err
}

// sortServersFirst puts first the names that suggest a server, and last those that suggest a tool.
// Among equals, the one nearest to the top comes first, and then the shortest.
func sortServersFirst(names []string) {
	rank := map[string]int{}
	for _, name := range names {
		if toolWord.MatchString(name) {
			rank[name] += 2
		}
		if serverWord.MatchString(name) {
			rank[name]--
		}
	}
	slices.SortStableFunc(names, func(a, b string) int {
		return cmp.Or(rank[a]-rank[b], strings.Count(a, "/")-strings.Count(b, "/"), len(a)-len(b))
	})
}

// filesMatching returns the files whose names, without their directories, match a pattern.
func (p *project) filesMatching(pattern *regexp.Regexp) []string {
	return slices.DeleteFunc(slices.Clone(p.files), func(name string) bool {
		return !pattern.MatchString(path.Base(name))
	})
}

// isNamedInImage reports whether an image has the project's name in its own.
func (p *project) isNamedInImage(image string) bool {
	return strings.Contains(notInName.ReplaceAllString(image, "-"), strings.ToLower(p.name))
}

func (p *project) readFile(name string) string { return readFileOrEmpty(filepath.Join(p.dir, name)) }

// readFileOrEmpty returns "" for anything but a readable regular file.
func readFileOrEmpty(path string) string {
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
		return ""
	}
	data, _ := os.ReadFile(path)
	return string(data)
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}
