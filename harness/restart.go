package harness

import "time"

// A RestartPolicy limits how long a [Nemesis] retries a node that does not start. The runner sets
// it, because it knows the store's time limits and the other faults. A node always gets three
// tries. All fields are required.
type RestartPolicy struct {
	Limit time.Duration // from the first failure until the last try

	Interrupted func() bool // reports that the run was interrupted, which ends the Limit early
	IsHopeless  func() bool // reports that tries beyond those three would fail, too
	OnGiveUp    func()      // is called when a node has had its tries
}
