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
		{"restart, crash or unnoticed snapshot", Evidence{}, Rights{NewIncarnation, AllReads}},
		{"first start", Evidence{NoIdentity: true}, Rights{NewNumber, AllReads}},
		{"backup", Evidence{Restored: true}, Rights{NewNumber, SloppyReads}},
		{"another node's directory", Evidence{OtherOwner: true}, Rights{NewNumber, SloppyReads}},
		{"lost database", Evidence{DatabaseBehind: true}, Rights{NewIncarnation, SloppyReads}},
		{"wiped disk or corrupted table", Evidence{Refilling: true}, Rights{NewIncarnation, SloppyReads}},
		{"full disk", Evidence{WriteFailed: true}, Rights{NoDots, AllReads}},
		{"old or unconfirmed disk", Evidence{Restored: true, Fenced: true}, Rights{NoDots, NoReads}},
		{
			"lost database and identity",
			Evidence{NoIdentity: true, DatabaseBehind: true},
			Rights{NewNumber, SloppyReads},
		},
		{"full during a refill", Evidence{Restored: true, WriteFailed: true}, Rights{NoDots, SloppyReads}},
	} {
		if got := Decide(c.evidence); got != c.want {
			t.Errorf("%s: got %+v, want %+v", c.name, got, c.want)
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
		NoReads:     "no | no",
		SloppyReads: "last resort | after the refill",
		AllReads:    "yes | yes",
	}

	for _, s := range states {
		cells := fmt.Sprintf("| %s | %s |", dots[s.rights.Dots], reads[s.rights.Reads])
		if !regexp.MustCompile(`(?m)^\| ` + s.name + ` \| [^|]+ ` + regexp.QuoteMeta(cells) + `$`).Match(page) {
			t.Errorf("DESIGN.md has no row %q that ends with %q", s.name, cells)
		}
	}
}
