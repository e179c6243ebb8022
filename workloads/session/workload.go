package session

import (
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker"
	"cartwheel/harness/checker/causality"
	"cartwheel/harness/checker/event"
	"cartwheel/harness/checker/index"
	"cartwheel/workloads"
)

// Presets returns the session workload, whose reads carry floors, and its variants.
func Presets() []harness.Workload {
	session := harness.Workload{
		Read:      harness.ReadOptions{R: 1, Repair: "none"},
		Write:     harness.WriteOptions{W: 1},
		Generator: Generator,
		Replay:    Replay,
		Checkers:  checkers(checker.Claims{Mode: checker.Sloppy, Sessions: true}),
		Events:    []harness.Event{replicaBelowFloorEvent(), event.ClientPartitioned()},
	}
	return workloads.Presets(session, []harness.Workload{
		{
			Name: "session",
			Doc:  "R = W = 1 without repair, and each read carries its session's last context: read-your-writes and monotonic reads",
		},
		{
			Name:  "session-library",
			Doc:   "the same with sessions of the client library, which track what they have seen",
			Store: harness.StoreOptions{Sessions: true},
		},
		{
			Name: "session-mixed",
			Doc: "sessions that sometimes put with the context of another key: " +
				"such a put is refused and supersedes nothing",
			Generator: wrongContextGenerator,
			Checkers:  append(slices.Clone(session.Checkers), causality.Contexts()),
			Events:    []harness.Event{replicaBelowFloorEvent(), event.ClientPartitioned(), wrongContextEvent()},
		},
		{
			Name:      "session-repeated",
			Doc:       "indeterminate puts are retried: readers see each value once",
			Read:      harness.ReadOptions{R: 2, Strict: true},
			Write:     harness.WriteOptions{W: 2, Strict: true, Attempts: 4},
			Generator: noFloorGenerator,
			Replay:    noFloorReplay,
			Checkers:  checkers(checker.Claims{Mode: checker.Strict, RetriesPuts: true}),
			Events:    []harness.Event{retriedPutEvent()},
		},
		{
			Name: "session-spared",
			Doc: "sessions whose reads ask one owner, and the others only if it is stale: " +
				"read-your-writes and monotonic reads",
			Read: harness.ReadOptions{R: 1, Repair: "sampled"},
		},
		{
			Name:      "session-weak",
			Doc:       "sessions whose reads carry no context: expected to violate the session guarantees",
			Control:   true,
			Generator: noFloorGenerator,
			Replay:    noFloorReplay,
			Events:    []harness.Event{},
		},
		// Tests read repair (section 5 of the Dynamo paper). Every key is read after the last fault
		// is healed, and must then be equal on all replicas. Only an owner that was killed or had a
		// bad disk may keep a write that nobody else has: it may not have answered the last read.
		{
			Name:      "mended",
			Doc:       "strict quorums without hints and anti-entropy: read repair alone makes replicas converge",
			Read:      harness.ReadOptions{R: 2, Strict: true},
			Write:     harness.WriteOptions{W: 2, Strict: true},
			Store:     harness.StoreOptions{NoAntiEntropy: true, HintBytes: 1},
			Generator: finalReadSweepGenerator,
			Replay:    noFloorReplay,
			Checkers:  checkers(checker.Claims{Mode: checker.Strict, NoAntiEntropy: true}),
			Events:    []harness.Event{staleReplicaEvent()},
		},
	})
}

func checkers(claims checker.Claims) []harness.Checker {
	return index.Share(checker.Under(claims,
		checker.Sessions(), checker.Sanity(), checker.LostWrites(), checker.Convergence(),
		checker.Audits(), checker.Recency(), checker.Availability(),
	)...)
}

// staleReplicaEvent counts reads that found a replica without the latest write, and so could repair
// it.
func staleReplicaEvent() harness.Event {
	return harness.Event{
		Name:   "a read found a stale replica",
		PerKey: true,
		Count: workloads.MatchingOpCounter(func(op harness.Op) bool {
			return op.F == harness.Get && op.Kind == harness.OK && op.Meta != nil &&
				slices.ContainsFunc(op.Meta.Replies, func(r harness.Reply) bool {
					return r.State == "stale" || r.State == "notfound" && len(op.Siblings) > 0
				})
		}),
		Needs: event.SeparatesNodes,
	}
}

// wrongContextEvent counts puts with the context of another key.
func wrongContextEvent() harness.Event {
	return harness.Event{
		Name: "a put had the context of another key",
		Count: func(h []harness.Op) int {
			issued, n := map[string]string{}, 0
			for _, op := range h {
				if op.Kind == harness.OK && len(op.Token) > 0 {
					issued[string(op.Token)] = op.Key
				}
				if issuedFor := issued[string(op.Context)]; op.F == harness.Put &&
					op.Kind == harness.Invoke && issuedFor != "" && issuedFor != op.Key {
					n++
				}
			}
			return n
		},
	}
}

// retriedPutEvent counts puts that were acknowledged at the second attempt or later.
func retriedPutEvent() harness.Event {
	return harness.Event{
		Name:   "a retried put was acknowledged",
		PerKey: true,
		Count: workloads.MatchingOpCounter(func(op harness.Op) bool {
			return op.F == harness.Put && op.Kind == harness.OK && op.Meta != nil && op.Meta.Attempts > 1
		}),
		// a shorter run may not have any
		Needs: func(p harness.Plan) bool { return event.SeparatesNodes(p) && p.Time >= 30*time.Second },
	}
}

// replicaBelowFloorEvent counts reads whose first replica was older than the floor, so that they
// had to ask other replicas. A run without such reads has not tested floors.
func replicaBelowFloorEvent() harness.Event {
	return harness.Event{
		Name:   "a read asked more replicas to catch up with its session",
		PerKey: true,
		Count: workloads.MatchingOpCounter(func(op harness.Op) bool {
			return op.F == harness.Get && op.Kind == harness.OK && op.Meta != nil &&
				len(op.Context) > 0 && countReplies(op.Meta) > 1
		}),
		// Only partitions require it: a paused node may miss no write that a session needs.
		Needs: func(p harness.Plan) bool {
			return slices.ContainsFunc(p.Schedule, event.PartitionsNodes)
		},
	}
}

// countReplies returns how many replicas had answered when the read was complete.
func countReplies(m *harness.Meta) (n int) {
	for _, r := range m.Replies {
		if r.State == "ok" || r.State == "stale" || r.State == "notfound" {
			n++
		}
	}
	return n
}
