// Package reap garbage-collects tombstones and prunes version vectors.
//
// A tombstone keeps older versions of its key from coming back. It may be deleted only when no
// older version is left anywhere: on an owner, in a hint, in a message in flight, or on the disk
// of a former owner. An entry in the version vector of a live key does the same for the older
// versions of its actor. Age alone is never a reason to delete either.
//
// The first owner of a partition collects in these steps. Each of them may be interrupted:
//
//  1. Confirm. Every owner has the same record on disk, with only tombstones and values that have
//     expired by that owner's clock, too. For a vector entry: every owner has it on disk with the
//     same counter and without a version of its actor, and is not itself the actor.
//  2. Sweep. Append a version of the layout with the same owners (see [transition.History.Sweep]).
//     When it has settled, every member has finished its earlier writes, and replicas refuse
//     messages of such writes that arrive late.
//  3. Ready. Every member has held no hints since then, and no records of partitions that it does
//     not own.
//  4. Sweep again. A rolled-back disk is detected because it lacks the note of a sweep (see
//     [transition.History.Outdated]). An image of a disk that has the note of the first sweep may
//     be older than step 3. One with the note of the second is not.
//  5. Drop. Every owner deletes the record if it has not changed, or prunes the entry if it is
//     still in the vector.
//
// An unreachable member delays all this, and so does a change of the layout. If the change moves
// the partition, the reaper starts again. If only some owners have deleted a record or pruned an
// entry, anti-entropy restores it from the others, and a later round collects it. New writes of a
// deleted key are safe, even with an old context: a node never uses an event number twice, so an
// old tombstone cannot cover a new event.
//
// An actor is retired when its node was removed or uses a newer actor for the key (see
// [storage.Retired]). Pruning an actor that is not retired would only cause a false report of
// forgotten events: its next event adds the entry again. Clients may still hold pruned entries. In
// the context of a write they do no harm, and for the floors of sessions the owners keep a list of
// them.
//
// Garage collects in the same two steps, confirm and drop, without sweeps but after a day. Riak
// and Cassandra only wait.
package reap
