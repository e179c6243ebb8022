package invariantkind

// Kinds of invariant violations that the reference store's audits, monitor and model report.
const (
	TreeDrift     = "tree-drift"     // a hash tree does not match the records below it
	DamagedRecord = "damaged-record" // a stored record is corrupt
	// a tombstone is eligible for garbage collection, but still exists after several scans
	TombstoneLeft = "tombstone-left"
	// peers know events of this node that the node itself has forgotten
	ForgottenEvents = "amnesia"
	EndlessRepair   = "endless-repair" // the node repairs the same difference repeatedly

	DuplicateOwner = "twice-owner" // a partition has fewer distinct owners than replicas
	// one of several nodes of equal capacity owns more than its share
	UnevenShares = "uneven-shares"
	OtherLayout  = "other-layout" // the node's cluster layout differs from its peers'
	// the node counts another as a member although it knows of its removal
	ReturnedMember = "returned-member"
	// the node has forgotten that a member left, and would accept it again
	ForgottenMember = "forgotten-member"

	HintFlood      = "hint-flood"   // the node exceeded the limit of concurrent hints to one peer
	WastedCalls    = "wasted-calls" // the node kept calling a peer that did not answer
	TreesUnchecked = "unchecked"    // the node stopped verifying its hash trees against its records
	// the node dropped hints that one of their owners had not acknowledged
	HintsDroppedEarly = "astray-hints"
	// hints still wait for a peer although the peer has been up for long
	StuckHints = "stuck-hints"
	// background work did not slow down while clients' requests were late
	NotThrottled = "starved"
	// an answer, at any time of the run, that contradicts its request or another answer; the
	// violation names the node that gave it
	WrongAnswer = "wrong-answer"

	// The monitor of a simulated cluster detects the next three at any time of the run, and names
	// the node.

	LostCopy       = "lost-copy" // a node lacks what it has acknowledged, or deleted it too early
	SkippedStep    = "neglected" // a node skipped a required step without a reason
	NeedlessAction = "needless"  // a node refused, waited, sent or warned without a cause
)
