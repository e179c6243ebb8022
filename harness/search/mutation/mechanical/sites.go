package mechanical

import (
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/tools/go/packages"
)

// Environment variables that the instrumented program reads.
const (
	// the number of the bug that is switched on
	Variable = "CARTWHEEL_BUG"
	// file to which the program appends the numbers of the sites that it executes
	Reached = "CARTWHEEL_REACHED"
)

//go:embed switch.go.txt
var switchSource []byte

// A Site is a place in the store's source that can have a bug.
type Site struct {
	ID   int
	File string // from the module's root
	Line int
	What string // what the bug does
	Text string // the source code, on one line
}

// skippedFolders are parts of the store that no run of the harness executes, or whose bugs it
// cannot see.
var skippedFolders = []string{"build", "cmd", "credentials", "machine", "manual", "metrics", "spelling", "storepb"}

func isSkippedPackage(importPath string) bool {
	return slices.ContainsFunc(strings.Split(importPath, "/"), func(folder string) bool {
		return slices.Contains(skippedFolders, folder)
	})
}

// Write writes the store's source with a switch at each site, and an overlay for "go build
// -overlay", below dir.
func Write(ctx context.Context, root, dir string) (overlay string, sites []Site, err error) {
	if root, err = filepath.Abs(root); err != nil {
		return "", nil, fmt.Errorf("plant bugs: %w", err)
	}

	replace := map[string]string{}
	add := func(name string, text []byte) error {
		to := filepath.Join(dir, name)
		replace[filepath.Join(root, name)] = to
		return errors.Join(os.MkdirAll(filepath.Dir(to), 0o755), os.WriteFile(to, text, 0o644))
	}

	all, err := packages.Load(&packages.Config{
		Context:    ctx,
		Dir:        root,
		Mode:       packages.LoadSyntax,
		Env:        append(os.Environ(), "CGO_ENABLED=0"),
		BuildFlags: []string{"-trimpath", "-gcflags=all=-dwarf=false"},
	}, "./store/...")
	if err != nil {
		return "", nil, fmt.Errorf("plant bugs: %w", err)
	}

	slices.SortFunc(all, func(a, b *packages.Package) int { return strings.Compare(a.ID, b.ID) })
	for _, p := range all {
		if len(p.Errors) > 0 {
			return "", nil, fmt.Errorf("plant bugs: %w", p.Errors[0])
		}
		if isSkippedPackage(p.PkgPath) {
			continue
		}

		_, folder, _ := strings.Cut(p.PkgPath, "/")
		for _, f := range p.Syntax {
			file := p.Fset.File(f.Pos())
			text, err := os.ReadFile(file.Name())
			if err != nil {
				return "", nil, fmt.Errorf("plant bugs: %w", err)
			}
			one := instrumenter{
				name: path.Join(folder, filepath.Base(file.Name())),
				text: text, file: file, types: p.TypesInfo, next: len(sites) + 1,
			}
			if err := add(one.name, one.instrumentFile(f)); err != nil {
				return "", nil, fmt.Errorf("plant bugs: %w", err)
			}
			sites = append(sites, one.sites...)
		}
	}

	if err := add("store/mutants/switch.go", switchSource); err != nil {
		return "", nil, fmt.Errorf("plant bugs: %w", err)
	}

	text, err := json.Marshal(map[string]any{"Replace": replace})
	overlay = filepath.Join(dir, "overlay.json")
	if err = errors.Join(err, os.WriteFile(overlay, text, 0o644)); err != nil {
		return "", nil, fmt.Errorf("plant bugs: %w", err)
	}
	return overlay, sites, nil
}
