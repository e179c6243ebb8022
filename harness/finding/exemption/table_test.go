package exemption

import (
	"flag"
	"testing"

	"cartwheel/internal/manualtest"
)

var rewrite = flag.Bool("rewrite", false, "update the table of exemptions in the manual")

// All returns the ids of all rows, for the examples.
func All() (ids []ID) {
	for _, r := range table {
		ids = append(ids, r.id)
	}
	return ids
}

func TestGoldenTableOfExemptions(t *testing.T) {
	page := manualtest.Table{
		Page: "../../../docs/reference/CHECKS.md", Heading: "Exemptions", Columns: []string{"id", "claims", "what is exempt"},
	}
	for _, r := range table {
		page.AddRow("`"+string(r.id)+"`", r.claims, r.covers)
	}
	page.Check(t, *rewrite)
}

func TestReasonKeepsTheWordsOfEarlierReleases(t *testing.T) {
	const stored = "on a node that may not own the key"
	if got := ID(stored).Reason(); got != stored {
		t.Errorf("got %q, want %q", got, stored)
	}
}
