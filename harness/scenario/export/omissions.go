package export

import (
	"fmt"
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history/calls"
	"cartwheel/harness/verdict/failure"
	"cartwheel/internal/plaintext"
)

// listOmissions says what the stored run had, and the steps lack. Each entry is one line.
func listOmissions(p harness.Plan, a harness.Anomaly, steps []step, evidence, all []calls.Call) []string {
	omissions := []string{"the load on other keys"}

	sameKey := 0
	for _, c := range all {
		if c.Inv.Process >= 0 && c.Inv.Phase != harness.Final && c.Inv.Key == a.Key && !slices.Contains(evidence, c) {
			sameKey++
		}
	}
	if a.Key != "" && sameKey > 0 {
		omissions = append(omissions, story.Count(sameKey, "further request", "further requests")+" to this key")
	}

	var faults []harness.Fault
	for inject := range injectedFaults(all) {
		f := inject.Done.Fault
		isStep := func(s step) bool { return s.fault != nil && s.fault.ID == f.ID }
		if !slices.Contains(a.Later, f.ID) && !slices.ContainsFunc(steps, isStep) {
			faults = append(faults, *f)
		}
	}
	if len(faults) > 0 {
		omissions = append(omissions, fmt.Sprintf("%s (%s)", story.Count(len(faults), "further fault", "further faults"),
			plaintext.Line(strings.Join(failure.FaultKinds(faults), ", "))))
	}

	if p.Terms.Traffic.UnusualKeys {
		omissions = append(omissions, "the unusual values of --unusual-keys")
	}
	return omissions
}
