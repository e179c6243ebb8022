package baseline

import (
	"crypto/sha256"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
)

// hashFiles returns a hash of a file, or of the names and contents of the files in a directory. If
// a file cannot be read, the error's text is hashed in place of the contents. The run that needs
// the file will report the error.
func hashFiles(root string) string {
	if root == "" {
		return ""
	}

	root = resolveSymlinks(root)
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
