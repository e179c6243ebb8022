package legacy

import (
	"cmp"
	"encoding/json"
	"strings"

	"cartwheel/harness"
)

// DecodeResult decodes the verdict.json of any release.
func DecodeResult(data []byte) (res harness.Result, err error) {
	if err := json.Unmarshal(data, &res); err != nil {
		return harness.Result{}, err
	}

	for i := range res.Findings {
		f := &res.Findings[i]
		f.Workload = cmp.Or(f.Workload, WorkloadOfChecker(f.Checker, res.Plan.Workload))
	}
	return res, nil
}

// WorkloadOfChecker returns the [harness.Finding.Workload] of a checker that is stored only by name.
// runWorkload is the workload of its run, such as "cart+register".
func WorkloadOfChecker(checker, runWorkload string) string {
	for workload := range strings.SplitSeq(runWorkload, "+") {
		if workload != runWorkload && strings.HasPrefix(checker, workload+" ") {
			return workload
		}
	}
	return ""
}
