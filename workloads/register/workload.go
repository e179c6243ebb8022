package register

import (
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker"
	"cartwheel/harness/checker/event"
	"cartwheel/harness/checker/index"
	"cartwheel/harness/checker/register"
	"cartwheel/workloads"
)

// Presets returns the register and its variants. Each key has one writer.
func Presets() []harness.Workload {
	read := harness.ReadOptions{R: 2, Strict: true, Repair: "blocking"}
	write := harness.WriteOptions{W: 2, Strict: true}
	base := harness.Workload{Replay: Replay, Checkers: checkers(checker.WriteBack)}
	return workloads.Presets(base, []harness.Workload{
		{
			Name:      "register",
			Doc:       "one writer per key, strict quorums and blocking read repair: linearizable",
			Read:      read,
			Write:     write,
			Generator: Generator,
			Events:    []harness.Event{event.Repaired(), missedQuorumEvent(), event.ClientPartitioned()},
		},
		// Fallback nodes may store writes, but do not count towards PR and PW. So any two quorums
		// share an owner, as strict ones do.
		{
			Name:      "register-owners",
			Doc:       "one writer per key, in a bucket whose defaults are PR = PW = 2 and blocking read repair: linearizable",
			Generator: ownersBucketGenerator,
			Events:    []harness.Event{missedQuorumEvent()},
		},
		// The paper's read engine (section 6). One stale owner is enough to fail. Clients also
		// read earlier keys until the end, when other nodes may own them.
		{
			Name:      "register-one",
			Doc:       "one writer per key, R = 1 and W = N: linearizable, whichever owner is read",
			Read:      harness.ReadOptions{R: 1, Strict: true, Repair: "blocking"},
			Write:     harness.WriteOptions{W: 3, Strict: true},
			Generator: pastKeyReadGenerator,
			Events:    []harness.Event{idleKeyReadEvent()},
		},
		// An owner that has missed a write lacks it until somebody reads the key, and the two
		// others must have it. Keys that nobody reads stay different, so replicas are not compared
		// at the end.
		{
			Name: "register-mended",
			Doc: "one writer per key, strict quorums, and only read repair: " +
				"linearizable, whichever replicas missed writes",
			Read:      read,
			Write:     write,
			Store:     harness.StoreOptions{NoAntiEntropy: true, HintBytes: 1},
			Generator: manyKeysGenerator,
			Checkers: index.Share(checker.Under(checker.Claims{Mode: checker.WriteBack},
				register.Linearizable(register.Budget{}), checker.Sanity(), checker.Audits(),
				checker.Recency(), checker.Availability(),
			)...),
			Events: []harness.Event{event.Repaired(), idleKeyReadEvent()},
		},
		// Each put carries the context of the previous one and therefore supersedes it, whatever
		// their timestamps are.
		{
			Name:          "register-lww",
			Doc:           "one writer per key with last-write-wins: linearizable under any clock skew",
			Read:          read,
			Write:         write,
			Generator:     lastWriteWinsGenerator,
			LastWriteWins: true,
			Events:        []harness.Event{event.Repaired(), missedQuorumEvent()},
		},
		// No write is lost and replicas converge, but a partition causes stale reads.
		{
			Name:      "register-weak",
			Doc:       "the register with R = W = 1 and no repair: expected to violate linearizability",
			Control:   true,
			Read:      harness.ReadOptions{R: 1, Strict: true, Repair: "none"},
			Write:     harness.WriteOptions{W: 1, Strict: true},
			Generator: weakGenerator,
			Replay:    weakReplay,
			Checkers:  checkers(checker.Weak),
			Events:    []harness.Event{event.StaleRead()},
		},
	})
}

func checkers(mode checker.Mode) []harness.Checker {
	return index.Share(checker.Under(checker.Claims{Mode: mode},
		register.Linearizable(register.Budget{}), checker.Sanity(), checker.LostWrites(),
		checker.Convergence(), checker.Copies(), checker.Audits(), checker.Recency(),
		checker.Sessions(),
		checker.Causal(), checker.MVR(), checker.Staleness(), checker.Availability(),
	)...)
}

// missedQuorumEvent counts operations that did not find a strict quorum. That is the price of
// linearizability, under any fault that separates nodes.
func missedQuorumEvent() harness.Event {
	return harness.Event{
		Name:   "an operation found no quorum",
		PerKey: true,
		Count: workloads.MatchingOpCounter(func(op harness.Op) bool {
			return op.Process >= 0 && (op.Kind == harness.Fail || op.Kind == harness.Info)
		}),
		Needs: event.SeparatesNodes,
	}
}

// idleKeyReadEvent counts reads of keys that nobody had written for a while. In the meantime their
// data may have moved.
func idleKeyReadEvent() harness.Event {
	const while = 5 * time.Second
	return harness.Event{
		Name:   "a key was read 5 s after its last put",
		PerKey: true,
		Needs:  func(p harness.Plan) bool { return p.Time >= 2*while },
		Count: func(h []harness.Op) int {
			last, n := map[string]time.Duration{}, 0
			for _, op := range h {
				put, written := last[op.Key]
				switch {
				case op.IsWrite():
					last[op.Key] = op.Time
				case written && op.Process >= 0 && op.F == harness.Get && op.Kind == harness.OK &&
					op.Time >= put+while:
					n++
				}
			}
			return n
		},
	}
}
