package checker

import (
	"cartwheel/harness/checker/availability"
	"cartwheel/harness/checker/causality"
	"cartwheel/harness/checker/datatype"
	"cartwheel/harness/checker/finalstate"
	"cartwheel/harness/checker/register"
	"cartwheel/harness/checker/replica"
	"cartwheel/harness/finding/invariantkind"
)

// A guarantee is one row of the table of guarantees: a property, and the modes that guarantee it.
type guarantee struct {
	property          string // description for docs/store/GUARANTEES.md
	checker           string // name of the checker that checks it
	kinds             []string
	modes             map[Mode]bool
	holdsWithSessions bool   // guaranteed in every mode to clients that use sessions
	needsNoRetries    bool   // guaranteed only if clients never retry a write
	note              string // conditions of the guarantee, or why it does not hold
}

var (
	allModes = map[Mode]bool{WriteBack: true, Strict: true, Weak: true, Sloppy: true, LWW: true}
	// siblingModes are the modes that keep concurrent writes.
	siblingModes  = map[Mode]bool{WriteBack: true, Strict: true, Weak: true, Sloppy: true}
	strictModes   = map[Mode]bool{WriteBack: true, Strict: true}
	writeBackOnly = map[Mode]bool{WriteBack: true}
)

// guaranteeTable is the table of guarantees. It decides which anomalies are violations, and
// docs/store/GUARANTEES.md is generated from it. Sources: section 4 of the Dynamo paper, Bailis and
// others (PBS, 2012), and Attiya, Bar-Noy and Dolev (1995) for write-back reads.
var guaranteeTable = []guarantee{
	{
		property: "a read returns only values written before it, and none whose write definitely failed",
		checker:  "sanity",
		kinds:    []string{causality.Phantom, causality.FailedVisible, causality.Future}, modes: allModes,
	},
	{
		property: "a read returns each version once", checker: "sanity",
		kinds: []string{causality.DuplicateSibling}, modes: siblingModes,
		note: "without versions there are no siblings",
	},
	{
		property: "a read returns no version together with its successor", checker: "sanity",
		kinds: []string{causality.FalseSibling, causality.OwnWriteMissing}, modes: siblingModes, needsNoRetries: true,
		note: "last-write-wins has no siblings; a retried put may be applied on two nodes, and " +
			"its successor may cover only one of them; an overwritten value may return from an old disk, like a " +
			"deleted one",
	},
	{
		property: "the same context comes with the same siblings", checker: "sanity",
		kinds: []string{causality.UnequalSiblings}, modes: siblingModes,
	},
	{
		property: "a read returns no more siblings than there were concurrent writers since the " +
			"last write that they cover", checker: "siblings",
		kinds: []string{causality.TooManySiblings}, modes: siblingModes,
	},
	{
		property: "once all faults are healed and the cluster is quiescent, the replicas of a key are equal",
		checker:  "convergence",
		kinds:    []string{finalstate.DivergentKind, finalstate.MissingReplicaKind, finalstate.StaleReplicaKind},
		modes:    allModes,
		note: "without anti-entropy, a write may stay on only some replicas if its coordinator " +
			"was killed, or if it is indeterminate and nodes or disks failed",
	},
	{
		property: "no lost writes: at the end, every acknowledged write is present or superseded",
		checker:  "lost-writes",
		kinds:    []string{replica.LostWrite}, modes: siblingModes,
		note: "while a disk that the operator has left to the cluster has the write or, for a delete, the sweep " +
			"after it. Deleted values may return if the operator keeps the data of a fenced node. A simulation " +
			"knows what the disks held. In containers, a write is " +
			"exempt if the replicas that acknowledged it later lost their disks. Last-write-wins discards other " +
			"writes by design",
	},
	{
		property: "a value removed by an acknowledged delete does not reappear, even after its " +
			"tombstone is collected", checker: "lost-writes",
		kinds: []string{replica.Resurrected}, modes: siblingModes,
		note: "under the same conditions as for lost writes",
	},
	{
		property: "an item whose add was acknowledged stays in the cart, unless a client that " +
			"saw it removes it", checker: "elements",
		kinds: []string{datatype.LostElement}, modes: siblingModes,
		note: "under the same conditions as for lost writes",
	},
	{
		property: "every item in a cart was added by a client", checker: "elements",
		kinds: []string{datatype.UnexplainedElement}, modes: allModes,
	},
	{
		property: "at the end a counter counts every acknowledged increment", checker: "counter",
		kinds: []string{datatype.LostCount}, modes: siblingModes,
		note: "under the same conditions as for lost writes",
	},
	{
		property: "a counter stays within the bounds of the attempted updates", checker: "counter",
		kinds: []string{datatype.ImpossibleCount}, modes: allModes,
	},
	{
		property: "a read counts every increment acknowledged before it began", checker: "counter",
		kinds: []string{datatype.CountBehind}, modes: strictModes,
		note: "under the same conditions as for recency",
	},
	{
		property: "a node's copy of a key never regresses",
		checker:  "copies",
		kinds:    []string{replica.CopyWentBack}, modes: siblingModes,
		note: "while the node keeps its disk and its part of the ring",
	},
	{
		property: "a node's derived data matches its records, and no record is damaged or forgotten", checker: "audits",
		kinds: []string{
			invariantkind.TreeDrift, invariantkind.DamagedRecord, invariantkind.ForgottenEvents,
			invariantkind.TombstoneLeft,
		}, modes: allModes,
		note: "as far as the store can audit itself",
	},
	{
		property: "a difference between two copies stays repaired", checker: "audits",
		kinds: []string{invariantkind.EndlessRepair}, modes: allModes,
		note: "by the node's own counters since its last start; a tombstone that not all owners " +
			"could drop is copied back, so three repairs are allowed, and one more for each lost disk",
	},
	{
		property: "every partition has N distinct owners, nodes of equal capacity own equal " +
			"shares, and all nodes agree on the layout and on who has left", checker: "audits",
		kinds: []string{
			invariantkind.DuplicateOwner, invariantkind.UnevenShares, invariantkind.OtherLayout,
			invariantkind.ForgottenMember, invariantkind.ReturnedMember,
		}, modes: allModes,
		note: "after the last membership change",
	},
	{
		property: "a node scrubs all its records, delivers all hints within its limits once " +
			"faults are healed, stops calling unresponsive peers, and throttles background work " +
			"that delays requests", checker: "audits",
		kinds: []string{
			invariantkind.HintFlood, invariantkind.WastedCalls, invariantkind.NotThrottled, invariantkind.StuckHints,
			invariantkind.HintsDroppedEarly, invariantkind.TreesUnchecked,
		}, modes: allModes,
		note: "by the node's own counters since its last start; calls and pending hints are " +
			"counted only in simulation, where a busy machine cannot delay a node",
	},
	{
		property: "a response meets its request's options, invalid requests are rejected, and " +
			"the status reported to operators is consistent", checker: "audits",
		kinds: []string{invariantkind.WrongAnswer}, modes: allModes,
	},
	{
		property: "each node keeps its data, follows the protocol, and does no unnecessary work",
		checker:  "audits", modes: allModes,
		kinds: []string{invariantkind.LostCopy, invariantkind.SkippedStep, invariantkind.NeedlessAction},
		note:  "in simulation, where a monitor sees all disks and calls",
	},
	{
		property: "a request succeeds if every possible coordinator can reach a quorum", checker: "availability",
		kinds: []string{availability.OutOfService, availability.Unavailable}, modes: allModes,
		note: "from a few seconds after the last change, and while no link or disk is degraded. " +
			"A session's previous response must have come from the same side of a partition, " +
			"and strict quorums need enough reachable owners. In containers, only a node that " +
			"serves nothing is a violation. After disks were replaced, only sloppy requests must succeed, and " +
			"a read may fail if an owner is fenced and none is intact",
	},
	{
		property: "without faults the owners serve every request, and no request waits for a timeout while enough nodes answer",
		checker:  "availability",
		kinds:    []string{availability.Detour},
		modes:    allModes,
		note: "in simulation; nodes may avoid each other for six seconds after a fault. A read that finds no " +
			"value waits for the owners until they are known to be down",
	},
	{
		property: "no valid request is rejected as invalid, and stored data can be read",
		checker:  "availability",
		kinds:    []string{availability.WronglyRejected}, modes: allModes,
		note: "until the first disk fault, and only if clients do not mix up contexts",
	},
	{
		property: "a client with client-side routing learns of membership changes",
		checker:  "availability",
		kinds:    []string{availability.Misrouted}, modes: allModes,
		note: "no write sent twelve seconds or more after the last fault or change may be forwarded",
	},
	{
		property: "a strict request is acknowledged only if enough owners are reachable",
		checker:  "availability",
		kinds:    []string{availability.AckedWithoutQuorum}, modes: allModes,
		note: "if membership does not change",
	},
	{
		property: "a write with the context of another key is refused", checker: "contexts",
		kinds: []string{causality.ForeignContext}, modes: allModes,
		note: "in workloads that mix up contexts on purpose",
	},
	{
		property: "recency: a read sees every write acknowledged before it began",
		checker:  "recency",
		kinds:    []string{causality.Stale}, modes: strictModes,
		note: "only if every read quorum intersects every write quorum. It holds if a node is restored from a backup " +
			"or loses its database. A node notices a wiped disk only once it reaches a peer, and a snapshot late or never",
	},
	{
		property: "read your writes: a session sees its own acknowledged writes",
		checker:  "sessions",
		kinds:    []string{causality.OwnWriteUnread}, modes: strictModes, holdsWithSessions: true,
		note: "under the same conditions as for recency",
	},
	{
		property: "monotonic reads: a session sees no less than it saw before", checker: "sessions",
		kinds: []string{causality.ReadWentBack}, modes: writeBackOnly, holdsWithSessions: true,
		note: "a read may see a write that has reached one replica, and the next read miss that replica",
	},
	{
		property: "monotonic writes: a client that sees a session's write also sees its earlier acknowledged writes",
		checker:  "sessions",
		kinds:    []string{causality.WriteOvertaken},
		note:     "a blind write does not include earlier writes",
	},
	{
		property: "writes follow reads: a client that sees a session's write also sees what the session had read",
		checker:  "sessions",
		kinds:    []string{causality.ReadOvertaken},
		note:     "a write depends only on what its context covers",
	},
	{
		property: "causal visibility: a client that sees a write also sees its causal " +
			"dependencies, on every key", checker: "causal",
		kinds: []string{causality.CausalityBroken},
		note:  "keys are replicated independently",
	},
	{
		property: "siblings are linearizable: one order explains what all reads of a key showed",
		checker:  "mvr",
		kinds:    []string{causality.IncomparableReads, causality.Inversion},
		note:     "two concurrent reads may each see one of two concurrent writes, whatever the quorum",
	},
	{
		property: "a register is 2-atomic: a read shows the newest value or the one before",
		checker:  "staleness",
		kinds:    []string{register.NotTwoAtomic}, modes: strictModes,
		note: "with one writer per key, which abandons the key after an indeterminate put",
	},
	{
		property: "a register is linearizable", checker: "linearizable",
		kinds: []string{register.NotLinearizable, register.SiblingsInRegister}, modes: writeBackOnly,
		note: "with one writer per key, which abandons the key after an indeterminate put",
	},
	{
		property: "a sloppy read returns the writes that the same nodes acknowledged a second earlier",
		checker:  "availability",
		kinds:    []string{availability.HiddenWrite}, modes: siblingModes,
		note: "checked in a simulation, during the fault `operator=intervention`",
	},
}
