// Package timeline interprets the faults of a history. Checkers ask it what a fault may have done,
// so that they all give the same answer.
//
// A [Window] is one fault with the times from its evidence, and [Faults] are those of a run. They
// answer three questions:
//
//   - May this write be lost? See [Loss], [Faults.DiskLosses], [Faults.MayHaveMissedReplica] and
//     [Faults.LossOfAllCopies]. The reference store reports where a write is, so [Faults.LostDisks] and
//     [Faults.MayHaveStoppedPropagation] can be more exact.
//   - Must this node serve? [Faults.SteadyPeriods] has the members of each moment, and a [Reach]
//     says which of them could reach each other. Failure detection takes seconds, and
//     [Timeline.Stable] allows for that.
//   - Can this clock be trusted? See [Clocks].
//
// An answer is often a list of [Spans], each of which ends when its cause has ended. A fault whose
// injection failed counts as a cause, because it may have had effects. A fault whose heal failed
// never ends.
package timeline
