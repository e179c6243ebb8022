package result

import (
	"os"
	"path/filepath"
	"testing"

	"cartwheel/harness"
	"cartwheel/harness/search/campaign"
)

const (
	oldBaselineProblem = "the baseline does not start or serve: n1 exited"
	oldUsedFeature     = "it was used, but not all checkers passed"
)

func TestDecodeUpgradesThePartOfAnEarlierRelease(t *testing.T) {
	old := Part{Plan: Plan{Seeds: 1, Parts: 1}, Problem: oldBaselineProblem}
	old.Tally.Claims = []ClaimRow{
		{Name: "keys with /", Unexercised: 1, Why: oldUsedFeature},
		{Name: "listings", Held: 1, Unexercised: 1, Why: oldUsedFeature},
	}

	p, err := Decode(old.Encode())
	if err != nil || !p.BaselineUnusable || len(p.Tally.Claims) != 1 || p.Tally.Claims[0].Name != "listings" {
		t.Errorf("got %+v, %v; want an unusable baseline, and only the claim that has held", p, err)
	}
}

func TestReadLogUpgradesTheEntriesOfAnEarlierRelease(t *testing.T) {
	type embedding struct{ Entry }
	claims := []harness.ClaimResult{{Name: "keys with /", Detail: oldUsedFeature}}
	line, _ := campaign.Encode(Entry{Problem: oldBaselineProblem, Summary: &RunSummary{Claims: claims}})
	file := filepath.Join(t.TempDir(), "part-0.log")
	if err := os.WriteFile(file, line, 0o644); err != nil {
		t.Fatal(err)
	}

	entries, _, err := readLog[embedding](file)
	if err != nil || len(entries) != 1 || !entries[0].BaselineUnusable || len(entries[0].Summary.Claims) > 0 {
		t.Errorf("got %+v, %v; want one entry with an unusable baseline, and no claim", entries, err)
	}
}
