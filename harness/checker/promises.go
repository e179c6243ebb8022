package checker

import (
	"cartwheel/harness"
)

// A promise is a row of the table: what a store may be held to, in which modes.
type promise struct {
	property   string // the property, in a clause
	checker    string // who looks
	kinds      []string
	modes      map[Mode]bool
	sessions   bool   // clients with sessions see to it in every mode
	unrepeated bool   // only where clients make every write once
	note       string // why not, or on what condition
}

var (
	allModes = map[Mode]bool{WriteBack: true, Strict: true, Weak: true, Sloppy: true, LWW: true}
	// all that keep concurrent writes
	siblingModes  = map[Mode]bool{WriteBack: true, Strict: true, Weak: true, Sloppy: true}
	strictModes   = map[Mode]bool{WriteBack: true, Strict: true}
	writeBackOnly = map[Mode]bool{WriteBack: true}
)

// promises is the table from which docs/GUARANTEES.md is made and by which every checker
// decides what to assert. The reasons are those of section 4 of the paper, of Bailis and
// others (PBS, 2012) and of Attiya, Bar-Noy and Dolev (1995) for writing back.
var promises = []promise{
	{
		property: "a read shows only values that were written before it, none that certainly failed",
		checker:  "sanity",
		kinds:    []string{Phantom, FailedVisible, Future}, modes: allModes,
	},
	{
		property: "a read shows each version once", checker: "sanity",
		kinds: []string{DuplicateSibling}, modes: siblingModes,
		note: "without versions there are no siblings",
	},
	{
		property: "a read shows no version beside its successor", checker: "sanity",
		kinds: []string{FalseSibling, OwnWriteMissing}, modes: siblingModes, unrepeated: true,
		note: "as above; a put that is repeated may be made on two nodes, and its successor has seen one of them",
	},
	{
		property: "the same context comes with the same siblings", checker: "sanity",
		kinds: []string{UnequalSiblings}, modes: siblingModes,
	},
	{
		property: "a read shows no more siblings than there were concurrent writers since the last write that they cover", checker: "siblings",
		kinds: []string{TooManySiblings}, modes: siblingModes,
	},
	{
		property: "once all faults are healed and the cluster is quiescent, the replicas of a key are equal",
		checker:  "convergence",
		kinds:    []string{Divergent, MissingReplica, StaleReplica}, modes: allModes,
		note: "where nodes do not compare what they hold, a write whose coordinator was killed, or of unknown outcome if nodes or disks failed, may stay on some of them",
	},
	{
		property: "an acknowledged write is at the end present or superseded by what is present",
		checker:  "lost-writes",
		kinds:    []string{LostWrite}, modes: siblingModes,
		note: "while no more than W-1 disks are lost: a write is not checked if the disks of all copies that its acknowledgement counted were lost later, or all but one and a file of that, or a file of each while other faults hindered repair; last-write-wins discards other writes by design",
	},
	{
		property: "what an acknowledged delete has removed does not come back, also when its tombstone has been collected", checker: "lost-writes",
		kinds: []string{Resurrected}, modes: siblingModes,
		note: "as above",
	},
	{
		property: "an acknowledged addition to a cart is at the end in it, unless a client that saw it removed it", checker: "elements",
		kinds: []string{LostElement}, modes: siblingModes,
		note: "as above",
	},
	{
		property: "what is in a cart was added by somebody", checker: "elements",
		kinds: []string{UnexplainedElement}, modes: allModes,
	},
	{
		property: "at the end a counter counts every acknowledged increment", checker: "counter",
		kinds: []string{LostCount}, modes: siblingModes,
		note: "as above",
	},
	{
		property: "a counter never shows more than was attempted, nor less", checker: "counter",
		kinds: []string{ImpossibleCount}, modes: allModes,
	},
	{
		property: "a read counts every increment acknowledged before it began", checker: "counter",
		kinds: []string{CountBehind}, modes: strictModes,
		note: "as recency",
	},
	{
		property: "a node's copy of a key never regresses",
		checker:  "copies",
		kinds:    []string{CopyWentBack}, modes: siblingModes,
		note: "while the node keeps its disk and its part of the ring",
	},
	{
		property: "a node's derived data matches its records, and no record is damaged or forgotten", checker: "audits",
		kinds: []string{
			harness.TreeDrift, harness.DamagedRecord, harness.Amnesia,
			harness.TombstoneLeft,
		}, modes: allModes,
		note: "as far as the store can audit itself",
	},
	{
		property: "a difference between two copies stays repaired", checker: "audits",
		kinds: []string{harness.EndlessRepair}, modes: allModes,
		note: "by the node's own counters since its last start; a tombstone that not all owners could drop is copied back, so a few repetitions are allowed",
	},
	{
		property: "every partition has N distinct owners, nodes of equal capacity own alike, all nodes go by one layout and know who has left", checker: "audits",
		kinds: []string{
			harness.TwiceOwner, harness.UnevenShares, harness.OtherLayout,
			harness.ForgottenMember, harness.ReturnedMember,
		}, modes: allModes,
		note: "after the last change of the members",
	},
	{
		property: "a node goes through all of its records, delivers its hints when all is well, to all whom they are for and no more at a time than it may, stops calling peers that do not answer, and slows background work down that makes requests late", checker: "audits",
		kinds: []string{
			harness.HintFlood, harness.WastedCalls, harness.Starved, harness.StuckHints,
			harness.AstrayHints, harness.Unchecked,
		}, modes: allModes,
		note: "by the node's own counters since its last start; calls and hints that wait are counted in simulation, where no busy machine keeps a node from running",
	},
	{
		property: "an answer meets what its request asked for, wrong requests are refused, and the status reported to operators is consistent", checker: "audits",
		kinds: []string{harness.WrongAnswer}, modes: allModes,
	},
	{
		property: "each node keeps its copies, does its part of the protocol, and does no more",
		checker:  "audits", modes: allModes,
		kinds: []string{harness.LostCopy, harness.Neglected, harness.Needless},
		note:  "in simulation, where a monitor sees all disks and calls",
	},
	{
		property: "a request is served where each node that may come to coordinate it hears as many as it asks for", checker: "availability",
		kinds: []string{OutOfService, Unavailable}, modes: allModes,
		note: "some seconds after the last change, and while no link or disk is merely bad; a session where its answer before came from the same side; strict quorums where enough owners are reached; in containers only a node that serves nothing counts",
	},
	{
		property: "without faults the owners serve every request, and no request waits for a timeout while enough nodes answer",
		checker:  "availability",
		kinds:    []string{Detour}, modes: allModes,
		note: "in simulation; nodes may avoid each other for six seconds after a fault",
	},
	{
		property: "no request is called wrong that is not, and what was stored can be read",
		checker:  "availability",
		kinds:    []string{Blamed}, modes: allModes,
		note: "before a disk had a fault, and where clients mix no contexts up",
	},
	{
		property: "a client that routes by itself learns of a change of members",
		checker:  "availability",
		kinds:    []string{Misrouted}, modes: allModes,
		note: "where clients route: no write is forwarded that was sent twelve seconds or more after the last fault or change",
	},
	{
		property: "a strict request is acknowledged only where so many owners can be reached",
		checker:  "availability",
		kinds:    []string{AckedShort}, modes: allModes,
		note: "where the members do not change",
	},
	{
		property: "a write with the context of another key is refused", checker: "contexts",
		kinds: []string{ForeignContext}, modes: allModes,
		note: "where clients mix contexts up on purpose",
	},
	{
		property: "recency: a read sees every write acknowledged before it began",
		checker:  "recency",
		kinds:    []string{Stale}, modes: strictModes,
		note: "only where every read quorum meets every write quorum, and no node runs on an old copy of its disk",
	},
	{
		property: "read your writes: a session sees its own acknowledged writes",
		checker:  "sessions",
		kinds:    []string{OwnWriteUnread}, modes: strictModes, sessions: true,
		note: "as recency",
	},
	{
		property: "monotonic reads: a session sees no less than it saw before", checker: "sessions",
		kinds: []string{ReadWentBack}, modes: writeBackOnly, sessions: true,
		note: "a read may see a write that has reached one replica, and the next read miss that replica",
	},
	{
		property: "monotonic writes: who sees a session's write sees its acknowledged ones before",
		checker:  "sessions",
		kinds:    []string{WriteOvertaken},
		note:     "a blind write does not carry those before it",
	},
	{
		property: "writes follow reads: who sees a session's write sees what the session had read",
		checker:  "sessions",
		kinds:    []string{ReadOvertaken},
		note:     "only what the write's context covers follows it",
	},
	{
		property: "causal visibility: who sees a write sees all that its writer could know of, on every key", checker: "causal",
		kinds: []string{CausalityBroken},
		note:  "keys are replicated apart from each other",
	},
	{
		property: "siblings are linearizable: one order explains what all reads of a key showed",
		checker:  "mvr",
		kinds:    []string{IncomparableReads, Inversion},
		note:     "two concurrent reads may each see one of two concurrent writes, whatever the quorum",
	},
	{
		property: "a register is 2-atomic: a read shows the newest value or the one before",
		checker:  "staleness",
		kinds:    []string{NotTwoAtomic}, modes: strictModes,
		note: "with one writer a key, who leaves a key alone after a put of unknown outcome",
	},
	{
		property: "a register is linearizable", checker: "linearizable",
		kinds: []string{NotLinearizable, SiblingsInRegister}, modes: writeBackOnly,
		note: "with one writer a key, who leaves a key alone after a put of unknown outcome",
	},
}
