package monitor

import "cartwheel/harness"

// An invariant is something that must hold on every node. Findings print its name. Its kind is the
// kind of anomaly in verdicts.
type invariant struct{ name, kind string }

// A node keeps its data.
var (
	// What a node acknowledges is on its disk.
	durableAcks = invariant{"durable-acks", harness.LostCopy}
	// A record or hint is never replaced by one that knows less.
	copiesOnlyGrow = invariant{"copies-only-grow", harness.LostCopy}
	// A copy is deleted only when its owners have it.
	handoffBeforeDelete = invariant{"handoff-before-delete", harness.LostCopy}
	// Damage is noticed, and repaired from all other owners.
	damageIsRepaired = invariant{"damage-is-repaired", harness.LostCopy}
	// A backup has all that the node had, and gives a new identity.
	backupsRestore = invariant{"backups-restore", harness.LostCopy}
	// A tombstone stays as long as a value could come back.
	tombstonesOutliveValues = invariant{"tombstones-outlive-values", harness.LostCopy}
	// Pruned entries of vectors move with their records.
	prunedEntriesSurvive = invariant{"pruned-entries-survive", harness.LostCopy}
	// A node keeps the newest layout, and an operator's change.
	layoutsOnlyAdvance = invariant{"layouts-only-advance", harness.LostCopy}
)

// What a node says is right.
var (
	// A node's answers to other nodes agree with its disk.
	answersMatchDisk = invariant{"answers-match-disk", harness.WrongAnswer}
	// A request counts only the answers that its options allow.
	quorumsAreMet = invariant{"quorums-are-met", harness.WrongAnswer}
	// A reply says how its request was served.
	truthfulReplies = invariant{"truthful-replies", harness.WrongAnswer}
	// What a node tells an operator is true.
	truthfulStatus = invariant{"truthful-status", harness.WrongAnswer}
	// A node refuses requests exactly while it is drained.
	drainedNodesRefuse = invariant{"drained-nodes-refuse", harness.WrongAnswer}
	// Removed nodes and outdated layouts are not served.
	oldLayoutsAreFenced = invariant{"old-layouts-are-fenced", harness.WrongAnswer}
	// A layout follows zones and capacities, and moves little.
	fairLayouts = invariant{"fair-layouts", harness.WrongAnswer}
	// A write is later than the versions on its node, whatever the node's clock shows.
	timestampsAdvance = invariant{"timestamps-advance", harness.WrongAnswer}
	// Nodes of the first release can read what is sent.
	compatibleFormat = invariant{"compatible-format", harness.WrongAnswer}
)

// A node does its part.
var (
	// A write reaches each owner, or a hint for it.
	writesReachOwners = invariant{"writes-reach-owners", harness.Neglected}
	// Hints do not wait while their owner answers.
	hintsAreDelivered = invariant{"hints-are-delivered", harness.Neglected}
	// A read asks the nodes that may have what it needs.
	readsAskOwners = invariant{"reads-ask-owners", harness.Neglected}
	// A read repairs owners that are behind, as its options say.
	readsRepair = invariant{"reads-repair", harness.Neglected}
	// Rounds repair all differences, and hash trees are checked.
	antiEntropyRepairs = invariant{"anti-entropy-repairs", harness.Neglected}
	// Entries that no record needs are pruned.
	vectorsArePruned = invariant{"vectors-are-pruned", harness.Neglected}
	// A buffered write reaches the disk within the configured time.
	buffersAreSynced = invariant{"buffers-are-synced", harness.Neglected}
	// Reads use a new layout only when its owners have the data.
	dataMovesFirst = invariant{"data-moves-first", harness.Neglected}
	// The configured limits on requests, rates and hints hold.
	limitsHold = invariant{"limits-hold", harness.Neglected}
	// A node keeps probing and gossiping.
	peersStayInTouch = invariant{"peers-stay-in-touch", harness.Neglected}
	// A node reports drains and members to its process.
	processIsNotified = invariant{"process-is-notified", harness.Neglected}
	// After a crash a node does not continue its actors.
	crashesEndActors = invariant{"crashes-end-actors", harness.Neglected}
)

// A node does not fail, wait or work without a cause.
var (
	// A request fails or waits only if it has to.
	availableWhenReachable = invariant{"available-when-reachable", harness.Needless}
	// A node does not avoid an owner that answers.
	noDetours = invariant{"no-detours", harness.Needless}
	// Equal copies are not repaired.
	repairsNeedDifferences = invariant{"repairs-need-differences", harness.Needless}
	// A clean restart keeps the identity, so that vectors stay short.
	stableIdentity = invariant{"stable-identity", harness.Needless}
	// A node logs an error only if there is a cause.
	noFalseAlarms = invariant{"no-false-alarms", harness.Needless}
)
