package reference

import (
	"cmp"
	"math/rand/v2"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/checker"
	"cartwheel/harness/checker/index"
	"cartwheel/workloads/kv"
)

// ScenarioWorkload has the checkers for the plain values of a scenario or an episode. It has no
// generator of a steady load.
const ScenarioWorkload = "scenario"

func scenarioWorkload() harness.Workload {
	w := harness.Workload{
		Name:        ScenarioWorkload,
		Doc:         "a script sends the requests and injects the faults",
		Read:        harness.ReadOptions{R: 2},
		Write:       harness.WriteOptions{W: 2},
		Checkers:    scenarioCheckers(false),
		IfCollected: scenarioCheckers(true),
	}
	w.Invoke, w.RoundsGenerator = w.Perform, episodeGenerator(w, requestOptions{})
	return w
}

func scenarioCheckers(collectsTombstones bool) []harness.Checker {
	claims := checker.Claims{Mode: checker.Sloppy, CollectsTombstones: collectsTombstones}
	keepsSiblings := func(key string) bool { return !strings.HasPrefix(key, LastWriteWins) }

	var all []harness.Checker
	for _, c := range checker.Under(claims, checker.Sanity(), checker.LostWrites()) {
		all = append(all, checker.ForKeys(c.Name(), keepsSiblings, c))
	}

	ofAllKeys := checker.Under(claims, checker.Convergence(), checker.Audits(), checker.Availability())
	return append(append(all, index.Share(ofAllKeys...)...), quorumsChecker())
}

// ReadRepairWorkload is [ScenarioWorkload] on a store that has only read repair. Keys that nobody reads
// stay different, so it does not compare replicas. Instead, they must have what reads have shown.
const ReadRepairWorkload = "scenario-read-repair"

func readRepairWorkload() harness.Workload {
	w := scenarioWorkload()
	w.Name, w.Doc = ReadRepairWorkload, "a script or an episode, with strict quorums and only read repair"
	w.Read.Strict, w.Write.Strict = true, true
	w.Store = harness.StoreOptions{NoAntiEntropy: true, HintBytes: 1}

	w.Checkers = index.Share(checker.Sanity(), checker.Audits(), checker.Availability())
	w.Checkers, w.IfCollected = append(w.Checkers, quorumsChecker(), readRepairChecker()), nil
	w.Invoke, w.RoundsGenerator = w.Perform, episodeGenerator(w, requestOptions{})
	return w
}

// episodeGenerator lets each key of an episode draw its bucket, its quorums and whether it is read in
// a session. The options that the user has chosen stay as they are, and so do strict quorums.
func episodeGenerator(w harness.Workload, chosen requestOptions) func(harness.Setup) harness.Generator {
	replicas := w.Store.ReplicasOrDefault()
	drawQuorum := func(r *rand.Rand, usual int) int { return []int{usual, usual, 1 + r.IntN(replicas)}[r.IntN(3)] }

	terms := harness.Terms{Model: harness.SiblingsKept, Can: []string{harness.Delete}}
	return kv.VariedRoundsGenerator(terms, func(r *rand.Rand) kv.KeyOptions {
		o := harness.Request{Read: w.Read, Write: w.Write}
		o.Read.R, o.Write.W = cmp.Or(chosen.r, drawQuorum(r, o.Read.R)), cmp.Or(chosen.w, drawQuorum(r, o.Write.W))
		o.Read.Repair = cmp.Or(chosen.repair, []string{"", "", "", "blocking"}[r.IntN(4)])
		if chosen.quorum == "" && r.IntN(2) == 0 {
			o.Read.Strict, o.Write.Strict = true, true
		}

		switch bucket := r.IntN(8); {
		case bucket == 0 && chosen == requestOptions{repair: chosen.repair}:
			defaults := harness.Request{Read: harness.ReadOptions{Repair: chosen.repair}}
			return kv.KeyOptions{Prefix: OwnerKeys, Request: &defaults}
		case bucket == 1 && w.Name == ScenarioWorkload:
			return kv.KeyOptions{Prefix: LastWriteWins, Request: &o}
		}
		return kv.KeyOptions{Request: &o, InSession: r.IntN(3) == 0}
	})
}
