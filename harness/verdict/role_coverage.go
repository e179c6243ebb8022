package verdict

import (
	"slices"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/finding/claim"
	"cartwheel/harness/finding/story"
)

const adviceForMissedRole = "raise --time, or name its nodes in --nemesis"

// addRoleFaultCoverage adds to a result which roles its faults have hit. If no fault has reached a
// service with data, it says so beside the verdict.
func addRoleFaultCoverage(res *harness.Result) {
	if len(res.Plan.Schedule) == 0 {
		return
	}

	layout, reachedData := res.Plan.Layout, false
	for _, role := range layout.Roles {
		coverage := roleFaultCoverage(role, res.Faults)
		res.Claims = append(res.Claims, coverage)
		reachedData = reachedData || role.HasData && coverage.Checked > 0
	}

	var reason string
	switch holders := layout.DataRoles(); {
	case len(layout.DataOutside) > 0:
		reason = "the services with data are not nodes (" + strings.Join(layout.DataOutside, ", ") +
			"): state roles in the target file, see docs/reference/COMPOSE.md#roles"
		res.Claims = append(res.Claims, claim.NotExercised("faults on services with data", reason))
	case len(holders) > 0 && !reachedData:
		reason = "the role " + holders[0].Name + " holds data: " + adviceForMissedRole
	default:
		return
	}

	const remark = "no fault reached a service with data"
	if res.Verdict == harness.Valid {
		res.Reasons[0] += ", but " + remark
		res.Reasons = slices.Insert(res.Reasons, 1, reason)
	} else {
		res.Reasons = append(res.Reasons, remark+": "+reason)
	}
}

// roleFaultCoverage counts the verified faults on the nodes of a role. Links count only for a fault
// that names no nodes, because the isolation of any node cuts a link of every role.
func roleFaultCoverage(role harness.ServiceRole, faults []harness.FaultRecord) harness.ClaimResult {
	name, hits := "faults on the role "+role.Name, 0
	for _, record := range faults {
		f := record.Fault
		if len(f.Nodes) > 0 {
			f.Links = nil
		}
		if record.Evidence.IsVerified() && f.Name != harness.OwnCrash && slices.ContainsFunc(role.Nodes, f.Affects) {
			hits++
		}
	}

	if hits == 0 {
		return claim.NotExercised(name, "no verified fault hit it: "+adviceForMissedRole)
	}
	return harness.ClaimResult{
		Name: name, Outcome: harness.ClaimHeld, Checked: hits,
		Detail: story.Count(hits, "verified fault", "verified faults") + " hit its nodes",
	}
}
