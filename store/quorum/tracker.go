package quorum

import (
	"fmt"
	"slices"

	"cartwheel/store"
)

// A Verdict says whether the replies so far decide a request.
type Verdict uint8

// Verdicts. They are about the nodes that were asked so far: if a further one is asked, Lost can
// turn into Pending.
const (
	Pending Verdict = iota // more replies may decide it
	Reached                // enough distinct nodes acknowledged
	Lost                   // the outstanding requests cannot complete the quorum
)

// String returns "pending", "reached" or "lost".
func (v Verdict) String() string { return [...]string{"pending", "reached", "lost"}[v] }

// Conditions are what a request asks for. All of them must be met.
type Conditions struct {
	Acks   int // nodes that count under the mode: R, or W or DW; 1 to the number of owners
	Owners int // owners that acknowledge themselves: PR or PW; 0 to their number
	Nodes  int // distinct nodes of any kind: node confirms; 0 to the number of owners
	// AbsentEnough applies to reads in which "not found" is not an acknowledgement. After this
	// many such answers, the read stops waiting for a node that has the key. With 0 it waits for
	// all nodes.
	AbsentEnough int
}

// Within caps the conditions at n owners. After a cluster has grown, a quorum can be larger than
// an older layout's number of owners.
func (c Conditions) Within(n int) Conditions {
	return Conditions{
		Acks: min(c.Acks, n), Owners: min(c.Owners, n), Nodes: min(c.Nodes, n),
		AbsentEnough: min(c.AbsentEnough, n/2+1),
	}
}

// A Tracker counts the replies of one request.
type Tracker struct {
	want   Conditions
	mode   store.Mode
	owners []store.NodeID
	// Quorums are small, so slices are faster than maps.
	outstanding []store.NodeID // one entry for each request outstanding
	acked       []store.NodeID // a node appears at most once in acked and absent together
	absent      []store.NodeID // nodes that answered "not found"
}

// New returns a tracker of the conditions. In strict mode only the owners count toward Acks, in
// sloppy mode any node. It panics if a condition is out of its range: the coordinator checks the
// options of a request before.
func New(want Conditions, mode store.Mode, owners []store.NodeID) *Tracker {
	n := len(owners)
	if want.Acks < 1 || want.Acks > n || want.Owners < 0 || want.Owners > n || want.Nodes < 0 ||
		want.Nodes > n || want.AbsentEnough < 0 {
		panic(fmt.Sprintf("quorum: want %+v of %d", want, n))
	}
	return &Tracker{want: want, mode: mode, owners: owners}
}

// Asked notes that a request went out to the node.
func (t *Tracker) Asked(n store.NodeID) { t.outstanding = append(t.outstanding, n) }

// Acked records the node's acknowledgement.
func (t *Tracker) Acked(n store.NodeID) {
	t.markAnswered(n)
	if slices.Contains(t.acked, n) {
		return
	}
	t.acked = append(t.acked, n)
	t.absent = removeFirst(t.absent, n)
}

// Absent records a "not found" answer that does not count as an acknowledgement.
func (t *Tracker) Absent(n store.NodeID) {
	t.markAnswered(n)
	if !slices.Contains(t.acked, n) && !slices.Contains(t.absent, n) {
		t.absent = append(t.absent, n)
	}
}

// Failed records that the node returned an error or was given up on.
func (t *Tracker) Failed(n store.NodeID) { t.markAnswered(n) }

func (t *Tracker) markAnswered(n store.NodeID) { t.outstanding = removeFirst(t.outstanding, n) }

// removeFirst removes the first occurrence of n from a list.
func removeFirst(list []store.NodeID, n store.NodeID) []store.NodeID {
	if i := slices.Index(list, n); i >= 0 {
		return slices.Delete(list, i, i+1)
	}
	return list
}

func (t *Tracker) isOwner(n store.NodeID) bool { return slices.Contains(t.owners, n) }
func (t *Tracker) countsTowardQuorum(n store.NodeID) bool {
	return t.mode != store.Strict || t.isOwner(n)
}

// A nodeCounts counts distinct nodes toward each of the three conditions.
type nodeCounts struct{ acks, owners, nodes int }

// tallyNodes tallies the nodes that acknowledged. The flags add those that answered "not found" and
// those with a request outstanding.
func (t *Tracker) tallyNodes(absent, outstanding bool) (c nodeCounts) {
	add := func(n store.NodeID) {
		c.nodes++
		if t.countsTowardQuorum(n) {
			c.acks++
		}
		if t.isOwner(n) {
			c.owners++
		}
	}

	for _, n := range t.acked {
		add(n)
	}
	if absent {
		for _, n := range t.absent {
			add(n)
		}
	}

	if outstanding {
		for i, n := range t.outstanding {
			if !slices.Contains(t.outstanding[:i], n) && !slices.Contains(t.acked, n) &&
				!(absent && slices.Contains(t.absent, n)) {
				add(n)
			}
		}
	}
	return c
}

func (t *Tracker) isMet(c nodeCounts) bool {
	return c.acks >= t.want.Acks && c.owners >= t.want.Owners && c.nodes >= t.want.Nodes
}

// Missing returns how many more nodes must be asked for the quorum to be reachable. It is never
// negative.
func (t *Tracker) Missing() int {
	c := t.tallyNodes(true, true)
	return max(0, t.want.Acks-c.acks, t.want.Owners-c.owners, t.want.Nodes-c.nodes)
}

// Shortfall describes the first unmet condition with the fields of a store.QuorumError: what is
// counted, the current count and the required count.
func (t *Tracker) Shortfall() (counted string, have, need int) {
	c := t.tallyNodes(true, false)
	switch {
	case c.acks >= t.want.Acks && c.owners < t.want.Owners:
		return "owners", c.owners, t.want.Owners
	case c.acks >= t.want.Acks && c.nodes < t.want.Nodes:
		return "nodes", c.nodes, t.want.Nodes
	}
	return "replicas", c.acks, t.want.Acks
}

// Verdict says whether the request is decided.
func (t *Tracker) Verdict() Verdict {
	enough := t.want.AbsentEnough > 0 && len(t.absent) >= t.want.AbsentEnough
	switch {
	case t.isMet(t.tallyNodes(false, false)):
		return Reached
	case (enough || len(t.outstanding) == 0) && t.isMet(t.tallyNodes(true, false)):
		// All nodes have answered, or enough lack the key to treat it as absent.
		return Reached
	case t.Missing() > 0:
		return Lost
	}
	return Pending
}
