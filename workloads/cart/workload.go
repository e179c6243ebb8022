package cart

import (
	"cmp"
	"context"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker"
)

// Workload returns the cart workload. Its quorums are sloppy with R = W = 2, so that both sides of
// a partition can fill a cart. It is judged by all promises that hold then.
func Workload() harness.Workload {
	read, write := harness.ReadOptions{R: 2}, harness.WriteOptions{W: 2}
	return harness.Workload{
		Name:      "cart",
		Doc:       "carts filled by read, merge and write; an acknowledged add is never lost",
		Read:      read,
		Write:     write,
		Generator: Generator,
		Replay:    Replay,
		Invoke: func(ctx context.Context, c harness.Client, op harness.Op) harness.Op {
			return harness.Perform(ctx, c, op, read, write)
		},
		Checkers:    checkers(checker.Claims{Mode: checker.Sloppy}),
		IfCollected: checkers(checker.Claims{Mode: checker.Sloppy, Collects: true}),
		Events:      events(),
	}
}

// checkers returns all checkers that apply to carts.
func checkers(c checker.Claims) []harness.Checker {
	return checker.ShareIndex(checker.Under(c,
		checker.LostWrites(), checker.Elements(), checker.Convergence(), checker.Copies(),
		checker.Audits(), checker.Sanity(),
		checker.Recency(), checker.Sessions(), checker.Causal(), checker.MVR(),
		checker.Siblings(), checker.Availability(),
	)...)
}

// LastWriteWins returns the cart on keys for which the store keeps only the last write. Concurrent
// adds are lost, and the checkers must find this.
func LastWriteWins() harness.Workload {
	w := Workload()
	w.Name, w.Doc = "cart-lww",
		"the cart where the last write wins: must be found to lose acknowledged adds"
	w.Generator = inBucket("lww/")
	w.Events = []harness.Event{checker.Hinted()}
	return w
}

// LastWriteHeld returns the same, but judges only what such a store promises: all replicas agree
// on one value, and a client wrote it.
func LastWriteHeld() harness.Workload {
	w := LastWriteWins()
	w.Name, w.Doc = "cart-lww-held",
		"the cart where the last write wins, held to what is promised then: replicas agree on a winner"
	held := func(collects bool) []harness.Checker {
		claims := checker.Claims{Mode: checker.LWW, Collects: collects}
		return checker.ShareIndex(checker.Under(claims,
			checker.Convergence(), checker.Audits(), checker.Sanity(), checker.Elements(),
			checker.Availability(),
		)...)
	}
	w.Checkers, w.IfCollected = held(false), held(true)
	return w
}

// HintsAlone returns the cart on a store without anti-entropy. An owner that has missed a write
// gets it only from a hint, or when somebody reads the cart.
func HintsAlone() harness.Workload {
	w := Workload()
	w.Name, w.Doc = "cart-hints",
		"the cart without anti-entropy: hints must bring every write to its owners"
	w.Store.NoAntiEntropy = true
	w.Checkers = checkers(checker.Claims{Mode: checker.Sloppy, Uncompared: true})
	return w
}

// LateHints returns the cart with R = W = 1 on a store without anti-entropy that delivers hints
// slowly. A stand-in may acknowledge a write alone, so its hint may be the only copy. Many hints
// still wait when members change, and their targets may then own the keys no more. Carts are
// small, so that few are used long enough for reads to repair them.
func LateHints() harness.Workload {
	w := HintsAlone()
	w.Name, w.Doc = "cart-late-hints",
		"the cart without anti-entropy, R = W = 1, and with slow hints: a change of members must lose none"
	w.Store.HintRate = lateRate
	w.Generator = smallGenerator
	w.Read, w.Write = harness.ReadOptions{R: 1}, harness.WriteOptions{W: 1}
	read, write := w.Read, w.Write
	w.Invoke = func(ctx context.Context, c harness.Client, op harness.Op) harness.Op {
		return harness.Perform(ctx, c, op, read, write)
	}
	return w
}

// Routed returns the cart with clients that send requests directly to the nodes of a cart's
// preference list. They must learn of a change of members. Otherwise their requests need an
// additional hop, which such routing should avoid (section 6.4 of the paper).
func Routed() harness.Workload {
	w := Workload()
	w.Name, w.Doc = "cart-routed",
		"the cart whose clients route: some time after a change of members no put is forwarded"
	w.Store.Routed = true
	return w
}

// Together returns the cart with clients that send requests for several keys in one call. Each
// request must get its own outcome.
func Together() harness.Workload {
	w := Workload()
	w.Name, w.Doc = "cart-together",
		"the cart whose clients ask for several keys in one call: each has its own outcome"
	w.Store.Together = true
	return w
}

// Checked returns the cart on a store whose nodes check all records every few seconds instead of
// once a week. They must find and repair damage on a disk even if nobody reads the data.
func Checked() harness.Workload {
	w := Workload()
	w.Name, w.Doc = "cart-checked",
		"the cart on nodes that look for damage all the time: it must not end the search"
	w.Store.CheckInterval = 3 * time.Second
	return w
}

// lateRate is in bytes a second, less than one cart. Delivery begins with a sixteenth of it.
const lateRate = 4 << 10

// LittleRoom returns the cart on a store with room for only a few hints. The store refuses further
// ones, and must not count them towards a quorum.
func LittleRoom() harness.Workload {
	w := Workload()
	w.Name, w.Doc = "cart-full", "the cart with room for few hints: what is refused must not count"
	w.Store.HintBytes = littleRoomBytes
	w.Events = []harness.Event{checker.Hinted()}
	return w
}

// littleRoomBytes is enough for hints of about five carts, or two for one owner. A partition
// causes more.
const littleRoomBytes = 4 << 10

// Set returns the experiment of 2013 with Dynamo-like stores under partitions. All clients add to
// one set by read, merge and write, with R = W = 1. With siblings no acknowledged item may be
// lost.
func Set() harness.Workload {
	w := Workload()
	w.Name, w.Doc = "set",
		"one set that everybody adds to, R = W = 1: an acknowledged add is never lost"
	w.Read, w.Write = harness.ReadOptions{R: 1}, harness.WriteOptions{W: 1}
	read, write := w.Read, w.Write
	w.Generator = setGenerator("", false)
	w.Events = nil // nothing is required: package anomaly checks the numbers
	w.Invoke = func(ctx context.Context, c harness.Client, op harness.Op) harness.Op {
		return harness.Perform(ctx, c, op, read, write)
	}
	return w
}

// LastSet returns the same where the last write wins, with R = W = 2. Concurrent adds are lost,
// and the checkers must find this.
func LastSet() harness.Workload {
	return lastSet("set-lww",
		"one set where the last write wins: must be found to lose acknowledged adds", false, false)
}

// LockedSet returns the same with a perfect lock, so that there are no concurrent adds. A
// partition still loses the items that were added on one side.
func LockedSet() harness.Workload {
	return lastSet("set-lww-locked",
		"the set where the last write wins, under a perfect lock: a partition must be found to lose adds", true, false)
}

func lastSet(name, doc string, locked, strict bool) harness.Workload {
	w := Set()
	w.Name, w.Doc = name, doc
	w.Read, w.Write = harness.ReadOptions{R: 2, Strict: strict}, harness.WriteOptions{
		W:      2,
		Strict: strict,
	}
	read, write := w.Read, w.Write
	w.Generator = setGenerator("lww/", locked)
	w.Invoke = func(ctx context.Context, c harness.Client, op harness.Op) harness.Op {
		return harness.Perform(ctx, c, op, read, write)
	}
	return w
}

// events returns what must happen in a run, or it proves little.
func events() []harness.Event {
	minority := checker.MinorityAck()
	possible := minority.Needs
	minority.Needs = func(p harness.Plan) bool { return possible(p) && splits(p) }
	return []harness.Event{checker.Hinted(), checker.SiblingsMerged(), minority, checker.CutOff()}
}

// usualW is the write quorum to assume if the plan does not set W. The plan does not know the
// store's default; Dynamo's usual W is 2 (section 6 of the paper).
const usualW = 2

// splits reports whether a partition in the plan leaves enough nodes on its smaller side to
// acknowledge a write.
func splits(p harness.Plan) bool {
	return slices.ContainsFunc(p.Schedule, func(f harness.Fault) bool {
		return f.Kind == "partition" && (f.Name == "halves" || f.Name == "minority") &&
			len(f.Nodes) >= cmp.Or(p.Write.W, usualW)
	})
}
