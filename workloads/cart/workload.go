package cart

import (
	"cmp"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker"
	"cartwheel/harness/checker/event"
	"cartwheel/harness/checker/index"
	"cartwheel/workloads"
)

const (
	// slowHandoffBytesPerSecond slows hinted handoff, in bytes per second. It is less than one
	// cart, and delivery starts at a sixteenth of it.
	slowHandoffBytesPerSecond = 4 << 10
	// smallHintLimitBytes limits a node's hints to about five carts, or two for one owner. A
	// partition causes more hints than that.
	smallHintLimitBytes = 4 << 10
)

// Presets returns the cart and its variants. The cart's quorums are sloppy with R = W = 2, so that
// both sides of a partition can fill a cart. All guarantees that hold then are checked.
func Presets() []harness.Workload {
	cart := harness.Workload{
		Read:        harness.ReadOptions{R: 2},
		Write:       harness.WriteOptions{W: 2},
		Generator:   Generator,
		Replay:      Replay,
		Checkers:    checkers(checker.Claims{Mode: checker.Sloppy}),
		IfCollected: checkers(checker.Claims{Mode: checker.Sloppy, CollectsTombstones: true}),
		Events:      requiredEvents(),
	}

	uncompared := checkers(checker.Claims{Mode: checker.Sloppy, NoAntiEntropy: true})
	hinted, collected := event.Hinted(), event.TombstoneCollected()
	return workloads.Presets(cart, []harness.Workload{
		{
			Name: "cart",
			Doc:  "clients read a cart, merge its siblings and write it back: no acknowledged add is lost",
		},
		// Jepsen's test of Riak under partitions (2013). No event is required:
		// package anomaly checks the numbers.
		{
			Name:      "set",
			Doc:       "one set that all clients add to, R = W = 1: an acknowledged add is never lost",
			Read:      harness.ReadOptions{R: 1},
			Write:     harness.WriteOptions{W: 1},
			Generator: addOnlySetGenerator("", false),
			Events:    []harness.Event{},
		},
		{
			Name:          "set-lww",
			Doc:           "one set with last-write-wins: expected to lose acknowledged adds",
			Control:       true,
			Generator:     addOnlySetGenerator("lww/", false),
			LastWriteWins: true,
			Events:        []harness.Event{},
		},
		{
			Name:          "set-lww-locked",
			Doc:           "the set with last-write-wins, under a perfect lock: expected to lose adds under a partition",
			Control:       true,
			Generator:     addOnlySetGenerator("lww/", true),
			LastWriteWins: true,
			Events:        []harness.Event{},
		},
		{
			Name:     "cart-hints",
			Doc:      "the cart without anti-entropy: hints must bring every write to its owners",
			Store:    harness.StoreOptions{NoAntiEntropy: true},
			Checkers: uncompared,
		},
		// A fallback node may acknowledge a write alone, so its hint may be the only copy. Many
		// hints still wait when members change, and their targets may then no longer own the keys.
		// Carts are small, so that few are used long enough for reads to repair them.
		{
			Name:      "cart-late-hints",
			Doc:       "the cart with R = W = 1, slow hinted handoff and no anti-entropy: membership changes must lose no hint",
			Read:      harness.ReadOptions{R: 1},
			Write:     harness.WriteOptions{W: 1},
			Store:     harness.StoreOptions{NoAntiEntropy: true, HintRate: slowHandoffBytesPerSecond},
			Generator: shortLivedCartGenerator,
			Checkers:  uncompared,
		},
		// Routing in the client should save a hop (section 6.4 of the paper).
		{
			Name:  "cart-routed",
			Doc:   "the cart with routing in the client: soon after a membership change, no put is forwarded",
			Store: harness.StoreOptions{Routed: true},
		},
		{
			Name:  "cart-together",
			Doc:   "the cart with batched requests: each key in a batch has its own outcome",
			Store: harness.StoreOptions{BatchesRequests: true},
		},
		// Nodes must find and repair damage on a disk even if nobody reads the data.
		{
			Name:  "cart-checked",
			Doc:   "the cart on nodes that scrub their disks continuously: corruption must not stop the scrub",
			Store: harness.StoreOptions{CheckInterval: 3 * time.Second},
		},
		{
			Name:   "cart-full",
			Doc:    "the cart with little space for hints: a refused hint must not count towards the quorum",
			Store:  harness.StoreOptions{HintBytes: smallHintLimitBytes},
			Events: []harness.Event{hinted},
		},
		// Clients delete whole carts, leave them alone for a while, and then fill them again or
		// never use them again. Deleted items must not come back, and new ones must not be lost.
		{
			Name:      "cart-deleted",
			Doc:       "carts deleted as a whole and written again while tombstones are collected: deleted data stays deleted",
			Store:     harness.StoreOptions{TombstoneInterval: tombstoneScanInterval},
			Generator: deletingGenerator(deletesUntilFraction),
			Checkers:  cart.IfCollected,
			Events:    []harness.Event{hinted, collected, event.SiblingsMerged(), event.WrittenAfterCollection()},
		},
		// An owner that was unreachable learns of a delete only by anti-entropy.
		{
			Name:      "cart-deleted-full",
			Doc:       "the same without hints: a tombstone is kept until every owner has it",
			Store:     harness.StoreOptions{TombstoneInterval: tombstoneScanInterval, HintBytes: 1},
			Generator: deletingGenerator(0),
			Checkers:  cart.IfCollected,
			Events:    []harness.Event{collected},
		},
		// Many hints are older than a delete that all owners already know from anti-entropy.
		{
			Name: "cart-deleted-late",
			Doc:  "the same with slow hinted handoff: a tombstone is kept until older hints are delivered",
			Store: harness.StoreOptions{
				TombstoneInterval: tombstoneScanInterval,
				HintRate:          slowHandoffBytesPerSecond,
			},
			Generator: deletingGenerator(0),
			Checkers:  cart.IfCollected,
			Events:    []harness.Event{hinted, collected},
		},
		{
			Name:          "cart-lww",
			Doc:           "the cart with last-write-wins: expected to lose acknowledged adds",
			Control:       true,
			Generator:     bucketGenerator("lww/"),
			LastWriteWins: true,
			Events:        []harness.Event{hinted},
		},
		{
			Name:          "cart-lww-held",
			Doc:           "the cart with last-write-wins, checked only for convergence: replicas agree on a winner",
			Generator:     bucketGenerator("lww/"),
			LastWriteWins: true,
			Checkers:      lastWriteWinsCheckers(false),
			IfCollected:   lastWriteWinsCheckers(true),
			Events:        []harness.Event{hinted},
		},
	})
}

// checkers returns all checkers that apply to carts.
func checkers(c checker.Claims) []harness.Checker {
	return index.Share(checker.Under(c,
		checker.LostWrites(), checker.Elements(), checker.Convergence(), checker.Copies(),
		checker.Audits(), checker.Sanity(),
		checker.Recency(), checker.Sessions(), checker.Causal(), checker.MVR(),
		checker.Siblings(), checker.Availability(),
	)...)
}

// lastWriteWinsCheckers check only that all replicas agree on one value, and that a client wrote
// it.
func lastWriteWinsCheckers(collects bool) []harness.Checker {
	return index.Share(checker.Under(checker.Claims{Mode: checker.LWW, CollectsTombstones: collects},
		checker.Convergence(), checker.Audits(), checker.Sanity(), checker.Elements(),
		checker.Availability(),
	)...)
}

// requiredEvents returns the required events. A run without them is unknown.
func requiredEvents() []harness.Event {
	minority := event.MinorityAck()
	possible := minority.Needs
	minority.Needs = func(p harness.Plan) bool { return possible(p) && hasWritableMinority(p) }
	return []harness.Event{event.Hinted(), event.SiblingsMerged(), minority, event.ClientPartitioned()}
}

// defaultW is the write quorum to assume if the plan does not set W. The plan does not know the
// store's default; Dynamo's usual W is 2 (section 6 of the paper).
const defaultW = 2

// hasWritableMinority reports whether a partition in the plan leaves enough nodes on its smaller
// side to acknowledge a write.
func hasWritableMinority(p harness.Plan) bool {
	return slices.ContainsFunc(p.Schedule, func(f harness.Fault) bool {
		return f.Kind == "partition" && (f.Name == "halves" || f.Name == "minority") &&
			len(f.Nodes) >= cmp.Or(p.Write.W, defaultW)
	})
}

// Workload returns "cart" of [Presets].
func Workload() harness.Workload { return workloads.MustFindPreset(Presets(), "cart") }
