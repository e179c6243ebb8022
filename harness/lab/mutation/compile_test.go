package mutation

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"
)

// A program holds the store's packages and their imports, so that they can be type-checked
// repeatedly with a few files changed.
type program struct {
	root     string
	packages []listedPackage // in dependency order
	files    *token.FileSet
	parsed   map[string]*ast.File // unchanged files, by path
	built    types.Importer       // imports the unchanged packages
}

// A listedPackage is one of those that "go list" prints.
type listedPackage struct {
	ImportPath, Dir, Export string
	GoFiles, Imports        []string
	Module                  *struct{ Main bool }
}

func loadProgram(t *testing.T, root string, patterns ...string) *program {
	list := exec.Command("go", append([]string{
		"list", "-export", "-deps",
		"-json=ImportPath,Dir,Export,GoFiles,Imports,Module",
	}, patterns...)...)
	list.Dir, list.Stderr = root, os.Stderr
	out, err := list.Output()
	if err != nil {
		t.Fatal(err)
	}

	p := &program{root: root, files: token.NewFileSet(), parsed: map[string]*ast.File{}}
	exports := map[string]string{}
	for d := json.NewDecoder(bytes.NewReader(out)); ; {
		var l listedPackage
		if err := d.Decode(&l); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			t.Fatal(err)
		}
		exports[l.ImportPath] = l.Export
		if l.Module != nil && l.Module.Main {
			p.packages = append(p.packages, l)
		}
	}

	p.built = importer.ForCompiler(p.files, "gc", func(path string) (io.ReadCloser, error) {
		return os.Open(exports[path])
	})
	return p
}

// check type-checks the program with the changed files, which are keyed by name. It checks only
// the packages that the change can affect.
func (p *program) check(changed map[string]string) error {
	again := overlayImporter{p.built, map[string]*types.Package{}}
	for _, l := range p.packages {
		reached := slices.ContainsFunc(l.Imports, func(path string) bool {
			return again.changed[path] != nil
		})
		var files []*ast.File
		for _, name := range l.GoFiles {
			name = filepath.Join(l.Dir, name)
			f, err := p.parse(name, changed, &reached)
			if err != nil {
				return err
			}
			files = append(files, f)
		}

		if !reached {
			continue
		}

		checked, err := (&types.Config{Importer: again}).Check(l.ImportPath, p.files, files, nil)
		if err != nil {
			return err
		}
		again.changed[l.ImportPath] = checked
	}

	if len(again.changed) == 0 {
		return fmt.Errorf("no package has any of the changed files")
	}
	return nil
}

func (p *program) parse(name string, changed map[string]string, reached *bool) (*ast.File, error) {
	short, err := filepath.Rel(p.root, name)
	if err != nil {
		return nil, err
	}

	if text, ok := changed[filepath.ToSlash(short)]; ok {
		*reached = true
		return parser.ParseFile(p.files, name, text, parser.SkipObjectResolution)
	}
	if p.parsed[name] == nil {
		if p.parsed[name], err = parser.ParseFile(p.files, name, nil, parser.SkipObjectResolution); err != nil {
			return nil, err
		}
	}
	return p.parsed[name], nil
}

// overlayImporter is an importer that prefers re-checked packages to the unchanged ones.
type overlayImporter struct {
	types.Importer
	changed map[string]*types.Package
}

func (i overlayImporter) Import(path string) (*types.Package, error) {
	if p := i.changed[path]; p != nil {
		return p, nil
	}
	return i.Importer.Import(path)
}

// A mutant that does not compile is never detected, and a full campaign would take hours to show
// that.
func TestEveryBugCompiles(t *testing.T) {
	root, all := loadCatalogue(t)
	p := loadProgram(t, root, "./store/...")
	for _, m := range all {
		t.Run(m.ID, func(t *testing.T) {
			files, err := mutatedFiles(root, m)
			if err != nil {
				t.Fatal(err)
			}
			if err := p.check(files); err != nil {
				t.Fatal(err)
			}
		})
	}
}
