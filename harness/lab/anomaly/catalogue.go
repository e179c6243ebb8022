package anomaly

import (
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
)

// jepsen2013 is the source of the reference experiment.
const jepsen2013 = "Jepsen's partition tests of 2013"

// Catalogue returns all scenarios, sorted by id.
func Catalogue() []Scenario {
	all := slices.Concat(lastWriteWinsScenarios(), partitionScenarios(), clockSkewScenarios(), durabilityScenarios())
	slices.SortStableFunc(all, func(a, b Scenario) int { return strings.Compare(a.ID, b.ID) })
	return all
}

// lastWriteWinsScenarios returns the scenarios for last-write-wins conflict resolution.
func lastWriteWinsScenarios() []Scenario {
	return []Scenario{
		{
			ID:    "KA-01",
			Title: "the last write wins: acknowledged adds are lost without any fault",
			Published: "Riak, last write wins, healthy cluster: 2000 acknowledged, 566 survivors, 1434 lost, 71.7 % (" +
				jepsen2013 + ")",
			Workload: "set-lww",
			Nemesis:  "none",
			Verdict:  harness.Invalid,
			Loss:     0.2,
		},
		{
			ID:        "KA-02",
			Title:     "last write wins with a perfect lock: a partition loses one side's adds",
			Published: "Riak, last write wins, perfect lock, R=W=quorum: 1985 acknowledged, 176 survivors, 1815 lost, 91.4 % (" + jepsen2013 + ")",
			Workload:  "set-lww-locked",
			Nemesis:   "partition",
			Split:     true,
			Verdict:   harness.Invalid,
			Loss:      0.05,
		},
		{
			ID:          "KA-03",
			Title:       "last write wins with strict quorums: a write after a failed read discards unseen adds",
			Published:   "Riak, last write wins, perfect lock, R=W=PR=PW=quorum: 1971 acknowledged, 170 survivors, 1807 lost, 91.7 % (" + jepsen2013 + ")",
			Workload:    "set-lww-locked",
			Nemesis:     "partition",
			Settings:    []string{"read-quorum=2", "write-quorum=2", "quorum=strict"},
			Split:       true,
			SplitsOften: true,
			Verdict:     harness.Invalid,
			Loss:        0.05,
		},
		{
			ID: "KA-04", Title: "last write wins with R=W=N: failed writes win by their timestamps",
			Published: "Cassandra, R=W=all, even with a lock: 30 to 70 % lost (Jepsen, 2013)",
			Workload:  "set-lww-locked", Nemesis: "partition",
			Settings: []string{"read-quorum=3", "write-quorum=3", "quorum=strict"},
			Split:    true, SplitsOften: true, Verdict: harness.Invalid, Loss: 0.1,
		},
	}
}

// partitionScenarios returns scenarios about siblings, registers and sloppy quorums.
func partitionScenarios() []Scenario {
	return []Scenario{
		{
			ID:    "KA-05",
			Title: "siblings and union: nothing acknowledged is lost",
			Published: "Riak with siblings, R=W=1: 2000 attempted, 1948 acknowledged, 2000 survivors, 0 lost (" +
				jepsen2013 + ")",
			Workload: "set",
			Nemesis:  "partition",
			Split:    true,
			Verdict:  harness.Valid,
			Want:     []Band{exactly("elements", "lost", 0), atLeast("siblings", "siblings_max", 2)},
		},
		{
			ID:        "KA-06",
			Title:     "sloppy quorums stay available once the failure detector has noticed the partition",
			Published: "Riak, sloppy quorum: requests time out at the start of a partition until fallbacks are set up (Jepsen, 2013)",
			Workload:  "cart",
			Nemesis:   "partition",
			Split:     true,
			Verdict:   harness.Valid,
			Want:      []Band{atLeast("availability", "owed", 100), exactly("availability", "unserved", 0)},
		},
		{
			ID: "KA-07", Title: "sloppy quorums return stale reads on the side without the owners",
			Published: "Riak, sloppy quorum: reads say \"not found\" though the data exists (Jepsen, 2013)",
			Workload:  "cart", Nemesis: "partition", Split: true, Verdict: harness.Valid,
			Want: []Band{atLeast("recency", "measured/stale-read", 1)},
		},
		{
			ID: "KA-07", Title: "strict quorums fail on that side instead of returning stale reads",
			Published: "the same",
			Workload:  "register", Nemesis: "partition", Split: true, Verdict: harness.Valid,
			Want: []Band{atLeast("availability", "fail/f1", 1)},
		},
		{
			ID:    "KA-12",
			Title: "adds written to one replica, read from all: nothing is lost",
			Published: "Cassandra, set column, added with the weakest level and read at ALL: none lost (" +
				jepsen2013 + ")",
			Workload: "set",
			Nemesis:  "partition",
			Verdict:  harness.Valid,
			Want:     []Band{exactly("elements", "lost", 0)},
		},
		{
			ID:        "KA-20",
			Title:     "a write reported as failed never becomes visible",
			Published: "Aerospike 3.99: requests passed on and retried were reported as failed, and applied (Jepsen's report)",
			Workload:  "cart",
			Nemesis:   "partition,pause",
			Verdict:   harness.Valid,
			Want:      []Band{exactly("elements", "lost", 0)},
		},
		{
			ID:        "KA-20",
			Title:     "a store that reports a missed quorum as a definite failure is detected",
			Published: "the same",
			Workload:  "cart", Nemesis: "partition", Mutant: "M19", Verdict: harness.Invalid,
		},
		{
			ID: "KA-23", Title: "dots keep siblings few",
			Published: "Riak from 2.0 on: as many siblings as there are concurrent writers",
			Workload:  "set", Nemesis: "none", Verdict: harness.Valid,
			Want: []Band{{"siblings", "siblings_max", 1, 10}, exactly("elements", "lost", 0)},
		},
		{
			ID: "KA-23", Title: "one clock for all siblings causes sibling explosion",
			Published: "Riak before 2.0: dozens of siblings from a few interleaved writers, very easily",
			Workload:  "set", Nemesis: "none", Mutant: "M03", Verdict: harness.Invalid,
			Want: []Band{atLeast("siblings", "siblings_max", 20)},
		},
		{
			ID:        "KA-28",
			Title:     "R=W=1 is not linearizable",
			Published: "a register emulated by clients has to be caught by a linearizability checker (DataStax's suite, expected to fail)",
			Workload:  "register-weak",
			Nemesis:   "partition",
			Verdict:   harness.Invalid,
		},
	}
}

// clockSkewScenarios returns scenarios with wrong clocks.
func clockSkewScenarios() []Scenario {
	return []Scenario{
		{
			ID:        "KA-13",
			Title:     "contexts take precedence over timestamps: a clock 10 s ahead loses nothing",
			Published: "Scylla 4.2, inserts into a set with skewed stamps: acknowledged ones lost, the more the greater the skew, some from one second on (Jepsen's report)",
			Workload:  "set-lww-locked",
			Nemesis:   "clock",
			Settings:  []string{"read-quorum=2", "write-quorum=2", "quorum=strict"},
			Skew:      10 * time.Second,
			Verdict:   harness.Valid,
			Want:      []Band{exactly("elements", "lost", 0)},
		},
		{
			ID: "KA-13", Title: "timestamps only: correct clocks lose nothing",
			Published: "the same",
			Workload:  "set-lww-locked", Nemesis: "none",
			Settings: []string{"read-quorum=2", "write-quorum=2", "quorum=strict"},
			Mutant:   "M101", Verdict: harness.Valid,
			Want: []Band{exactly("elements", "lost", 0)},
		},
		{
			ID:        "KA-13",
			Title:     "timestamps only: a clock 1 s ahead loses most writes, which are less than 1 s apart",
			Published: "the same",
			Workload:  "set-lww-locked", Nemesis: "clock",
			Settings: []string{"read-quorum=2", "write-quorum=2", "quorum=strict"},
			Skew:     time.Second, Mutant: "M101", Verdict: harness.Invalid, Loss: 0.4,
		},
		{
			ID: "KA-13", Title: "timestamps only: a clock 10 s ahead also loses most writes",
			Published: "the same",
			Workload:  "set-lww-locked", Nemesis: "clock",
			Settings: []string{"read-quorum=2", "write-quorum=2", "quorum=strict"},
			Skew:     10 * time.Second, Mutant: "M101", Verdict: harness.Invalid, Loss: 0.5,
		},
	}
}

// durabilityScenarios returns the scenarios for durability: on how many disks an acknowledged write
// is, and how it reaches owners that were down.
func durabilityScenarios() []Scenario {
	return []Scenario{
		{
			ID:        "KA-25",
			Title:     "writes acknowledged before fsync are lost in a power failure",
			Published: "NATS 2.12.1, flushed every two minutes: 49.7 % of what was acknowledged lost when the power fails (Jepsen's report)",
			Workload:  "cart",
			Nemesis:   "kill=all",
			Settings:  []string{"durability=none", "flush-after=2m"},
			Verdict:   harness.Invalid,
			Loss:      0.01,
		},
		{
			ID: "KA-25", Title: "one copy on disk is enough, however late the others are",
			Published: "the same: none lost where each write is synced",
			Workload:  "cart", Nemesis: "kill=all",
			Settings: []string{"durability=one", "flush-after=2m"},
			Verdict:  harness.Valid,
			Want:     []Band{exactly("elements", "lost", 0), atLeast("elements", "acknowledged", 500)},
		},
		{
			ID: "KA-25", Title: "every copy on disk: nothing is lost",
			Published: "the same",
			Workload:  "cart", Nemesis: "kill=all",
			Settings: []string{"durability=all"}, Verdict: harness.Valid,
			Want: []Band{exactly("elements", "lost", 0), atLeast("elements", "acknowledged", 500)},
		},
		{
			ID: "KA-27", Title: "hints alone bring every write to its owners",
			Published: "none: suites of Scylla and Cassandra have a setting for hints and publish no figure",
			Workload:  "cart-hints", Nemesis: "partition", Split: true, Verdict: harness.Valid,
			Want: []Band{exactly("elements", "lost", 0)},
		},
		{
			ID: "KA-27", Title: "without hints and anti-entropy, owners stay stale",
			Published: "the same",
			Workload:  "cart-hints", Nemesis: "partition",
			Settings: []string{"hint-bytes=1"}, Split: true,
			Verdict: harness.Invalid,
		},
		{
			ID: "KA-27", Title: "anti-entropy alone brings every write to its owners, too",
			Published: "the same",
			// The verdict is unknown because no write was hinted. An anomaly would make it
			// invalid.
			Workload: "cart-full", Nemesis: "partition",
			Settings: []string{"hint-bytes=1"}, Split: true,
			Verdict: harness.Unknown,
			Want:    []Band{exactly("elements", "lost", 0)},
		},
	}
}
