package spec

//cartwheel:test slow

import (
	"testing"

	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/ginkgo/v2/types"

	"cartwheel/harness"
)

func TestTableListsRunsWithTheirReports(t *testing.T) {
	entry := func(name, value string) types.ReportEntry {
		return types.ReportEntry{Name: name, Value: types.WrapEntryValue(value)}
	}
	r := ginkgo.Report{SpecReports: []ginkgo.SpecReport{
		{
			LeafNodeText: "cuts", State: types.SpecStatePassed,
			ReportEntries: types.ReportEntries{
				entry("run", "cart-lww"), entry("verdict", "expected failure"),
				entry("control", ""), entry("report", "results/a/index.html"),
			},
		},
		{
			LeafNodeText: "kills", State: types.SpecStateFailed,
			Failure: types.Failure{Message: "invalid: a write was lost\nrepeat: cartwheel test\n" +
				"Expected\n    <harness.Verdict>: invalid\nto equal\n    <harness.Verdict>: valid"},
			ReportEntries: types.ReportEntries{
				entry("run", "cart-kill"), entry("verdict", "invalid"),
				entry("report", "results/b/index.html"),
			},
		},
		{LeafNodeText: "pauses", State: types.SpecStateSkipped},
	}}

	const want = `
| run | had to be | was | report |
| cart-lww | failure | expected failure | results/a/index.html |
| cart-kill | valid | FAILED invalid | results/b/index.html |
!
! FAILED: kills
!   invalid: a write was lost
!   repeat: cartwheel test
`
	if got := formatRuns(r); got != want {
		t.Errorf("got %q\nwant %q", got, want)
	}

	other := harness.Plan{
		Target: "etcd", Nemesis: "kill",
		Terms: harness.Terms{Model: harness.Linearizable, Version: "3.4"},
	}

	r.SpecReports = r.SpecReports[:1]
	r.SpecReports[0].ReportEntries = append(r.SpecReports[0].ReportEntries,
		entry("store", thirdPartyCells(other, "reads=any")), entry("expects", "lost-write"))
	const stores = `
| run | store | settings | faults | promised | had to be | was | report |
| cart-lww | etcd 3.4 | reads=any | kill | linearizable | lost-write | expected failure | results/a/index.html |
`

	if got := formatRuns(r); got != stores {
		t.Errorf("got %q\nwant %q", got, stores)
	}
	if got := formatRuns(ginkgo.Report{}); got != "" {
		t.Errorf("got %q for no runs, want nothing", got)
	}
}
