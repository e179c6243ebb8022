package mutation

import (
	"fmt"
	"go/scanner"
	"go/token"
	"go/types"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// A piece is a Go token and its place in the text.
type piece struct {
	token      token.Token
	text       string // of a name or a literal
	start, end int    // bytes
}

// pieces splits Go code into tokens. It drops comments and white space, so that neither affects
// the search.
func pieces(text string) []piece {
	var all []piece
	var s scanner.Scanner
	files := token.NewFileSet()
	file := files.AddFile("", -1, len(text))
	// Ignore scanner errors, because the text may be a fragment.
	s.Init(file, []byte(text), func(token.Position, string) {}, 0)
	for {
		pos, tok, lit := s.Scan()
		if tok == token.EOF {
			break
		}
		p := piece{token: tok, start: file.Offset(pos)}
		switch {
		case tok.IsLiteral():
			p.text, p.end = lit, p.start+len(lit)
		case tok == token.SEMICOLON && lit == "\n":
			p.end = p.start
		default:
			p.end = p.start + len(tok.String())
		}
		all = append(all, p)
	}
	if n := len(all); n > 0 && all[n-1].token == token.SEMICOLON && all[n-1].start == all[n-1].end {
		// Go adds a semicolon at the end of the text, which may not be the end of the statement
		all = all[:n-1]
	}
	return all
}

// optional reports whether the first token may be missing, depending on line breaks: a comma or a
// semicolon before a closing bracket.
func optional(p []piece) bool {
	if len(p) < 2 || p[0].token != token.COMMA && p[0].token != token.SEMICOLON {
		return false
	}
	return p[1].token == token.RPAREN || p[1].token == token.RBRACK || p[1].token == token.RBRACE
}

// match reports whether code begins with want, and where the match ends. If renamed is not nil,
// identifiers may differ as long as they map consistently, and match records the mapping in it.
func match(code, want []piece, renamed map[string]string) (end int, ok bool) {
	for len(want) > 0 {
		switch {
		case len(code) == 0:
			return 0, false
		case code[0].token != want[0].token && optional(code):
			code = code[1:]
			continue
		case code[0].token != want[0].token && optional(want):
			want = want[1:]
			continue
		case code[0].token != want[0].token:
			return 0, false
		case want[0].token == token.IDENT && renamed != nil &&
			types.Universe.Lookup(want[0].text) == nil:
			if now, ok := renamed[want[0].text]; ok && now != code[0].text {
				return 0, false
			}
			renamed[want[0].text] = code[0].text
		case code[0].text != want[0].text:
			return 0, false
		}
		end, code, want = code[0].end, code[1:], want[1:]
	}
	return end, true
}

// A place is a range of source code that an edit matches.
type place struct {
	file       string // below the module's root, with slashes
	start, end int
	renamed    map[string]string // names in the edit, and what they are called now
}

// find returns all places where an edit fits. If there is none with the exact names, it accepts
// places in which fewer than half of the names differ.
func (e Edit) find(files map[string]string) []place {
	want := pieces(e.From)
	if len(want) == 0 {
		return nil // a pattern without tokens would match everywhere
	}
	var same, renamed []place
	for _, name := range slices.Sorted(maps.Keys(files)) {
		code := pieces(files[name])
		for i := range code {
			if end, ok := match(code[i:], want, nil); ok {
				same = append(same, place{name, code[i].start, end, nil})
			}
			names := map[string]string{}
			if end, ok := match(code[i:], want, names); ok && mostlySame(names) {
				renamed = append(renamed, place{name, code[i].start, end, names})
			}
		}
	}
	if len(same) > 0 {
		return same
	}
	return renamed
}

// mostlySame reports whether more than half of the names are unchanged, and no two names became
// the same.
func mostlySame(renamed map[string]string) bool {
	same, now := 0, map[string]bool{}
	for from, to := range renamed {
		now[to] = true
		if from == to {
			same++
		}
	}
	return 2*same > len(renamed) && len(now) == len(renamed)
}

// replace returns the file's text after the edit, with the current names.
func (e Edit) replace(text string, at place) string {
	to, imports := strings.TrimLeft(e.To, " \t\n"), ""
	for strings.HasPrefix(to, "import ") {
		line, rest, _ := strings.Cut(to, "\n")
		if _, path, _ := strings.Cut(line, " "); !strings.Contains(text, path) {
			imports += "; " + line
		}
		to = strings.TrimLeft(rest, " \t\n")
	}
	var b strings.Builder
	last := 0
	for _, one := range pieces(to) {
		if now, ok := at.renamed[one.text]; ok && one.token == token.IDENT {
			b.WriteString(to[last:one.start] + now)
			last = one.end
		}
	}
	b.WriteString(to[last:])
	text = text[:at.start] + b.String() + text[at.end:]
	if imports == "" {
		return text
	}
	clause := strings.Index("\n"+text, "\npackage ")
	end := clause + strings.Index(text[clause:], "\n")
	return text[:end] + imports + text[end:]
}

// sources reads the Go files in which an edit may be: one file, or all of a folder except tests.
func sources(root, name string) (map[string]string, error) {
	path := filepath.Join(root, filepath.FromSlash(name))
	paths := []string{path}
	if !strings.HasSuffix(name, ".go") {
		var err error
		if paths, err = filepath.Glob(filepath.Join(path, "*.go")); err != nil {
			return nil, err
		}
		paths = slices.DeleteFunc(paths, func(p string) bool {
			return strings.HasSuffix(p, "_test.go")
		})
	}
	files := map[string]string{}
	for _, p := range paths {
		text, err := os.ReadFile(p)
		if err != nil {
			return nil, err
		}
		rel, err := filepath.Rel(root, p)
		if err != nil {
			return nil, err
		}
		files[filepath.ToSlash(rel)] = string(text)
	}
	if len(files) == 0 {
		return nil, fmt.Errorf("no Go files in %s", name)
	}
	return files, nil
}
