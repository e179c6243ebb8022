package causality

import (
	"cartwheel/harness"
	"cartwheel/harness/finding"
	"cartwheel/harness/finding/doubt"
)

func forbidsAnomaly(t finding.Terms, kind string) bool { return t.Forbids == nil || t.Forbids(kind) }

// uncheckedFinding returns the finding of a checker that could not look for its kind of anomaly. A
// third-party store need not give the answers for a mere measurement, so that leaves no doubt.
func uncheckedFinding(t finding.Terms, kind, why string) harness.Finding {
	if t.ThroughNodes && !forbidsAnomaly(t, kind) {
		return harness.Finding{Verdict: harness.Valid, Unchecked: true, Summary: why}
	}
	return doubt.IfUnknown(finding.Unknown("%s", why), doubt.NothingToCheck)
}
