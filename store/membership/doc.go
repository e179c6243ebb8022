// Package membership takes a node through changes of the cluster's layout. It stores the node's
// history of layouts and carries out the steps that package transition asks for.
//
// Only the [Keeper] changes the node's history. It writes each change to disk before anybody sees
// it, because other nodes rely on the progress that a node reports, and a crash must not undo it.
//
// The [Driver] watches the history and does the next step of a change:
//
//   - ack: wait until writes that began without the new version have ended;
//   - sync: copy the data of new partitions;
//   - sync-ack: wait until reads of older versions have ended, and hand over data that the node
//     gives up.
//
// No step depends on a timeout. A step that fails is tried again.
//
// A [Planner] stages an operator's requests until they are committed as one change. Nodes join or
// leave only by such a change, never because they are up or down (Dynamo paper, section 4.8.1).
//
// All types are safe for concurrent use.
package membership
