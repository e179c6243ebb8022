package scaffold

import (
	_ "embed"
	"io/fs"
	"path/filepath"
	"regexp"
)

// A clientLanguage is one in which the client can be written.
type clientLanguage struct {
	file, text    string
	mode          fs.FileMode
	commandPrefix string // what precedes the file in the client's command
}

var (
	//go:embed client.py
	pythonClient string
	//go:embed client.go
	goClient string

	python = clientLanguage{file: "client.py", text: pythonClient, mode: 0o777}
	golang = clientLanguage{file: "client.go", text: goClient, mode: 0o666, commandPrefix: "go run "}
)

// chooseLanguage returns Go for a Go module, whose own packages the client can then import, unless
// the directory has a client in Python already.
func (p *project) chooseLanguage() clientLanguage {
	if exists(filepath.Join(p.dir, "go.mod")) && !exists(python.clientPath(p.dir)) {
		return golang
	}
	return python
}

// These match the source of a client, however much the user has changed it.
var (
	handshakePattern = regexp.MustCompile(`["']protocol["']: *1\b`)
	stdinPattern     = regexp.MustCompile(`[sS]tdin`)
)

// clientPath returns the client in a directory, or a free name for it.
func (l clientLanguage) clientPath(dir string) string {
	return chooseFileName(filepath.Join(dir, l.file), "cartwheel_client", func(text string) bool {
		return handshakePattern.MatchString(text) && stdinPattern.MatchString(text)
	})
}

// targetFields returns the fields of a target file for a client with this file name.
func (l clientLanguage) targetFields(name string) []targetField {
	fields := []targetField{statedField("client", l.commandPrefix+"./"+name,
		"change its do() so that it calls the store")}
	if l.commandPrefix != "" {
		fields = append(fields, statedField("startup", "5m", "the client may first have to be compiled"))
	}
	return fields
}
