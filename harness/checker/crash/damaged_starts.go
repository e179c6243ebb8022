package crash

import (
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/finding/claim"
	"cartwheel/harness/history/timeline"
)

// StartsOnDamageClaim names the claim that a node starts and serves on damaged files.
const StartsOnDamageClaim = "starts on damaged files"

// StartsOnDamageResult returns the result of [StartsOnDamageClaim]. Its cases are the faults that have
// damaged files. findings are those of crashes and of liveness, which report a node that does not start.
func StartsOnDamageResult(h []harness.Op, findings []harness.Finding) harness.ClaimResult {
	verdict := harness.Valid
	for _, f := range findings {
		verdict = harness.Worst(verdict, f.Verdict)
	}

	faults := claim.CaseCounter{Name: StartsOnDamageClaim, Singular: "fault", Plural: "faults"}
	for _, w := range timeline.Windows(h) {
		blames := func(a harness.Anomaly) bool { return slices.Contains(a.Faults, w.Fault.ID) }
		isBlamedBy := func(f harness.Finding) bool { return slices.ContainsFunc(f.Anomalies, blames) }
		switch {
		case w.Fault.Disk == nil || !w.Fault.Disk.MustStart:
		case slices.ContainsFunc(findings, isBlamedBy):
			faults.Violate()
		case w.IsVerified() && w.Fault.Disk.AtRest():
			faults.Pass()
		}
	}

	result := faults.Result("add --nemesis disk=rotten+truncated")
	if result.Outcome == harness.ClaimHeld && verdict != harness.Valid {
		return claim.PartlyChecked(result, "a node has crashed or did not serve, perhaps for another reason")
	}
	return result
}
