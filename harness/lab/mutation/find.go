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

// A sourceToken is a Go token and its place in the text.
type sourceToken struct {
	token      token.Token
	text       string // of a name or a literal
	start, end int    // bytes
}

// tokenize splits Go code into tokens. It drops comments and white space, so that neither affects
// the search.
func tokenize(text string) []sourceToken {
	var all []sourceToken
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
		t := sourceToken{token: tok, start: file.Offset(pos)}
		switch {
		case tok.IsLiteral():
			t.text, t.end = lit, t.start+len(lit)
		case tok == token.SEMICOLON && lit == "\n":
			t.end = t.start
		default:
			t.end = t.start + len(tok.String())
		}
		all = append(all, t)
	}

	if n := len(all); n > 0 && all[n-1].token == token.SEMICOLON && all[n-1].start == all[n-1].end {
		// Go adds a semicolon at the end of the text, which may not be the end of the statement
		all = all[:n-1]
	}
	return all
}

// startsWithOptionalToken reports whether the first token may be missing, depending on line breaks:
// a comma or a semicolon before a closing bracket.
func startsWithOptionalToken(p []sourceToken) bool {
	if len(p) < 2 || p[0].token != token.COMMA && p[0].token != token.SEMICOLON {
		return false
	}
	return p[1].token == token.RPAREN || p[1].token == token.RBRACK || p[1].token == token.RBRACE
}

// matchPrefix reports whether code begins with want, and where the match ends. If renamed is not
// nil, identifiers may differ as long as they map consistently, and matchPrefix records the mapping
// in it.
func matchPrefix(code, want []sourceToken, renamed map[string]string) (end int, ok bool) {
	for len(want) > 0 {
		switch {
		case len(code) == 0:
			return 0, false
		case code[0].token != want[0].token && startsWithOptionalToken(code):
			code = code[1:]
			continue
		case code[0].token != want[0].token && startsWithOptionalToken(want):
			want = want[1:]
			continue
		case code[0].token != want[0].token:
			return 0, false
		case want[0].token == token.IDENT && renamed != nil && types.Universe.Lookup(want[0].text) == nil:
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

// A sourceMatch is a range of source code that an edit matches.
type sourceMatch struct {
	file          string // below the module's root, with slashes
	start, end    int
	renamedIdents map[string]string // names in the edit, and what they are called now
}

// findMatches returns all places where an edit fits. If there is none with the exact names, it
// accepts places in which fewer than half of the names differ.
func (e Edit) findMatches(files map[string]string) []sourceMatch {
	want := tokenize(e.From)
	if len(want) == 0 {
		return nil // a pattern without tokens would match everywhere
	}

	var exact, renamed []sourceMatch
	for _, name := range slices.Sorted(maps.Keys(files)) {
		code := tokenize(files[name])
		for i := range code {
			if end, ok := matchPrefix(code[i:], want, nil); ok {
				exact = append(exact, sourceMatch{name, code[i].start, end, nil})
			}
			names := map[string]string{}
			if end, ok := matchPrefix(code[i:], want, names); ok && keepsMostNames(names) {
				renamed = append(renamed, sourceMatch{name, code[i].start, end, names})
			}
		}
	}

	if len(exact) > 0 {
		return exact
	}
	return renamed
}

// keepsMostNames reports whether more than half of the names are unchanged, and no two names became
// the same.
func keepsMostNames(renamed map[string]string) bool {
	unchanged, now := 0, map[string]bool{}
	for from, to := range renamed {
		now[to] = true
		if from == to {
			unchanged++
		}
	}
	return 2*unchanged > len(renamed) && len(now) == len(renamed)
}

// applyAt returns the file's text after the edit, with the current names.
func (e Edit) applyAt(text string, at sourceMatch) string {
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
	for _, one := range tokenize(to) {
		if now, ok := at.renamedIdents[one.text]; ok && one.token == token.IDENT {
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

// readSources reads the Go files in which an edit may be: one file, or all of a folder except
// tests.
func readSources(root, name string) (map[string]string, error) {
	path := filepath.Join(root, filepath.FromSlash(name))
	paths := []string{path}
	if !strings.HasSuffix(name, ".go") {
		var err error
		if paths, err = filepath.Glob(filepath.Join(path, "*.go")); err != nil {
			return nil, err
		}
		paths = slices.DeleteFunc(paths, func(p string) bool { return strings.HasSuffix(p, "_test.go") })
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
