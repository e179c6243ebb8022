package legacy

import (
	"cmp"
	"encoding/json"
	"slices"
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
		for j := range f.Anomalies {
			upgradeAnomaly(&f.Anomalies[j])
		}
	}
	for i := range res.Faults {
		upgradeEvidence(&res.Faults[i].Evidence)
	}
	for i, e := range res.Events {
		isNamed := func(workload string) bool { return strings.HasSuffix(e.Name, " in "+workload) }
		res.Events[i].Workload = cmp.Or(e.Workload, findWorkload(res.Plan.Workload, isNamed))
	}
	return res, nil
}

func upgradeAnomaly(a *harness.Anomaly) {
	blamesSkew := func(sentence string) bool { return strings.HasPrefix(sentence, "Probable cause: clock skew. ") }
	if a.Cause == "" && slices.ContainsFunc(a.Story, blamesSkew) {
		a.Cause = "clock-skew"
	}
}

// WorkloadOfChecker returns the [harness.Finding.Workload] of a checker that is stored only by name.
// runWorkload is the workload of its run, such as "cart+register".
func WorkloadOfChecker(checker, runWorkload string) string {
	return findWorkload(runWorkload, func(workload string) bool { return strings.HasPrefix(checker, workload+" ") })
}

// findWorkload returns the first matching workload of a run that has several, or "".
func findWorkload(runWorkload string, matches func(workload string) bool) string {
	for workload := range strings.SplitSeq(runWorkload, "+") {
		if workload != runWorkload && matches(workload) {
			return workload
		}
	}
	return ""
}
