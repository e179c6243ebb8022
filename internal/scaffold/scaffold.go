package scaffold

import (
	"bytes"
	"cmp"
	_ "embed"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"text/template"
)

var (
	//go:embed cartwheel.yaml
	target string
	//go:embed client.py
	client []byte
	//go:embed workflow.yml
	workflow []byte
)

// Write creates the files in a directory, and calls done for each. A file that exists is kept.
func Write(dir string, done func(path string, kept bool)) error {
	text, err := targetFile(dir)
	if err != nil {
		return err
	}
	for _, f := range []struct {
		name string
		mode fs.FileMode
		data []byte
	}{
		{"cartwheel.yaml", 0o666, text},
		{"client.py", 0o777, client},
		{".github/workflows/cartwheel.yml", 0o666, workflow},
	} {
		path := filepath.Join(dir, f.name)
		if err := os.MkdirAll(filepath.Dir(path), 0o777); err != nil {
			return err
		}
		file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, f.mode)
		if errors.Is(err, fs.ErrExist) {
			done(path, true)
			continue
		} else if err != nil {
			return err
		}
		_, err = file.Write(f.data)
		if err := errors.Join(err, file.Close()); err != nil {
			return errors.Join(err, os.Remove(path))
		}
		done(path, false)
	}
	return nil
}

var notInName = regexp.MustCompile(`[^A-Za-z0-9]+`)

// targetFile returns a target file that suits what the directory has.
func targetFile(dir string) ([]byte, error) {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return nil, err
	}
	first := func(names ...string) string {
		for _, name := range names {
			if _, err := os.Stat(filepath.Join(dir, name)); err == nil {
				return name
			}
		}
		return ""
	}
	name := strings.Trim(notInName.ReplaceAllString(filepath.Base(dir), "-"), "-")
	sources := map[string]string{"Dockerfile": "build", "go.mod": "module", "": "binary"}
	t, err := template.New("").Delims("[[", "]]").Parse(target)
	if err != nil {
		return nil, err
	}
	var text bytes.Buffer
	err = t.Execute(&text, map[string]string{
		"Name":    fmt.Sprintf("%.48s", cmp.Or(name, "my-store")),
		"Compose": first("compose.yaml", "compose.yml", "docker-compose.yml", "docker-compose.yaml"),
		"Source":  sources[first("Dockerfile", "go.mod")],
	})
	return text.Bytes(), err
}
