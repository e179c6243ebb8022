package harness

// The names in this file belong to the reference store: only its target, its workloads and its
// checkers use them. They are in this package because releases have exported them from here.

// Episode is a function of the reference store: a model-based test sequence of calls to its client
// library. Action is the theme, and Element the seed of the calls.
const Episode = "episode"

// Themes of episodes.
const (
	OfKeys    = "keys"    // gets, puts, deletes and listings
	OfTime    = "time"    // the same where values expire or the last write wins, by nodes' clocks
	OfValues  = "values"  // carts, sets, counters and registers
	OfOptions = "options" // of requests, buckets and nodes
)

// Themes lists the themes of episodes.
func Themes() []string { return []string{OfKeys, OfTime, OfValues, OfOptions} }

// Kinds of invariant violations that the reference store's audits, monitor and model report.
const (
	TreeDrift     = "tree-drift"     // a hash tree does not match the records below it
	DamagedRecord = "damaged-record" // the stored bytes cannot be what was written
	// a tombstone that should have been collected: nothing holds it, but it is still there after
	// several searches
	TombstoneLeft = "tombstone-left"
	// peers know events of this node that the node itself has forgotten
	Amnesia       = "amnesia"
	EndlessRepair = "endless-repair" // it repairs the same difference again and again

	TwiceOwner = "twice-owner" // a partition has fewer distinct owners than replicas
	// one of several nodes of equal capacity owns more than its share
	UnevenShares = "uneven-shares"
	OtherLayout  = "other-layout" // it uses another layout of the cluster than its peers
	// it counts a node as a member although it knows that the node was removed
	ReturnedMember = "returned-member"
	// it has forgotten that a member left, and would accept it again
	ForgottenMember = "forgotten-member"

	HintFlood   = "hint-flood"   // it sent more hints to one node at the same time than allowed
	WastedCalls = "wasted-calls" // it kept calling a peer that did not answer
	Unchecked   = "unchecked"    // it gave up comparing its hash trees with its records
	// it dropped hints that one of their owners had not acknowledged
	AstrayHints = "astray-hints"
	// hints still wait for a peer although the peer has been up for long
	StuckHints = "stuck-hints"
	// background work did not slow down while clients' requests were late
	Starved = "starved"
	// an answer, at any time of the run, that contradicts its request or another answer; the
	// violation names the node that gave it
	WrongAnswer = "wrong-answer"

	// A monitor of a simulated cluster sees these, at any time of the run. They name the node, too.

	LostCopy  = "lost-copy" // a node lacks what it has acknowledged, or deleted it too early
	Neglected = "neglected" // a node left out a step, although nothing kept it from that
	Needless  = "needless"  // a node refused, waited, sent or complained without a cause
)
