package verdict

import (
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/checker/crash"
	"cartwheel/harness/checker/property"
	"cartwheel/harness/checker/redundancy"
)

// WithCopiesChecker adds the check of local copies, if the run has sampled them or a claim needs
// that.
func WithCopiesChecker(w harness.Workload, p harness.Plan, h []harness.Op) []harness.Checker {
	claimed := p.ThirdParty() && property.ReplicationRequirement.IsStated(p.Terms)
	if !claimed && !w.CrashReads && !property.HasCopySamples(h) {
		return w.Checkers
	}
	return append(slices.Clip(w.Checkers), property.ReplicasChecker(p.Terms))
}

// withCrashChecker adds the crash checker if the nodes were monitored. It comes before the liveness
// checker, because a crash is the better headline for a node that has not recovered.
func withCrashChecker(checkers []harness.Checker, h []harness.Op) []harness.Checker {
	if !crash.WasMonitored(h) {
		return checkers
	}
	at := slices.IndexFunc(checkers, func(c harness.Checker) bool { return c.Name() == "liveness" })
	if at < 0 {
		at = len(checkers)
	}
	return slices.Insert(slices.Clone(checkers), at, crash.Checker())
}

// withEarlierRunsChecker adds the checker of earlier runs' keys, if the history has reads of them.
func withEarlierRunsChecker(checkers []harness.Checker, h []harness.Op) []harness.Checker {
	if !slices.ContainsFunc(h, func(op harness.Op) bool { return op.F == harness.EarlierRead }) {
		return checkers
	}
	return append(slices.Clip(checkers), property.EarlierRunsChecker())
}

// withRedundancyChecker adds the checker of redundancy to the run of that episode.
func withRedundancyChecker(checkers []harness.Checker, p harness.Plan) []harness.Checker {
	if !redundancy.IsEpisode(p.Episode) {
		return checkers
	}
	return append(slices.Clip(checkers), redundancy.Checker(p))
}
