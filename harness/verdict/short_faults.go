package verdict

import (
	"fmt"
	"time"

	"cartwheel/harness"
)

// exampleNoticeMin is the least time to notice a fault that a remark proposes.
const exampleNoticeMin = 20 * time.Second

// shortFaultRemarks names the longest fault of a store that does not say when it notices one. The
// store may have passed only because its failure detector has never run.
func shortFaultRemarks(res harness.Result) []string {
	const noticeable = harness.BlocksLinks | harness.FreezesNodes | harness.KillsNodes | harness.RunsUserCode

	var longest time.Duration
	for _, r := range res.Faults {
		if r.Fault.Does(noticeable) && r.Evidence.IsVerified() {
			longest = max(longest, r.Evidence.Healed-r.Evidence.Injected)
		}
	}
	if !res.Plan.ThirdParty() || res.Plan.Terms.TimeLimits.Notice > 0 || longest == 0 {
		return nil
	}

	example := max(exampleNoticeMin, (2 * longest).Round(10*time.Second))
	return []string{fmt.Sprintf("the longest fault lasted %.1f s; if your nodes need longer to detect a "+
		"failure, add that time to the target file, as in \"notice: %.0fs\"", longest.Seconds(), example.Seconds())}
}
