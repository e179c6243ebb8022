package cause

import "cartwheel/harness"

// ClockSkew is the [harness.Anomaly.Cause] of a write that lost to an earlier one, to which a skewed
// clock may have given a later timestamp. Stored runs have this value.
const ClockSkew = "clock-skew"

// AttributeToSkew sets the cause of an anomaly, and ends its story with the explanation.
func AttributeToSkew(a *harness.Anomaly, explanation string) {
	a.Cause, a.Story = ClockSkew, append(a.Story, "Probable cause: clock skew. "+explanation)
}
