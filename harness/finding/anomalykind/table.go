package anomalykind

// The table has three parts, by severity. After a change, run "make golden" to update the manual.

// The sections of docs/reference/ANOMALIES.md.
const (
	lostWritesSection   = "Lost writes and convergence"
	readsSection        = "Reads and sessions"
	siblingsSection     = "Siblings and contexts"
	dataTypesSection    = "Registers, sets and lists"
	countersSection     = "Counters"
	deletesSection      = "Deletes"
	listingsSection     = "Listings"
	expirySection       = "Expiry"
	replicasSection     = "Replicas"
	livenessSection     = "Liveness"
	availabilitySection = "Availability"
	crashesSection      = "Crashes"
	transactionsSection = "Transactions"
	scenariosSection    = "Scenarios"
)

// severeKinds are in order, from the most to the least harmful.
var severeKinds = []Kind{
	// Lost data.
	{
		ID: "lost-write", Name: "lost write(s)",
		section: lostWritesSection,
		meaning: "No final read shows an acknowledged write, and no later write replaced it.",
	},
	{
		ID: "lost-element", Name: "lost element(s)",
		section: dataTypesSection,
		meaning: "An element is permanently missing, although its add was acknowledged or an earlier read " +
			"showed it.",
	},
	{
		ID: "lost-count", Name: "counter(s) with a wrong final value",
		section: countersSection,
		meaning: "The final value of a counter lacks an acknowledged increment or decrement. After a lost " +
			"decrement, the value is too high.",
	},
	{
		ID: "lost-update", Name: "lost update(s)",
		section: transactionsSection,
		meaning: "Two transactions read the same version of a key, and both then wrote that key.",
	},
	{
		ID: "unreadable-key", Name: "unreadable key(s)", RestsOnFailedRequests: true,
		section: livenessSection,
		meaning: "A key has an acknowledged write, but some or all nodes answer its reads with an error for " +
			"good, although these nodes read other keys.",
	},
	{
		ID: "buried-write", Name: "write(s) buried by an old tombstone",
		section: deletesSection,
		meaning: "All final reads find a key empty, although a put was acknowledged after its last delete. If " +
			"a crash can explain the loss, it is reported as `lost-write` instead.",
	},
	{
		ID: "clock-collision", Name: "write(s) lost to a colliding vector clock",
		EarlierIDs: []string{"lost-write", "lost-element", "lost-count"},
		section:    lostWritesSection,
		meaning: "An acknowledged put was lost to a concurrent write that got [the same vector " +
			"clock](#clocks-that-collide). The other checks then treat that put as indeterminate.",
	},
	{
		ID: "expired-early", Name: "value(s) that vanished early",
		section: expirySection,
		meaning: "A value vanished before its own time to live (TTL) had passed, for example because it " +
			"inherited the TTL of an older value.",
	},
	{
		ID: "wrong-balance", Name: "wrong final balance(s)",
		section: transactionsSection,
		meaning: "A final balance does not match the transfers.",
	},

	// Deleted data that returns.
	{
		ID: "resurrected", Name: "resurrected value(s)",
		section: deletesSection,
		meaning: "A node shows a value that an acknowledged delete removed.",
	},
	{
		ID: "returned-element", Name: "resurrected element(s)",
		section: dataTypesSection,
		meaning: "A read shows an element after it was removed.",
	},
	{
		ID: "uncovered-value", Name: "old value(s) uncovered by an expiry",
		section: expirySection,
		meaning: "When a value expired, the older value that it had replaced came back.",
	},

	// Lost copies.
	{
		ID: "forgotten-write", Name: "write(s) that a replica forgot in a crash",
		section: replicasSection,
		meaning: "An owner's copy showed an acknowledged write before a crash, and lacks it after the " +
			"restart. This violates `durable-replicas`.",
	},
	{
		ID: "copy-went-back", Name: "replica rollback(s)",
		section: replicasSection,
		meaning: "An owner that kept running lost an acknowledged write. Any field of `replication` forbids " +
			"that.",
	},
	{
		ID: "lost-redundancy", Name: "loss(es) of redundancy", RestsOnFailedRequests: true,
		section: availabilitySection,
		meaning: "In a [check of redundancy](../guides/HUNTS.md#the-check-of-redundancy), keys cannot be read or " +
			"written while one node is away. Usually the replica on another node is dead.",
	},
	{ID: "lost-copy", Name: "lost replica(s)"},
	{
		ID: "missing-replica", Name: "missing replica(s)",
		section: replicasSection,
		meaning: "After `settle`, an owner lacks a key that others hold. This violates `converges`, and so do " +
			"copies that differ (`divergent`). The copies are compared before the final reads, which could " +
			"trigger a repair.",
	},

	// Crashes.
	{
		ID: "crash", Name: "crash(es)", StopsNode: true,
		section: crashesSection,
		meaning: "A node logged a crash report.",
	},
	{
		ID: "oom-kill", Name: "OOM kill(s)", StopsNode: true,
		section: crashesSection,
		meaning: "A node was killed because it ran out of memory.",
	},
	{
		ID: "unexplained-exit", Name: "unexplained exit(s)", StopsNode: true,
		section: crashesSection,
		meaning: "A node exited or restarted by itself, without a crash report.",
	},
	{
		ID: "sanitizer-report", Name: "sanitizer report(s)",
		section: crashesSection,
		meaning: "A race detector or sanitizer reported an error.",
	},
}

// moderateKinds are all equally harmful. Most of them are wrong responses.
var moderateKinds = []Kind{
	// Reads and their contexts.
	{
		ID: "causality-broken", Name: "causality violation(s)",
		section: readsSection,
		meaning: "Write B depends on an earlier write A to another key. A client saw B, but then missed A.",
	},
	{
		ID: "duplicate-sibling", Name: "duplicate sibling(s)",
		section: siblingsSection,
		meaning: "One response has the same version twice.",
	},
	{
		ID: "failed-visible", Name: "read(s) of a failed write",
		section: readsSection,
		meaning: "A read returned the value of a write that had been reported as definitely failed. " +
			"Under the model `linearizable`, the key may also be reported as `not-linearizable`.",
	},
	{
		ID: "false-sibling", Name: "false sibling(s)",
		section: siblingsSection,
		meaning: "A read returned a version together with the version that had replaced it.",
	},
	{
		ID: "foreign-context", Name: "accepted context(s) of another key",
		section: siblingsSection,
		meaning: "The store accepted a write to one key, although the write sent the context (vector clock) " +
			"of a different key.",
	},
	{
		ID: "future", Name: "read(s) from the future",
		section: readsSection,
		meaning: "A read returned a write that began after the read ended.",
	},
	{
		ID: "non-atomic-condition", Name: "non-atomic condition(s)",
		section: readsSection,
		meaning: "Two writes with the same condition both took effect, although the store claims " +
			"`atomic-conditions`.",
	},
	{
		ID: "ignored-condition", Name: "ignored condition(s)",
		section: readsSection,
		meaning: "A compare-and-set succeeded or took effect, although nobody wrote the value that it " +
			"expected.",
	},
	{
		ID: "incomparable-reads", Name: "key(s) with incomparable reads",
		section: siblingsSection,
		meaning: "One read of a key has seen write A but not write B, while another read has seen B but not " +
			"A. No quorum prevents this, so it does not fail a run.",
	},
	{
		ID: "inversion", Name: "order inversion(s)",
		section: readsSection,
		meaning: "The results of the reads make sense only if operation A took effect before operation B. But " +
			"A began after B had ended.",
	},
	{
		ID: "own-write-missing", Name: "write(s) missing from the write's own response",
		section: siblingsSection,
		meaning: "The store answered a write with the key's current values. Those values include neither the " +
			"written value nor one that has replaced it.",
	},
	{
		ID: "phantom", Name: "phantom value(s)", IsPhantom: true,
		section: readsSection,
		meaning: "A read returned a value that nobody wrote to its key. If the value belongs to one other " +
			"key, the report names that key. Under the model `linearizable`, the key may also be reported as " +
			"`not-linearizable`.",
	},
	{
		ID: "read-overtaken", Name: "writes-follow-reads violation(s)",
		section: readsSection,
		meaning: "A client read write A, and then made write B. Another read shows B, but lacks A.",
	},
	{
		ID: "too-many-siblings", Name: "read(s) with too many siblings", Causes: []string{"false-sibling"},
		section: siblingsSection,
		meaning: "A read returned more values for a key than there were concurrent writers to produce them.",
	},
	{
		ID: "unequal-siblings", Name: "context(s) with conflicting siblings",
		Causes:  []string{"false-sibling", "duplicate-sibling", "phantom", "stale-read", "clock-collision"},
		section: siblingsSection,
		meaning: "Two answers have the same context (vector clock), but different values.",
	},
	{
		ID: "write-overtaken", Name: "monotonic-writes violation(s)",
		section: readsSection,
		meaning: "A read shows a client's write, but lacks an earlier write of the same client.",
	},

	// Replicas.
	{
		ID: "conflicting-owners", Name: "key(s) with conflicting owners",
		section: replicasSection,
		meaning: "After `settle`, two nodes name different [owners](REPLICAS.md#owners) for a key, although " +
			"no node has joined or left, and no disk was damaged. This violates `n`.",
	},
	{
		ID: "too-few-zones", Name: "key(s) in too few zones",
		section: replicasSection,
		meaning: "A key's replicas are in fewer [zones](REPLICAS.md#zones) than the store claims.",
	},
	{
		ID: "under-replicated-write", Name: "under-replicated write(s)",
		section: replicasSection,
		meaning: "A write was acknowledged before W owners had it. This violates `w`.",
	},
	{
		ID: "divergent", Name: "divergent key(s)",
		section: lostWritesSection,
		meaning: "The nodes give different answers for a key at the end, and no more specific anomaly " +
			"describes the difference.",
	},

	// Scenarios.
	{
		ID: "failed-step", Name: "failed step(s)", RestsOnFailedRequests: true,
		section: scenariosSection,
		meaning: "An expectation of a [scripted scenario](../guides/SCENARIOS.md#results) was not met. Either " +
			"the store or the expectation may be wrong.",
	},

	// Registers, sets, lists and counters.
	{
		ID: "future-element", Name: "element(s) from the future",
		section: dataTypesSection,
		meaning: "A read shows an element before its add began.",
	},
	{
		ID: "impossible-count", Name: "impossible count(s)",
		section: countersSection,
		meaning: "A read returned a count that no combination of the attempted adds can produce.",
	},
	{
		ID: "not-linearizable", Name: "non-linearizable key(s)",
		section: dataTypesSection,
		meaning: "The results for a key could not have come from a single copy on which each operation takes " +
			"effect between its request and its answer.",
	},
	{
		ID: "phantom-element", Name: "phantom element(s)", IsPhantom: true,
		section: dataTypesSection,
		meaning: "A read shows an element that nobody added, or whose add certainly failed.",
	},
	{
		ID: "siblings-in-register", Name: "register read(s) with several values",
		section: dataTypesSection,
		meaning: "A read returned several values for a key that should hold only one.",
	},
	{
		ID: "twice-element", Name: "duplicate element(s)",
		section: dataTypesSection,
		meaning: "One read shows an element twice.",
	},
	{
		ID: "two-orders", Name: "incompatible order(s)",
		section: dataTypesSection,
		meaning: "Two reads of a list disagree about its order: neither result is a prefix of the other.",
	},
	{
		ID: "unexplained-element", Name: "unexplained element(s)",
		section: dataTypesSection,
		meaning: "At the end, a shopping cart of the workload `cart` has an item that nobody added.",
	},

	// Listings and expiry.
	{
		ID: "listed-deleted-key", Name: "listing(s) with a deleted key", Causes: []string{"resurrected"},
		section: listingsSection,
		meaning: "A listing shows a key whose delete was acknowledged.",
	},
	{
		ID: "listed-expired-key", Name: "listing(s) with an expired key", Causes: []string{"outlived-ttl"},
		section: listingsSection,
		meaning: "A listing shows a key whose value has expired.",
	},
	{
		ID: "listed-phantom-key", Name: "listing(s) with a phantom key",
		section: listingsSection,
		meaning: "A listing shows a key that nobody wrote, or a key without the requested prefix.",
	},
	{
		ID: "listed-twice", Name: "listing(s) with a repeated key",
		section: listingsSection,
		meaning: "A listing shows a key twice, on one page or on different pages.",
	},
	{
		ID: "outlived-ttl", Name: "value(s) shown after expiry",
		section: expirySection,
		meaning: "A value stayed, or came back, after its TTL had passed.",
	},
	{
		ID: "overfull-page", Name: "listing(s) with a page over its limit",
		section: listingsSection,
		meaning: "A page has more keys than the client asked for.",
	},
	{
		ID: "truncated-listing", Name: "listing(s) that ended early",
		section: listingsSection,
		meaning: "A listing stops too soon: several keys that come after its last key are missing.",
	},
	{
		ID: "unlisted-key", Name: "listing(s) with a missing key", Causes: []string{"lost-write"},
		section: listingsSection,
		meaning: "A listing lacks a key that has a value.",
	},
	{
		ID: "unordered-listing", Name: "listing(s) out of order",
		section: listingsSection,
		meaning: "The keys of a listing are not in ascending order, although the store claims that they are.",
	},

	// Transactions.
	{
		ID: "G0", Name: "write cycle(s)",
		section: transactionsSection,
		meaning: "Transactions overwrote each other's writes in a circle: the cycle has only ww edges.",
	},
	{ID: "G0-process", Name: "process-order write cycle(s)"},
	{ID: "G0-realtime", Name: "real-time write cycle(s)"},
	{
		ID: "G1a", Name: "aborted read(s)",
		section: transactionsSection,
		meaning: "A transaction read a write of a transaction that failed.",
	},
	{
		ID: "G1b", Name: "intermediate read(s)",
		section: transactionsSection,
		meaning: "A transaction wrote a key twice, and another transaction read the first of the two values.",
	},
	{
		ID: "G1c", Name: "case(s) of circular information flow",
		section: transactionsSection,
		meaning: "Transactions read or overwrote each other's writes in a circle: the cycle has ww and wr " +
			"edges.",
	},
	{ID: "G1c-process", Name: "process-order case(s) of circular information flow"},
	{ID: "G1c-realtime", Name: "real-time case(s) of circular information flow"},
	{
		ID: "G-single", Name: "cycle(s) with one anti-dependency",
		section: transactionsSection,
		meaning: "The cycle has exactly one rw edge. For example, a transaction saw only a part of another " +
			"transaction's writes (read skew).",
	},
	{ID: "G-single-process", Name: "process-order cycle(s) with one anti-dependency"},
	{ID: "G-single-realtime", Name: "real-time cycle(s) with one anti-dependency"},
	{
		ID: "G-nonadjacent", Name: "cycle(s) with nonadjacent anti-dependencies",
		section: transactionsSection,
		meaning: "The cycle has several rw edges, but no two in a row. For example, two readers saw two " +
			"writes in opposite orders (a long fork).",
	},
	{ID: "G-nonadjacent-process", Name: "process-order cycle(s) with nonadjacent anti-dependencies"},
	{ID: "G-nonadjacent-realtime", Name: "real-time cycle(s) with nonadjacent anti-dependencies"},
	{
		ID: "G2-item", Name: "cycle(s) with adjacent anti-dependencies",
		section: transactionsSection,
		meaning: "The cycle has two rw edges in a row. For example, two transactions each changed what the " +
			"other had read (write skew).",
	},
	{ID: "G2-item-process", Name: "process-order cycle(s) with adjacent anti-dependencies"},
	{ID: "G2-item-realtime", Name: "real-time cycle(s) with adjacent anti-dependencies"},
	{
		ID: "duplicate-elements", Name: "read(s) with duplicate elements",
		section: transactionsSection,
		meaning: "A read shows one append twice.",
	},
	{
		ID: "future-read", Name: "future read(s)",
		section: transactionsSection,
		meaning: "A transaction read a value before the same transaction wrote that value.",
	},
	{
		ID: "garbage-read", Name: "garbage read(s)",
		section: transactionsSection,
		meaning: "A transaction read a value that nobody wrote.",
	},
	{
		ID: "incompatible-order", Name: "incompatible order(s)",
		section: transactionsSection,
		meaning: "No single order of a list's appends explains its reads.",
	},
	{
		ID: "internal", Name: "internal inconsistenc(y|ies)",
		section: transactionsSection,
		meaning: "A read misses the earlier writes of its own transaction.",
	},
	{
		ID: "internal-nonrepeatable", Name: "non-repeatable read(s)",
		section: transactionsSection,
		meaning: "Two reads of a key in one transaction differ.",
	},
	{
		ID: "negative-balance", Name: "read(s) with a negative balance",
		section: transactionsSection,
		meaning: "A balance is below 0 where that is not allowed.",
	},
	{
		ID: "wrong-accounts", Name: "read(s) with missing or unknown accounts",
		section: transactionsSection,
		meaning: "A read of all accounts lacks an account, or has an unknown one.",
	},
	{
		ID: "wrong-total", Name: "read(s) with a wrong total",
		section: transactionsSection,
		meaning: "In the workload `bank`, the sum of all balances has changed, although money was only moved " +
			"between accounts.",
	},

	// Requests.
	{ID: "acked-short", Name: "acknowledgement(s) without a quorum"},
	{ID: "blamed", Name: "wrongly rejected request(s)"},
	{ID: "detour", Name: "needlessly delayed or rerouted request(s)"},
	{ID: "hidden-write", Name: "read(s) without a replicated write"},
	{ID: "misrouted", Name: "misrouted request(s)"},
	{ID: "out-of-service", Name: "node(s) out of service"},
	{ID: "unavailable", Name: "unserved request(s)"},

	// Invariants of the reference store.
	{ID: "amnesia", Name: "forgotten version histor(y|ies)"},
	{ID: "astray-hints", Name: "case(s) of dropped hints"},
	{ID: "damaged-record", Name: "corrupted record(s)"},
	{ID: "endless-repair", Name: "repair loop(s)"},
	{ID: "forgotten-member", Name: "forgotten member removal(s)"},
	{ID: "hint-flood", Name: "hint flood(s)"},
	{ID: "needless", Name: "unnecessary protocol step(s)"},
	{ID: "neglected", Name: "skipped protocol step(s)"},
	{ID: "other-layout", Name: "diverging ring layout(s)"},
	{ID: "returned-member", Name: "resurrected member(s)"},
	{ID: "starved", Name: "case(s) of starved requests"},
	{ID: "stuck-hints", Name: "stuck hint queue(s)"},
	{ID: "tombstone-left", Name: "uncollected tombstone(s)"},
	{ID: "tree-drift", Name: "stale hash tree(s)"},
	{ID: "twice-owner", Name: "partition(s) with duplicate owners"},
	{ID: "unchecked", Name: "abandoned integrity check(s)"},
	{ID: "uneven-shares", Name: "uneven partition assignment(s)"},
	{ID: "unfinished", Name: "unfinished background task(s)"},
	{ID: "wasted-calls", Name: "case(s) of repeated calls to a dead peer"},
	{ID: "wrong-answer", Name: "wrong response(s)"},
}

// mildKinds are in order, from the most to the least harmful.
var mildKinds = []Kind{
	// Unavailability.
	{
		ID: "hang", Name: "hung node(s)", StopsNode: true,
		section: livenessSection,
		meaning: "The node's process is running, but its reads or writes still time out when the time for " +
			"recovery (`settle`) is over. This may affect all keys or only one.",
	},
	{
		ID: "unrecovered", Name: "failure(s) to recover", RestsOnFailedRequests: true, Causes: []string{"hang"},
		section: livenessSection,
		meaning: "A node never started or served after the last fault, or stopped taking writes for good. Or, " +
			"after a fault, all nodes refuse the writes of several keys for good.",
	},
	{
		ID: "permanent-error", Name: "node(s) with a permanent error", RestsOnFailedRequests: true,
		section: livenessSection,
		meaning: "All nodes return the same error, and it is an error that no retry can resolve.",
	},
	{
		ID: "stuck-membership-change", Name: "stuck membership change(s)",
		section: livenessSection,
		meaning: "A node began to join or leave the cluster, and the store neither completed nor refused the " +
			"change. The same kind of change completed at another time.",
	},
	{
		ID: "outage", Name: "outage(s)", RestsOnFailedRequests: true,
		section: availabilitySection,
		meaning: "Nodes failed requests at a time when your claim required them to serve.",
	},

	// Degradations.
	{ID: "frequent-errors", IsDegradation: true},
	{ID: "refused-keys", IsDegradation: true},
	{ID: "undecided-check", IsDegradation: true},

	// Stale or slow responses.
	{
		ID: "stale-replica", Name: "stale replica(s)",
		section: lostWritesSection,
		meaning: "At the end, some nodes show all acknowledged writes and others do not. This anomaly is also " +
			"reported if [a node's own copy](REPLICAS.md) still holds a value that ordinary reads do not " +
			"return.",
	},
	{
		ID: "stale-read", Name: "stale read(s)",
		section: readsSection,
		meaning: "A read missed a write that was acknowledged before the read began.",
	},
	{
		ID: "stale-set", Name: "stale set read(s)",
		section: dataTypesSection,
		meaning: "A read of a set lacks an element. Before that read began, the element's add had been " +
			"acknowledged, or another read had shown the element.",
	},
	{
		ID: "stale-list", Name: "stale list read(s)",
		section: dataTypesSection,
		meaning: "A read of a list lacks an element. Before that read began, the element's append had been " +
			"acknowledged, or another read had shown the element.",
	},
	{
		ID: "count-behind", Name: "stale counter read(s)",
		section: countersSection,
		meaning: "A read of a counter misses an increment that was acknowledged before the read began.",
	},
	{
		ID: "own-write-unread", Name: "read-your-writes violation(s)",
		section: readsSection,
		meaning: "A client's read lacks its own acknowledged write.",
	},
	{
		ID: "read-went-back", Name: "non-monotonic read(s)",
		section: readsSection,
		meaning: "A client read a write, and a later read by the same client lacks that write.",
	},
	{
		ID: "not-2-atomic", Name: "key(s) with reads more than one version behind",
		section: dataTypesSection,
		meaning: "A read shows neither the newest value nor the one before.",
	},
	{
		ID: "slow-request", Name: "slow request(s)",
		section: availabilitySection,
		meaning: "Too many requests exceeded the latency limit that you have claimed, such as `p99.9=300ms`.",
	},
}
