package trust

import (
	"fmt"
	"os"
	"regexp"
	"testing"
)

func TestDecide(t *testing.T) {
	for _, c := range []struct {
		name     string
		evidence Evidence
		want     Rights
	}{
		{"restart, crash or unnoticed snapshot", Evidence{}, Rights{NewIncarnation, AllReads, true}},
		{"first start", Evidence{NoIdentity: true}, Rights{NewNumber, AllReads, true}},
		{"backup", Evidence{Restored: true}, Rights{NewNumber, SloppyReads, true}},
		{"another node's directory", Evidence{OtherOwner: true}, Rights{NewNumber, SloppyReads, true}},
		{"lost database", Evidence{DatabaseBehind: true}, Rights{NewIncarnation, SloppyReads, true}},
		{"wiped disk or corrupted table", Evidence{Refilling: true}, Rights{NewIncarnation, SloppyReads, true}},
		{"full disk", Evidence{WriteFailed: true}, Rights{NoDots, AllReads, true}},
		{"snapshot from before a sweep", Evidence{Outdated: true}, Rights{NoDots, NoReads, false}},
		{"its next start", Evidence{Refilling: true, Fenced: true}, Rights{NewIncarnation, SloppyIfFound, false}},
		{
			"lost database and identity",
			Evidence{NoIdentity: true, DatabaseBehind: true},
			Rights{NewNumber, SloppyReads, true},
		},
		{"full during a refill", Evidence{Restored: true, WriteFailed: true}, Rights{NoDots, SloppyReads, true}},
	} {
		if got := Decide(c.evidence); got != c.want {
			t.Errorf("%s: got %+v, want %+v", c.name, got, c.want)
		}
	}
}

func TestJudge(t *testing.T) {
	for _, c := range []struct {
		name string
		data Data
		want Verdict
	}{
		{"current disk", Data{EarlierWrites: true}, Use},
		{"new disk", Data{MissedSweep: true}, Use},
		{"former member", Data{MissedSweep: true, EarlierWrites: true, Removed: true}, Use},
		{"old disk, and another member is not intact", Data{MissedSweep: true, EarlierWrites: true}, Fence},
		{"the only old disk", Data{MissedSweep: true, EarlierWrites: true, OthersIntact: true}, Discard},
		{"with W=1", Data{MissedSweep: true, EarlierWrites: true, OthersIntact: true, SoleCopies: true}, Fence},
	} {
		if got := DecideFencing(c.data); got != c.want {
			t.Errorf("%s: got verdict %d, want %d", c.name, got, c.want)
		}
	}
}

func TestManualHasTheTable(t *testing.T) {
	page, err := os.ReadFile("../../../docs/store/DESIGN.md")
	if err != nil {
		t.Fatal(err)
	}

	dots := map[Dots]string{NoDots: "no", NewNumber: "new node number", NewIncarnation: "new incarnation"}
	reads := map[Reads]string{
		NoReads:       "no | no",
		SloppyIfFound: "last resort, if a node has the key or an intact owner answers | after the refill",
		SloppyReads:   "last resort | after the refill",
		AllReads:      "yes | yes",
	}
	source := map[bool]string{true: "yes", false: "no"}

	for _, s := range states {
		cells := fmt.Sprintf("| %s | %s | %s |", dots[s.rights.Dots], reads[s.rights.Reads], source[s.rights.Source])
		if !regexp.MustCompile(`(?m)^\| ` + s.name + ` \| [^|]+ ` + regexp.QuoteMeta(cells) + `$`).Match(page) {
			t.Errorf("DESIGN.md has no row %q that ends with %q", s.name, cells)
		}
	}
}
