package invariant

import (
	"cartwheel/harness/finding/invariantkind"
)

// An invariant is a property that must hold on every node. Findings print its name, and report its
// kind as the kind of anomaly.
type invariant struct{ name, kind string }

// Invariants of durability.
var (
	// Everything that a node acknowledges is on its disk.
	durableAcks = invariant{"durable-acks", invariantkind.LostCopy}
	// A record or hint is never replaced by one that covers fewer writes.
	copiesOnlyGrow = invariant{"copies-only-grow", invariantkind.LostCopy}
	// A copy is deleted only when its owners have it.
	handoffBeforeDelete = invariant{"handoff-before-delete", invariantkind.LostCopy}
	// Corruption is detected, and repaired from all other owners.
	damageIsRepaired = invariant{"damage-is-repaired", invariantkind.LostCopy}
	// A backup contains all of the node's data, and restoring it gives a new identity.
	backupsRestore = invariant{"backups-restore", invariantkind.LostCopy}
	// A tombstone is kept as long as the deleted value could reappear.
	tombstonesOutliveValues = invariant{"tombstones-outlive-values", invariantkind.LostCopy}
	// No two writes of a key have the same dot, whatever disk their coordinator has started on.
	dotsAreUnique = invariant{"dots-are-unique", invariantkind.LostCopy}
	// Pruned version vector entries are transferred together with their records.
	prunedEntriesSurvive = invariant{"pruned-entries-survive", invariantkind.LostCopy}
	// A node never forgets its newest layout, and never overwrites an operator's change.
	layoutsOnlyAdvance = invariant{"layouts-only-advance", invariantkind.LostCopy}
)

// Invariants of the correctness of responses.
var (
	// A node's answers to other nodes agree with its disk.
	answersMatchDisk = invariant{"answers-match-disk", invariantkind.WrongAnswer}
	// A request counts only the answers that its options allow.
	quorumsAreMet = invariant{"quorums-are-met", invariantkind.WrongAnswer}
	// A reply's metadata describes accurately how the request was served.
	truthfulReplies = invariant{"truthful-replies", invariantkind.WrongAnswer}
	// The status that a node reports to operators is accurate.
	truthfulStatus = invariant{"truthful-status", invariantkind.WrongAnswer}
	// A node refuses requests exactly while it is drained.
	drainedNodesRefuse = invariant{"drained-nodes-refuse", invariantkind.WrongAnswer}
	// A node rejects calls from removed nodes, and calls that use an outdated layout.
	oldLayoutsAreFenced = invariant{"old-layouts-are-fenced", invariantkind.WrongAnswer}
	// A layout respects zones and capacities, and moves no more partitions than necessary.
	fairLayouts = invariant{"fair-layouts", invariantkind.WrongAnswer}
	// A write's timestamp is later than those of the versions on its node, even with clock skew.
	timestampsAdvance = invariant{"timestamps-advance", invariantkind.WrongAnswer}
	// Nodes of the first release can read what is sent.
	compatibleFormat = invariant{"compatible-format", invariantkind.WrongAnswer}
)

// Invariants of the work that a node must do.
var (
	// A write reaches each owner, or a hint for it.
	writesReachOwners = invariant{"writes-reach-owners", invariantkind.SkippedStep}
	// Hints do not wait while their owner answers.
	hintsAreDelivered = invariant{"hints-are-delivered", invariantkind.SkippedStep}
	// A read asks the nodes that may have what it needs, and hears the owners before it returns no
	// value.
	readsAskOwners = invariant{"reads-ask-owners", invariantkind.SkippedStep}
	// A read repairs stale owners, as its options specify.
	readsRepair = invariant{"reads-repair", invariantkind.SkippedStep}
	// Anti-entropy repairs all differences, and hash trees are verified on schedule.
	antiEntropyRepairs = invariant{"anti-entropy-repairs", invariantkind.SkippedStep}
	// Version vector entries that no record needs are pruned.
	vectorsArePruned = invariant{"vectors-are-pruned", invariantkind.SkippedStep}
	// A buffered write reaches the disk within the configured time.
	buffersAreSynced = invariant{"buffers-are-synced", invariantkind.SkippedStep}
	// Reads use a new layout only when its owners have the data.
	dataMovesBeforeReads = invariant{"data-moves-first", invariantkind.SkippedStep}
	// The configured limits on requests, rates and hints hold.
	limitsHold = invariant{"limits-hold", invariantkind.SkippedStep}
	// A node keeps probing and gossiping.
	peersStayInTouch = invariant{"peers-stay-in-touch", invariantkind.SkippedStep}
	// A node reports drains and members to its process.
	processIsNotified = invariant{"process-is-notified", invariantkind.SkippedStep}
	// After a crash, a node uses new actor IDs in version vectors.
	newActorsAfterCrash = invariant{"crashes-end-actors", invariantkind.SkippedStep}
	// A node logs an error when it receives writes of its own that a rollback has made it forget.
	rollbacksAreReported = invariant{"rollbacks-are-reported", invariantkind.SkippedStep}
)

// Invariants against needless failures, delays and work.
var (
	// A request fails or waits only if it has to.
	availableWhenReachable = invariant{"available-when-reachable", invariantkind.NeedlessAction}
	// A node does not avoid an owner that answers.
	responsiveOwnersAreUsed = invariant{"no-detours", invariantkind.NeedlessAction}
	// Equal copies are not repaired.
	repairsNeedDifferences = invariant{"repairs-need-differences", invariantkind.NeedlessAction}
	// A restart on the same disk keeps the node number, by which peers know the disk.
	stableIdentity = invariant{"stable-identity", invariantkind.NeedlessAction}
	// A node logs an error only if there is a cause.
	noFalseAlarms = invariant{"no-false-alarms", invariantkind.NeedlessAction}
)
