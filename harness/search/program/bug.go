package program

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"sync"

	"cartwheel/harness/search/mutation"
)

// A Bug is a change to the store's source. The zero value is no bug.
type Bug struct {
	Mutant  string // an id in the catalogue
	Overlay string // a file for "go build -overlay"
}

// IsSet reports whether there is a bug.
func (b Bug) IsSet() bool { return b != Bug{} }

// String returns the flag that chooses the bug.
func (b Bug) String() string {
	if b.Mutant != "" {
		return "--mutant " + b.Mutant
	}
	return "--overlay " + b.Overlay
}

// IdentifyingFlags returns the hidden flags that tell a binary which bug it was built with.
func (b Bug) IdentifyingFlags() []string {
	return []string{"--planted=" + b.Mutant, fmt.Sprint("--built=", b.Overlay != "")}
}

// Build builds the command with the bug, and removes the build after use.
func (b Bug) Build(ctx context.Context, say func(string, ...any), use func(binary string) error) error {
	if b.Mutant != "" && b.Overlay != "" {
		return fmt.Errorf("%w: give either --mutant or --overlay, not both", ErrUsage)
	}
	return WithCheckout(ctx, func(c *Checkout) error {
		overlay, err := c.Overlay(b)
		if err != nil {
			return err
		}
		say("  building this command with %s", b)
		binary, err := c.BuildWithOverlay(ctx, overlay)
		if err != nil {
			return fmt.Errorf("%s: %w", b, err)
		}
		return use(binary)
	})
}

// Overlay returns the overlay file of a bug, or "" for no bug.
func (c *Checkout) Overlay(b Bug) (string, error) {
	switch {
	case b.Mutant != "":
		m, err := LookupMutant(b.Mutant)
		if err != nil {
			return "", err
		}
		return mutation.Apply(c.Root, m, c.Dir)
	case b.Overlay != "":
		if _, err := os.Stat(b.Overlay); err != nil {
			return "", fmt.Errorf("%w: overlay: %w", ErrUsage, err)
		}
		return filepath.Abs(b.Overlay)
	}
	return "", nil
}

var loadCatalogue = sync.OnceValues(mutation.Catalogue)

// LookupMutant looks an id up in the catalogue.
func LookupMutant(id string) (none mutation.Mutant, err error) {
	all, err := loadCatalogue()
	if err != nil {
		return none, err
	}

	for _, m := range all {
		if m.ID == id {
			return m, nil
		}
	}

	left, err := mutation.LeftOuts()
	if err != nil {
		return none, err
	}

	for _, l := range left {
		if l.ID == id {
			return none, fmt.Errorf("%w: %s (%s) is left out: %s", ErrUsage, id, l.Title, l.Reason)
		}
	}
	return none, fmt.Errorf("%w: there is no mutant %q: harness/search/mutation/catalogue/README.md lists them all",
		ErrUsage, id)
}
