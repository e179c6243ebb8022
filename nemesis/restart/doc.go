// Package restart limits how often and how long a node that does not start is started again.
//
// The runner knows the store's times and the other faults, and the nemesis starts the nodes. So
// the runner passes a [Policy] like a deadline, in the context of a heal.
package restart
