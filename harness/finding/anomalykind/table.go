package anomalykind

// The table has three parts, by severity. A new kind also needs a row in the manual.

// severeKinds are in order, from the most to the least harmful.
var severeKinds = []Kind{
	// Lost data.
	{ID: "lost-write", Name: "lost write(s)"},
	{ID: "lost-element", Name: "lost element(s)"},
	{ID: "lost-count", Name: "counter(s) with a wrong final value"},
	{ID: "lost-update", Name: "lost update(s)"},
	{ID: "unreadable-key", Name: "unreadable key(s)", RestsOnFailedRequests: true},
	{ID: "buried-write", Name: "write(s) buried by an old tombstone"},
	{
		ID: "clock-collision", Name: "write(s) lost to a colliding vector clock",
		EarlierIDs: []string{"lost-write", "lost-element", "lost-count"},
	},
	{ID: "expired-early", Name: "value(s) that vanished early"},
	{ID: "wrong-balance", Name: "wrong final balance(s)"},

	// Deleted data that returns.
	{ID: "resurrected", Name: "resurrected value(s)"},
	{ID: "returned-element", Name: "resurrected element(s)"},
	{ID: "uncovered-value", Name: "old value(s) uncovered by an expiry"},

	// Lost copies.
	{ID: "forgotten-write", Name: "write(s) that a replica forgot in a crash"},
	{ID: "copy-went-back", Name: "replica rollback(s)"},
	{ID: "lost-copy", Name: "lost replica(s)"},
	{ID: "missing-replica", Name: "missing replica(s)"},

	// Crashes.
	{ID: "crash", Name: "crash(es)", StopsNode: true},
	{ID: "oom-kill", Name: "OOM kill(s)", StopsNode: true},
	{ID: "unexplained-exit", Name: "unexplained exit(s)", StopsNode: true},
	{ID: "sanitizer-report", Name: "sanitizer report(s)"},
}

// moderateKinds are all equally harmful. Most of them are wrong responses.
var moderateKinds = []Kind{
	// Reads and their contexts.
	{ID: "causality-broken", Name: "causality violation(s)"},
	{ID: "duplicate-sibling", Name: "duplicate sibling(s)"},
	{ID: "failed-visible", Name: "read(s) of a failed write"},
	{ID: "false-sibling", Name: "false sibling(s)"},
	{ID: "foreign-context", Name: "accepted context(s) of another key"},
	{ID: "future", Name: "read(s) from the future"},
	{ID: "non-atomic-condition", Name: "non-atomic condition(s)"},
	{ID: "ignored-condition", Name: "ignored condition(s)"},
	{ID: "incomparable-reads", Name: "key(s) with incomparable reads"},
	{ID: "inversion", Name: "order inversion(s)"},
	{ID: "own-write-missing", Name: "write(s) missing from the write's own response"},
	{ID: "phantom", Name: "phantom value(s)", IsPhantom: true},
	{ID: "read-overtaken", Name: "writes-follow-reads violation(s)"},
	{ID: "too-many-siblings", Name: "read(s) with too many siblings", Causes: []string{"false-sibling"}},
	{
		ID: "unequal-siblings", Name: "context(s) with conflicting siblings",
		Causes: []string{"false-sibling", "duplicate-sibling", "phantom", "stale-read", "clock-collision"},
	},
	{ID: "write-overtaken", Name: "monotonic-writes violation(s)"},

	// Replicas.
	{ID: "conflicting-owners", Name: "key(s) with conflicting owners"},
	{ID: "too-few-zones", Name: "key(s) in too few zones"},
	{ID: "under-replicated-write", Name: "under-replicated write(s)"},
	{ID: "divergent", Name: "divergent key(s)"},

	// Scenarios.
	{ID: "failed-step", Name: "failed step(s)", RestsOnFailedRequests: true},

	// Registers, sets, lists and counters.
	{ID: "future-element", Name: "element(s) from the future"},
	{ID: "impossible-count", Name: "impossible count(s)"},
	{ID: "not-linearizable", Name: "non-linearizable key(s)"},
	{ID: "phantom-element", Name: "phantom element(s)", IsPhantom: true},
	{ID: "siblings-in-register", Name: "register read(s) with several values"},
	{ID: "twice-element", Name: "duplicate element(s)"},
	{ID: "two-orders", Name: "incompatible order(s)"},
	{ID: "unexplained-element", Name: "unexplained element(s)"},

	// Listings and expiry.
	{ID: "listed-deleted-key", Name: "listing(s) with a deleted key", Causes: []string{"resurrected"}},
	{ID: "listed-expired-key", Name: "listing(s) with an expired key", Causes: []string{"outlived-ttl"}},
	{ID: "listed-phantom-key", Name: "listing(s) with a phantom key"},
	{ID: "listed-twice", Name: "listing(s) with a repeated key"},
	{ID: "outlived-ttl", Name: "value(s) shown after expiry"},
	{ID: "overfull-page", Name: "listing(s) with a page over its limit"},
	{ID: "truncated-listing", Name: "listing(s) that ended early"},
	{ID: "unlisted-key", Name: "listing(s) with a missing key", Causes: []string{"lost-write"}},
	{ID: "unordered-listing", Name: "listing(s) out of order"},

	// Transactions.
	{ID: "G0", Name: "write cycle(s)"},
	{ID: "G0-process", Name: "process-order write cycle(s)"},
	{ID: "G0-realtime", Name: "real-time write cycle(s)"},
	{ID: "G1a", Name: "aborted read(s)"},
	{ID: "G1b", Name: "intermediate read(s)"},
	{ID: "G1c", Name: "case(s) of circular information flow"},
	{ID: "G1c-process", Name: "process-order case(s) of circular information flow"},
	{ID: "G1c-realtime", Name: "real-time case(s) of circular information flow"},
	{ID: "G-single", Name: "cycle(s) with one anti-dependency"},
	{ID: "G-single-process", Name: "process-order cycle(s) with one anti-dependency"},
	{ID: "G-single-realtime", Name: "real-time cycle(s) with one anti-dependency"},
	{ID: "G-nonadjacent", Name: "cycle(s) with nonadjacent anti-dependencies"},
	{ID: "G-nonadjacent-process", Name: "process-order cycle(s) with nonadjacent anti-dependencies"},
	{ID: "G-nonadjacent-realtime", Name: "real-time cycle(s) with nonadjacent anti-dependencies"},
	{ID: "G2-item", Name: "cycle(s) with adjacent anti-dependencies"},
	{ID: "G2-item-process", Name: "process-order cycle(s) with adjacent anti-dependencies"},
	{ID: "G2-item-realtime", Name: "real-time cycle(s) with adjacent anti-dependencies"},
	{ID: "duplicate-elements", Name: "read(s) with duplicate elements"},
	{ID: "future-read", Name: "future read(s)"},
	{ID: "garbage-read", Name: "garbage read(s)"},
	{ID: "incompatible-order", Name: "incompatible order(s)"},
	{ID: "internal", Name: "internal inconsistenc(y|ies)"},
	{ID: "internal-nonrepeatable", Name: "non-repeatable read(s)"},
	{ID: "negative-balance", Name: "read(s) with a negative balance"},
	{ID: "wrong-accounts", Name: "read(s) with missing or unknown accounts"},
	{ID: "wrong-total", Name: "read(s) with a wrong total"},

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
	{ID: "hang", Name: "hung node(s)", StopsNode: true},
	{ID: "unrecovered", Name: "failure(s) to recover", RestsOnFailedRequests: true, Causes: []string{"hang"}},
	{ID: "permanent-error", Name: "node(s) with a permanent error", RestsOnFailedRequests: true},
	{ID: "stuck-membership-change", Name: "stuck membership change(s)"},
	{ID: "outage", Name: "outage(s)", RestsOnFailedRequests: true},

	// Degradations.
	{ID: "frequent-errors", IsDegradation: true},
	{ID: "refused-keys", IsDegradation: true},
	{ID: "undecided-check", IsDegradation: true},

	// Stale or slow responses.
	{ID: "stale-replica", Name: "stale replica(s)"},
	{ID: "stale-read", Name: "stale read(s)"},
	{ID: "stale-set", Name: "stale set read(s)"},
	{ID: "stale-list", Name: "stale list read(s)"},
	{ID: "count-behind", Name: "stale counter read(s)"},
	{ID: "own-write-unread", Name: "read-your-writes violation(s)"},
	{ID: "read-went-back", Name: "non-monotonic read(s)"},
	{ID: "not-2-atomic", Name: "key(s) with reads more than one version behind"},
	{ID: "slow-request", Name: "slow request(s)"},
}
