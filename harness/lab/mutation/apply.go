package mutation

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
)

// ErrStale means that the code of a mutant is not in exactly one place of its package. The store
// has changed, and the mutant must be adapted.
var ErrStale = errors.New("stale mutant")

// Apply writes the mutant's files and an overlay for "go build -overlay" below dir. It returns the
// path of the overlay. root is the root of the module, and is not changed. The same mutant and
// source give the same files, so the build cache works.
func Apply(root string, m Mutant, dir string) (overlay string, err error) {
	if root, err = filepath.Abs(root); err != nil {
		return "", fmt.Errorf("mutant %s: %w", m.ID, err)
	}
	if dir, err = filepath.Abs(filepath.Join(dir, m.ID)); err != nil {
		return "", fmt.Errorf("mutant %s: %w", m.ID, err)
	}

	files, err := mutatedFiles(root, m)
	if err != nil {
		return "", err
	}

	replace := make(map[string]string, len(files))
	for name, text := range files {
		to := filepath.Join(dir, filepath.FromSlash(name))
		replace[filepath.Join(root, filepath.FromSlash(name))] = to
		if err := writeFile(to, []byte(text)); err != nil {
			return "", fmt.Errorf("mutant %s: %w", m.ID, err)
		}
	}

	b, err := json.MarshalIndent(map[string]any{"Replace": replace}, "", "\t")
	if err != nil {
		return "", fmt.Errorf("mutant %s: %w", m.ID, err)
	}

	overlay = filepath.Join(dir, "overlay.json")
	if err := writeFile(overlay, b); err != nil {
		return "", fmt.Errorf("mutant %s: %w", m.ID, err)
	}
	return overlay, nil
}

// mutatedFiles returns the mutant's changed files, by name.
func mutatedFiles(root string, m Mutant) (map[string]string, error) {
	changed := make(map[string]string)
	for _, e := range m.Edits {
		files, err := readSources(root, e.File)
		if err != nil {
			return nil, fmt.Errorf("mutant %s: %w: %w", m.ID, ErrStale, err)
		}
		for name := range files {
			if text, ok := changed[name]; ok {
				files[name] = text
			}
		}
		matches := e.findMatches(files)
		if len(matches) != 1 {
			return nil, fmt.Errorf("mutant %s: %w: its code is in %d places of %s, want one:\n%s",
				m.ID, ErrStale, len(matches), e.File, e.From)
		}
		at := matches[0]
		changed[at.file] = e.applyAt(files[at.file], at)
	}
	return changed, nil
}

func writeFile(name string, b []byte) error {
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		return err
	}
	return os.WriteFile(name, b, 0o644)
}
