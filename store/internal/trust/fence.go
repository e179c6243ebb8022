package trust

// Data is what a node knows about the records and hints on a disk. The node may be a member, or
// wait to join.
type Data struct {
	MissedSweep   bool // the cluster may have collected tombstones without this disk
	EarlierWrites bool // the disk may have writes from before that sweep
	Removed       bool // the node was removed, so the members refuse its data anyway
	SoleCopies    bool // the node may have acknowledged writes that no other node had stored
	OthersIntact  bool // all other members have just answered that they lack nothing
}

// A Verdict says what becomes of a node's data.
type Verdict int

// The values of Verdict.
const (
	Use     Verdict = iota // it cannot bring deleted values back
	Fence                  // it may have deleted values, but also the only copy of a write
	Discard                // it may have deleted values, and other members have all else
)

// DecideFencing decides whether data is fenced, and whether the node may discard it without an
// operator.
//
// A write that was acknowledged with this disk is on another member too, unless it is a sole copy.
// That member still has the write if it is intact. Otherwise nobody can tell the only copy of a
// write from a value that was deleted.
func DecideFencing(d Data) Verdict {
	switch {
	case !d.MissedSweep || !d.EarlierWrites || d.Removed:
		return Use
	case d.OthersIntact && !d.SoleCopies:
		return Discard
	}
	return Fence
}
