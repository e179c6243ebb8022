package baseline

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

// hashFiles returns a hash of a file, or of the names and contents of the files in a directory. A
// file that cannot be read counts with its error, and is reported by the run that needs the file.
func hashFiles(root string) string {
	if root == "" {
		return ""
	}
	root = physical(root)
	var files []string
	_ = filepath.WalkDir(root, func(path string, entry fs.DirEntry, err error) error {
		if err == nil && entry.IsDir() && entry.Name() == ".git" {
			return fs.SkipDir
		}
		if isFile(path) {
			files = append(files, strings.TrimPrefix(path, root), hashFile(path))
		}
		return nil
	})
	return digest(files)
}

func hashFile(path string) string {
	file, err := os.Open(path)
	if err != nil {
		return err.Error()
	}
	defer func() { _ = file.Close() }()
	hash := sha256.New()
	if _, err := io.Copy(hash, file); err != nil {
		return err.Error()
	}
	return string(hash.Sum(nil))
}

// sourceFiles makes "go list" print the path of each file that is compiled into a package.
const sourceFiles = `{{range .GoFiles}}{{$.Dir}}/{{println .}}{{end}}` +
	`{{range .SFiles}}{{$.Dir}}/{{println .}}{{end}}` +
	`{{range .EmbedFiles}}{{$.Dir}}/{{println .}}{{end}}`

// hashModule returns a hash of the source files of a Go program and of all packages that it
// imports. A hash of the executable would depend on the directory in which it was built.
func hashModule(ctx context.Context, dir, tags string) (string, error) {
	cmd := exec.CommandContext(ctx, "go", "list", "-deps", "-buildvcs=false", "-tags="+tags,
		"-f", sourceFiles, ".")
	cmd.Dir = dir
	cmd.Env = append(cmd.Environ(), "CGO_ENABLED=0", "GOOS=linux")
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("go list in %s: %w", dir, err)
	}
	var files []string
	for path := range strings.SplitSeq(strings.TrimSpace(string(out)), "\n") {
		files = append(files, filepath.Base(path), hashFile(path))
	}
	return digest(files), nil
}
