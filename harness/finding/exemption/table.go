package exemption

import "slices"

// An ID names an exemption. Stored runs have these values, which must therefore stay.
type ID string

// The exemptions.
const (
	LostDisk       ID = "lost-disk"
	ChangedMembers ID = "changed-members"
	WrongClock     ID = "wrong-clock"
	UserFault      ID = "user-fault"
	NoRepair       ID = "no-repair"

	IndeterminateWrite ID = "indeterminate-write"
	Replaced           ID = "replaced"
	Expired            ID = "expired"
	StaleRead          ID = "stale-read"
	Unconverged        ID = "unconverged"
	IncompleteListing  ID = "incomplete-listing"

	UnreadCopy    ID = "unread-copy"
	MissingCopy   ID = "missing-copy"
	UnknownOwners ID = "unknown-owners"
	TooFewNodes   ID = "too-few-nodes"

	ShortFault       ID = "short-fault"
	NoServiceClaimed ID = "no-service-claimed"

	StoppedNode   ID = "stopped-node"
	FaultyDisk    ID = "faulty-disk"
	AnnouncedExit ID = "announced-exit"

	FailedFault   ID = "failed-fault"
	RemovedNode   ID = "removed-node"
	AllCopiesLost ID = "all-copies-lost"
)

// A row describes an exemption.
type row struct {
	id     ID
	reason string // follows a number of cases, as in "12 that may have expired"
	claims string // for the manual: the claims that it applies to
	covers string // for the manual, in Markdown: which cases it covers, and when it ends
}

var table = []row{
	{
		LostDisk, "after a node had lost its data", "reads, listings, expiry, copies",
		"Reads of a write that began before a node without a disk was dead, or before the end of a fault that " +
			"lost, rolled back or damaged a disk, unless " +
			"[`damage.survives`](TARGET-FILES.md#damage) lists the fault. Later writes count again. That node's " +
			"own copies stay exempt, except from `converges` after a rollback or a wipe. In the reference store, a " +
			"write whose copies were all on lost disks, and a key that was on a rolled-back one.",
	},
	{
		ChangedMembers, "during a change of members", "copies, crashes",
		"Copies while keys move to other owners, and exits of the node that joins or leaves.",
	},
	{
		WrongClock, "where a fault may have moved a clock", "expiry, listings",
		"A value that expires early or late by no more than the skew, or at any time across a fault script.",
	},
	{
		UserFault, "across a fault script", "copies, crashes",
		"What a copy loses while your own fault is active, and exits until 10 s after it.",
	},
	{
		NoRepair, "whose replicas the store never repairs", "convergence, listings",
		"With [`repair: never`](#stores-without-repair), a key whose last write may have missed a replica. In " +
			"the reference store without anti-entropy, a write whose handoff a fault has cut short.",
	},
	{
		IndeterminateWrite, "with an indeterminate write", "listings, expiry",
		"What an indeterminate write explains, until a read shows that write.",
	},
	{
		Replaced, "that another write may have replaced", "no lost writes, `w`, conditions, fields",
		"A write that a concurrent one may have replaced, or under `lww` or `overwrites` any other. A condition " +
			"that another write may have made true again.",
	},
	{
		Expired, "with a value that may have expired", "copies, listings, convergence",
		"A key whose value may expire between two reads of it.",
	},
	{
		StaleRead, "whose read may rightly be stale", "no early expiry",
		"Under a model that allows stale reads, a miss before the final reads. The run still fails if 16 " +
			"values vanish early, and none returns.",
	},
	{
		Unconverged, "that had not converged in time", "copies, listings, expiry",
		"A key whose last reads failed or came after `settle`, or on which the store was still working.",
	},
	{
		IncompleteListing, "that an incomplete listing did not reach", "listings",
		"Keys that the failed page of a listing may have had.",
	},
	{
		UnreadCopy, "with a copy that was not read in time", "copies",
		"A copy that could not be read, or for `w` only after a second or across a fault.",
	},
	{
		MissingCopy, "that lacked a copy", "`n`, `zones`",
		"A key with too few copies, unless the store claims `converges`.",
	},
	{
		UnknownOwners, "whose owners are not known", "copies",
		"Without `owners`, an old or vanished copy that may be on a node which does not own the key.",
	},
	{
		TooFewNodes, "for which there were too few nodes", "`n`, `w-per-zone`",
		"A key for which fewer intact nodes were left than the claim names.",
	},
	{
		ShortFault, "no longer than notice", "availability",
		"A fault that ended before the store had to detect it.",
	},
	{
		NoServiceClaimed, "under which no request had to be served", "availability",
		"A fault that leaves no node [enough peers](AVAILABILITY.md), or does more than stop nodes and block " +
			"links in both directions.",
	},
	{
		StoppedNode, "while a fault stopped the node", "crashes",
		"The exit of a node that a fault kills, until its restart begins.",
	},
	{
		FaultyDisk, "on a faulty disk", "crashes",
		"The exit of a node whose disk fails, until 10 s after the heal. If its files stay damaged, any exit, " +
			"unless you claim [`damage.starts`](TARGET-FILES.md#damage).",
	},
	{
		AnnouncedExit, "that the store had announced", "crashes",
		"An exit within 10 s of a line that [the target file expects](AVAILABILITY.md#crashes).",
	},
	{
		FailedFault, "after cartwheel had failed in a fault", "all",
		"Whatever follows a failed injection or heal, except a crash of another node. The run is `UNKNOWN`.",
	},
	{
		RemovedNode, "after a node was removed from outside", "all",
		"Whatever follows the removal of a container, which makes the run `UNKNOWN`. The exit of a pod that " +
			"someone else deletes.",
	},
	{
		AllCopiesLost, "after the loss of too many copies", "all but phantoms and crashes",
		"Whatever follows once [a store without a disk](../guides/YOUR-STORE.md#stores-without-a-disk) has " +
			"lacked its data on two nodes, or a scenario has destroyed more disks than the store claims to " +
			"survive. The run is `UNKNOWN`.",
	},
}

// Reason returns the words that follow a number of exempt cases. Earlier releases stored those words
// in place of an ID, and users' checkers may do so too.
func (id ID) Reason() string {
	if i := slices.IndexFunc(table, func(r row) bool { return r.id == id }); i >= 0 {
		return table[i].reason
	}
	return string(id)
}
