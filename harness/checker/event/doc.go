// Package event counts the events that a run needs for its verdict to be meaningful: hinted
// handoff, repairs, siblings, and writes on the minority side of a partition. Each event also
// defines the plans under which it is required.
package event
