package causality

import (
	"cartwheel/harness"
	"cartwheel/harness/checker/finding"
)

// guaranteed reports whether the terms forbid a kind of anomaly.
func guaranteed(t finding.Terms, kind string) bool { return t.Promised == nil || t.Promised(kind) }

// unchecked returns the finding of a checker that could not look for its kind of anomaly. A
// third-party store need not give the answers for a mere measurement, so that leaves no doubt.
func unchecked(t finding.Terms, kind, why string) harness.Finding {
	if t.ThroughNodes && !guaranteed(t, kind) {
		return harness.Finding{Verdict: harness.Valid, Unchecked: true, Summary: why}
	}
	return finding.Unknown("%s", why)
}
