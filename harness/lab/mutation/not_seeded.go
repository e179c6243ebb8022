package mutation

import (
	"errors"
	"fmt"
	"slices"
	"strings"
)

// A LeftOut is a bug of the catalogue that is not seeded.
type LeftOut struct {
	ID     string
	Title  string
	Why    Why
	Reason string // one sentence
}

// Why classifies the reason for not seeding a bug.
type Why string

// Reasons for not seeding a bug.
const (
	Absent     Why = "absent"     // the store does not have the mechanism
	Equivalent Why = "equivalent" // the bug would have no visible effect
	// no client history can reveal it, but a unit test does
	Unseen Why = "unseen"
	Open   Why = "open" // it could be seeded, but is not yet
)

// LeftOuts returns the bugs of the catalogue that are not seeded, by id. All others are in
// [Catalogue].
func LeftOuts() ([]LeftOut, error) {
	text, err := catalogue.ReadFile("catalogue/left-out.tsv")
	if err != nil {
		return nil, fmt.Errorf("read what is left out: %w", err)
	}
	return parseLeftOut(string(text))
}

// parseLeftOut parses lines of the form "id TAB title TAB why TAB reason". "#" begins a comment.
func parseLeftOut(text string) ([]LeftOut, error) {
	var all []LeftOut
	var errs []error
	n := 0
	for line := range strings.Lines(text) {
		n++
		if line = strings.TrimSpace(line); line == "" || strings.HasPrefix(line, "#") {
			continue
		}
		f := strings.Split(line, "\t")
		if len(f) != 4 || !slices.Contains([]Why{Absent, Equivalent, Unseen, Open}, Why(f[2])) ||
			f[1] == "" || f[3] == "" {
			errs = append(errs,
				fmt.Errorf("line %d: want id, title, why (%s, %s, %s or %s) and a reason between tabs, got %q",
					n, Absent, Equivalent, Unseen, Open, line))
			continue
		}
		if slices.ContainsFunc(all, func(l LeftOut) bool { return l.ID == f[0] }) {
			errs = append(errs, fmt.Errorf("line %d: %s is there twice", n, f[0]))
		}
		all = append(all, LeftOut{f[0], f[1], Why(f[2]), f[3]})
	}
	return all, errors.Join(errs...)
}
