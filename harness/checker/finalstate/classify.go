package finalstate

import (
	"slices"
	"time"

	"cartwheel/harness"
)

// A Class says what the last round of final reads shows about a key.
type Class int

// Classes. A key gets the first one that fits.
const (
	Lost        Class = iota + 1 // all answers lack an acknowledged write
	Resurrected                  // some answers show a value that an acknowledged delete has removed
	Stale                        // some answers lack an acknowledged write, and others lack none
	Changing                     // the answers differ, but indeterminate writes explain that
	Divergent                    // the answers differ in another way
	Unread                       // a read has failed, or there was none
	Converged
)

// An Adapter knows the reads R and the writes W of one key.
type Adapter[R, W any] interface {
	Outcome(read R) Outcome
	AreEqual(a, b R) bool
	// MissingWrites returns the acknowledged writes that some of these successful reads lack.
	MissingWrites(reads []R) []MissingWrite[R, W]
	// LateWritesExplain reports whether a single copy could have given these answers in this order,
	// if indeterminate writes took effect between them.
	LateWritesExplain(reads []R) bool
	// IsWritten reports whether any write of the key may have taken effect.
	IsWritten() bool
	// HasPartialWrite reports whether a write that may still decide the key's value [MayBePartial].
	HasPartialWrite() bool
	// IsPartial reports that of a missing write.
	IsPartial(write W) bool
}

// An Outcome is what is known of a final read apart from its answer.
type Outcome struct {
	ID   int // distinguishes the reads of a key
	Node harness.NodeID
	OK   bool
	End  time.Duration // only if it has succeeded
}

// A MissingWrite is an acknowledged write that some reads neither show nor show a successor of.
type MissingWrite[R, W any] struct {
	Write W
	From  []R
	// IsUndoneDelete is set if the write is a delete, and a read shows a value that it has removed.
	IsUndoneDelete bool
}

// A Key is the final state of a key. Its fields describe the last round.
type Key[R, W any] struct {
	Class   Class
	Reads   []R // those that have succeeded
	Failed  []R
	Lagging []R // the reads that lack an acknowledged write
	Missing []MissingWrite[R, W]
	Differ  bool

	adapter Adapter[R, W]
	rounds  [][]R
}

// AppendRead adds a final read with the invocation inv to the rounds of its key. A round begins when
// a node is read again, except by a [harness.RepeatedRead].
func AppendRead[R any](rounds [][]R, read R, inv *harness.Op, nodeOf func(R) harness.NodeID) [][]R {
	last := len(rounds) - 1
	isOfSameNode := func(earlier R) bool { return nodeOf(earlier) == inv.Node }
	if last < 0 || inv.Element != harness.RepeatedRead && slices.ContainsFunc(rounds[last], isOfSameNode) {
		return append(rounds, []R{read})
	}

	rounds[last] = append(rounds[last], read)
	return rounds
}

// Classify returns the final state of a key with these rounds of final reads.
func Classify[R, W any](a Adapter[R, W], rounds [][]R) Key[R, W] {
	k := Key[R, W]{adapter: a, rounds: rounds}
	k.Reads, k.Failed = k.readsOfLastRounds(1)
	k.Differ = slices.ContainsFunc(k.Reads, func(r R) bool { return !a.AreEqual(r, k.Reads[0]) })
	k.Missing = a.MissingWrites(k.Reads)
	for _, r := range k.Reads {
		if k.isLagging(r) {
			k.Lagging = append(k.Lagging, r)
		}
	}

	switch {
	case slices.ContainsFunc(k.Missing, k.IsLost):
		k.Class = Lost
	case slices.ContainsFunc(k.Missing, func(m MissingWrite[R, W]) bool { return m.IsUndoneDelete }):
		k.Class = Resurrected
	case k.Differ && len(k.Lagging) > 0 && len(k.Lagging) < len(k.Reads):
		k.Class = Stale
	case k.Differ && k.mayBeChanging():
		k.Class = Changing
	case k.Differ:
		k.Class = Divergent
	case !k.AllAnswered():
		k.Class = Unread
	default:
		k.Class = Converged
	}
	return k
}

func (k Key[R, W]) readsOfLastRounds(count int) (succeeded, failed []R) {
	for _, round := range k.rounds[max(0, len(k.rounds)-count):] {
		for _, r := range round {
			if k.adapter.Outcome(r).OK {
				succeeded = append(succeeded, r)
			} else {
				failed = append(failed, r)
			}
		}
	}
	return succeeded, failed
}

func (k Key[R, W]) isLagging(read R) bool {
	isRead := func(r R) bool { return k.adapter.Outcome(r).ID == k.adapter.Outcome(read).ID }
	return slices.ContainsFunc(k.Missing, func(m MissingWrite[R, W]) bool {
		return slices.ContainsFunc(m.From, isRead)
	})
}

// mayBeChanging looks at two rounds, because nodes that really differ show that in the second one,
// which goes back to an answer of the first.
func (k Key[R, W]) mayBeChanging() bool {
	reads, _ := k.readsOfLastRounds(2)
	return k.adapter.LateWritesExplain(reads)
}

// AllAnswered reports whether the key was read, and no read of the last round has failed.
func (k Key[R, W]) AllAnswered() bool { return len(k.Reads) > 0 && len(k.Failed) == 0 }

// IsLost reports whether every answer lacks the write.
func (k Key[R, W]) IsLost(m MissingWrite[R, W]) bool { return len(m.From) == len(k.Reads) }

// Losses returns the missing writes that violate durability. If the store never repairs its
// replicas, one of them may rightly keep a deleted value of a disturbed key, or have the only copy
// of its write.
func (k Key[R, W]) Losses(repairs bool) []MissingWrite[R, W] {
	return slices.DeleteFunc(slices.Clone(k.Missing), func(m MissingWrite[R, W]) bool {
		if k.MustConverge(repairs) {
			return !k.IsLost(m) && !m.IsUndoneDelete
		}
		return !k.IsLost(m) || !k.AllAnswered()
	})
}

// IsSettled reports whether the key is in a state that the store promises to reach.
func (k Key[R, W]) IsSettled(repairs bool) bool {
	return k.Class == Converged || !k.MustConverge(repairs) && k.Class != Lost && k.AllAnswered()
}

// convergedAt returns the end of the round from which on the key has stayed converged. isLate is
// false if that is the first round, before which the key may have converged at any time.
func (k Key[R, W]) convergedAt() (at time.Duration, isLate bool) {
	for k.Class == Converged {
		at = k.adapter.Outcome(k.Reads[len(k.Reads)-1]).End
		if len(k.rounds) == 1 {
			return at, false
		}
		k = Classify(k.adapter, k.rounds[:len(k.rounds)-1])
	}
	return at, true
}
