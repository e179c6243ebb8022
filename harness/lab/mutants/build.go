package mutants

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"sync"

	"cartwheel/harness/lab/mutation"
	"cartwheel/harness/search/program"
)

// BuildWithBug builds the command with a bug, and removes the build after use.
func BuildWithBug(ctx context.Context, b program.Bug, say func(string, ...any), use func(binary string) error) error {
	if b.Mutant != "" && b.Overlay != "" {
		return fmt.Errorf("%w: give either --mutant or --overlay, not both", program.ErrUsage)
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
func (c *Checkout) Overlay(b program.Bug) (string, error) {
	switch {
	case b.Mutant != "":
		m, err := lookupMutant(b.Mutant)
		if err != nil {
			return "", err
		}
		return mutation.Apply(c.Root, m, c.Dir)
	case b.Overlay != "":
		if _, err := os.Stat(b.Overlay); err != nil {
			return "", fmt.Errorf("%w: overlay: %w", program.ErrUsage, err)
		}
		return filepath.Abs(b.Overlay)
	}
	return "", nil
}

var loadCatalogue = sync.OnceValues(mutation.Catalogue)

// lookupMutant looks an id up in the catalogue.
func lookupMutant(id string) (none mutation.Mutant, err error) {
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
			return none, fmt.Errorf("%w: %s (%s) is left out: %s", program.ErrUsage, id, l.Title, l.Reason)
		}
	}
	return none, fmt.Errorf("%w: there is no mutant %q: harness/lab/mutation/catalogue/README.md lists them all",
		program.ErrUsage, id)
}
