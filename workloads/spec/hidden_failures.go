package spec

import (
	"fmt"
	"slices"
	"strings"

	"github.com/onsi/ginkgo/v2"
	"github.com/onsi/ginkgo/v2/types"

	"cartwheel/harness"
	"cartwheel/harness/scenario"
)

// A spec cannot make its own failure last: Ginkgo keeps an earlier Skip instead, and FlakeAttempts
// keeps only the last attempt. Report entries do last, so every suite checks them at its end.
var _ = ginkgo.ReportAfterSuite("no failed run is hidden", func(r ginkgo.Report) {
	if hidden := hiddenFailures(r); len(hidden) > 0 {
		ginkgo.Fail(strings.Join(hidden, "\n\n"))
	}
})

// noteViolation makes the suite fail if a checker has proven a violation in a run.
func noteViolation(res harness.Result) {
	if slices.ContainsFunc(res.Findings, scenario.IsViolation) {
		addHiddenEntry("violation", Describe(res))
	}
}

// hiddenFailures describes the specs that Ginkgo does not count as failed, although they have had
// a violation, or were skipped after a failed run. Any other failure may be tried again.
func hiddenFailures(r ginkgo.Report) (hidden []string) {
	for _, s := range r.SpecReports.WithState(types.SpecStatePassed | types.SpecStateSkipped) {
		entries := lastEntries(s)
		name := fmt.Sprintf("%q at %s", s.FullText(), s.LeafNodeLocation)

		if violation := entries["violation"]; violation != "" {
			hidden = append(hidden, name+" has found a violation, which neither a retry nor Skip undoes:\n"+violation)
		} else if failure := entries["explanation"]; failure != "" && s.State == types.SpecStateSkipped {
			hidden = append(hidden, name+" was skipped, but its run has failed:\n"+failure)
		}
	}
	return hidden
}
