package verdict

import (
	"slices"

	"cartwheel/harness"
)

// powerLossCoverageGaps returns a doubt if no power loss has hit a node that wrote under load.
// Otherwise it returns which writes the power losses did not test. A single idle node is no reason
// for doubt, because that node may own no keys.
func powerLossCoverageGaps(records []harness.FaultRecord) (doubts, limits []string) {
	tested, why := false, ""
	for _, r := range records {
		if e := r.Evidence; r.Fault.Does(harness.DropsUnsynced) && e.IsVerified() {
			tested, limits = tested || e.Idle == "", append(limits, e.Untested...)
			if len(e.Idle) > len(why) { // the longest reason says where the store writes
				why = e.Idle
			}
		}
	}

	if !tested && why != "" {
		return []string{"power loss was not tested: " + why}, nil
	}
	slices.Sort(limits)
	return nil, slices.Compact(limits)
}

// blamesPowerLoss reports whether a power loss may have caused an anomaly. The power loss has then
// tested the store even if nothing was written to disk, as when writes stay in the memory of the
// process.
func blamesPowerLoss(res harness.Result) bool {
	var suspects []string
	for _, f := range res.Findings {
		for _, a := range f.Anomalies {
			suspects = slices.Concat(suspects, a.Faults, a.Near)
		}
	}
	return slices.ContainsFunc(res.Faults, func(r harness.FaultRecord) bool {
		return r.Fault.Does(harness.DropsUnsynced) && slices.Contains(suspects, r.Fault.ID)
	})
}
