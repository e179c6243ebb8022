package spec

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/onsi/ginkgo/v2/types"

	"cartwheel/workloads/spec/mark"
)

func TestTableHasEveryRunAndTheMessagesOfFailAndSkip(t *testing.T) {
	failed := types.SpecReport{LeafNodeText: "two runs", State: types.SpecStateFailed, Failure: types.Failure{
		Message: "no milk", Location: types.CodeLocation{FileName: "a.go", LineNumber: 7},
	}}
	for _, e := range [][2]string{
		{"run", "first"},
		{"verdict", "valid"},
		{"report", "/1"},
		{"run", "second"},
		{"verdict", "invalid"},
		{"explanation", "the script has called Fail"},
	} {
		entry := types.ReportEntry{Name: e[0], Value: types.WrapEntryValue(e[1])}
		failed.ReportEntries = append(failed.ReportEntries, entry)
	}
	skipped := types.SpecReport{State: types.SpecStateSkipped, Failure: types.Failure{Message: "not today"}}
	unselected := types.SpecReport{State: types.SpecStateSkipped}

	want := "\n" + mark.Head + `
| first | valid | valid | /1 |
| second | valid | FAILED invalid | - |
!
! FAILED: two runs
!   the script has called Fail
!   the failed step is at a.go:7: no milk
skipped, says: not today
`
	got := formatRuns(types.Report{SpecReports: types.SpecReports{failed, skipped, unselected}})
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}
