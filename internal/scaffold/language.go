package scaffold

import (
	_ "embed"
	"io/fs"
	"path/filepath"
	"regexp"
)

// A language is one in which the client can be written.
type language struct {
	file, text string
	mode       fs.FileMode
	runner     string // what precedes the file in the client's command
}

var (
	//go:embed client.py
	pythonClient string
	//go:embed client.go
	goClient string

	python = language{file: "client.py", text: pythonClient, mode: 0o777}
	golang = language{file: "client.go", text: goClient, mode: 0o666, runner: "go run "}
)

// language returns Go for a Go module, whose own packages the client can then import, unless the
// directory has a client in Python already.
func (p *project) language() language {
	if exists(filepath.Join(p.dir, "go.mod")) && !exists(python.path(p.dir)) {
		return golang
	}
	return python
}

// These match the source of a client, however much the user has changed it.
var (
	handshake = regexp.MustCompile(`["']protocol["']: *1\b`)
	stdin     = regexp.MustCompile(`[sS]tdin`)
)

// path returns the client in a directory, or a free name for it.
func (l language) path(dir string) string {
	return freeName(filepath.Join(dir, l.file), "cartwheel_client", func(text string) bool {
		return handshake.MatchString(text) && stdin.MatchString(text)
	})
}

// fields returns the fields of a target file for a client with this file name.
func (l language) fields(name string) []field {
	fields := []field{
		stated("client", l.runner+"./"+name, "change its do() so that it calls the store"),
	}
	if l.runner != "" {
		fields = append(fields, stated("startup", "5m", "the client may first have to be compiled"))
	}
	return fields
}
