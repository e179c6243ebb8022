package episode

import (
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/nemesis"
)

// A firstFault separates some nodes from the others, changes the members, or runs a hook. The nodes
// that it hits are its side. The side of a join or a replacement is the new node.
type firstFault struct {
	name string
	kind string // empty: the episode has only its second fault
	side group
	// isBrief ends the fault before the nodes detect it, so they store no hints, and get late messages.
	isBrief    bool
	begin, end string // clauses for the sentence of an episode
}

// The names of the changes of members, in episodes and for --nemesis.
const joinName, leaveName, replaceName = "join", "leave", "replace"

// firstFaults has a minority beside single nodes: in a cluster with more nodes than replicas, a
// minority is left with only fallback nodes for some keys.
var firstFaults = []firstFault{
	{"kill", nemesis.KillKind, oneNode, false, "one node is killed", "it returns"},
	{joinName, nemesis.MembershipKind, oneNode, false, "a node joins", "the join ends"},
	{"partition", nemesis.PartitionKind, minority, false, "a minority is cut off", "the partition heals"},
	{"pause", nemesis.PauseKind, oneNode, false, "one node is paused", "it resumes"},
	{leaveName, nemesis.MembershipKind, oneNode, false, "a node leaves", "it has left"},
	{replaceName, nemesis.MembershipKind, oneNode, false, "a node is replaced", "the replacement ends"},
	{"hook", nemesis.OperatorKind, oneNode, false, "one node runs a hook", "the hook ends"},
	{"isolate", nemesis.PartitionKind, oneNode, false, "one node is cut off", "the partition heals"},
	{"kill-minority", nemesis.KillKind, minority, false, "a minority is killed", "it returns"},
	{"pause-minority", nemesis.PauseKind, minority, false, "a minority is paused", "it resumes"},
	{"brief-pause", nemesis.PauseKind, oneNode, true, "one node is paused for a second", ""},
	{"brief-partition", nemesis.PartitionKind, minority, true, "a minority is cut off for a second", ""},
	{side: minority},
}

func (f firstFault) changesMembers() bool { return f.kind == nemesis.MembershipKind }

func (f firstFault) addsNode() bool { return f.name == joinName || f.name == replaceName }

func (f firstFault) stopsSide() bool {
	return f.kind == nemesis.KillKind || f.kind == nemesis.PauseKind
}

func (f firstFault) separates() bool { return f.stopsSide() || f.kind == nemesis.PartitionKind }

// A secondKind is a kind of fault that happens within a first fault, right after it, or alone.
type secondKind struct {
	name   string
	family string // the name of the first kind in it
	// The rest of a clause whose subject is one node, and several nodes. If the kind has no side,
	// the first is a whole clause.
	singular, plural string
	sides            []group
	add              func(*builder, group)

	alsoFirst string // the kind of the first faults that do the same, if any
	losesDisk bool
	// needsRequests says that the fault shows little unless requests follow.
	needsRequests bool
	hitsDead      bool                  // it can happen to a node that the first fault has killed
	follows       func(firstFault) bool // if set, it happens only after the end of these first faults
}

// The sides that a second fault can hit.
var (
	anySide    = []group{rest, side, allNodes, otherNode}
	singleNode = []group{oneNode, otherNode}
)

// secondKinds has families of kinds that test much the same code of a store. Each family has its
// turn before any has a second one.
var secondKinds = slices.Concat(
	family(secondKind{
		name: "full", singular: "runs out of disk space", plural: "run out of disk space",
		sides: anySide, add: (*builder).fillDisks,
	}),
	family(secondKind{
		name: "write-errors", singular: "fails every disk write until a restart",
		plural: "fail every disk write until they restart", sides: anySide, add: (*builder).failWrites,
	}),
	family(
		secondKind{
			name: "restart", singular: "restarts", plural: "restart", sides: anySide, add: restart(nemesis.KillKind),
		},
		secondKind{
			name: "power", singular: "loses power", plural: "lose power", sides: anySide,
			add: restart(nemesis.PowerKind),
		},
	),
	family(
		secondKind{
			name: "returns", singular: "that happens again", add: separateAgain(side), follows: firstFault.separates,
			needsRequests: true,
		},
		secondKind{
			name: "moves", singular: "the same happens to other nodes", add: separateAgain(nextSide),
			follows: firstFault.separates, needsRequests: true,
		},
	),
	family(
		secondKind{
			name: "clock-behind", singular: "starts with its clock behind", sides: singleNode,
			add: startSkewed(-clockOffset), hitsDead: true, needsRequests: true,
		},
		secondKind{
			name: "clock-ahead", singular: "starts with its clock ahead", sides: singleNode,
			add: startSkewed(clockOffset), hitsDead: true, needsRequests: true,
		},
	),
	family(
		secondKind{name: "wipe", singular: "loses its disk", sides: singleNode, add: (*builder).wipe, losesDisk: true},
		secondKind{
			name: "rollback", singular: "restarts on an earlier copy of its disk", sides: singleNode,
			add: (*builder).rollBack, losesDisk: true,
		},
	),
	family(
		secondKind{
			name: leaveName, singular: "leaves", sides: singleNode, add: change(leaveName),
			alsoFirst: nemesis.MembershipKind,
		},
		secondKind{name: joinName, singular: "a node joins", add: change(joinName), alsoFirst: nemesis.MembershipKind},
		secondKind{
			name: replaceName, singular: "is replaced", sides: singleNode, add: change(replaceName),
			alsoFirst: nemesis.MembershipKind, losesDisk: true, hitsDead: true,
		},
		secondKind{
			name: "undone", singular: "the change is undone", add: (*builder).undoChange,
			follows: firstFault.changesMembers,
		},
	),
	family(
		secondKind{
			name: "pause", singular: "is paused", sides: singleNode, add: separate(nemesis.PauseKind),
			alsoFirst: nemesis.PauseKind,
		},
		secondKind{
			name: "isolate", singular: "is cut off", sides: singleNode, add: separate(nemesis.PartitionKind),
			alsoFirst: nemesis.PartitionKind,
		},
	),
	family(secondKind{
		name: "hook", singular: "runs a hook", sides: singleNode, add: (*builder).runHook,
		alsoFirst: nemesis.OperatorKind,
	}),
	family(secondKind{add: func(*builder, group) {}}),
)

func family(kinds ...secondKind) []secondKind {
	for i := range kinds {
		kinds[i].family = kinds[0].name
	}
	return kinds
}

func (k secondKind) changesMembers() bool { return k.alsoFirst == nemesis.MembershipKind }

// needsStableMembers reports whether the kind must not begin until all nodes have confirmed a
// change. A store need not survive the loss of a disk from which data still has to move.
func (k secondKind) needsStableMembers() bool { return k.changesMembers() || k.losesDisk }

// clockOffset is as large as the largest jump of the fault clock=bump.
const clockOffset = 10 * time.Minute

// The rounds of requests.
var (
	initialRound = harness.Round{Share: 4, Limit: 3 * time.Second}
	// The nodes have not detected the fault yet, so these requests run into their timeouts.
	earlyRound = harness.Round{Share: 1, Limit: 300 * time.Millisecond}
	briefRound = harness.Round{Share: 8, Limit: time.Second}
	faultRound = harness.Round{Share: 8, Limit: 3 * time.Second}
	// These requests are spread over a change of members or a hook, and end with it.
	changeRound = harness.Round{Share: 4}
	// Some nodes are stale until they are repaired.
	healedRound = harness.Round{Share: 3, Limit: 3 * time.Second, MostlyReads: true}
)
