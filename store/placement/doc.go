// Package placement tracks which layouts requests use during a membership change.
//
// Every request takes one [transition.History] when it begins, and uses it until it ends. A
// [Placement] hands out the history and counts the requests that use each version. Two steps of a
// change have to wait until no request uses an older one (ack and sync-ack, see package
// transition). Package transition decides what to do; this package only waits.
package placement
