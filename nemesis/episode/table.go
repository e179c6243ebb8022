package episode

import (
	"time"

	"cartwheel/harness"
	"cartwheel/nemesis"
)

// A firstFault separates some nodes, its side, from the others.
type firstFault struct {
	name string
	kind string // empty: the episode has only its second fault
	side group
	// isBrief ends the fault before the nodes detect it, so they store no hints, and get late messages.
	isBrief    bool
	begin, end string // clauses for the sentence of an episode
}

// firstFaults has the likeliest first. In a cluster with more nodes than replicas, a minority is
// left with only fallback nodes for some keys.
var firstFaults = []firstFault{
	{"partition", nemesis.PartitionKind, minority, false, "a minority is cut off", "the partition heals"},
	{"kill", nemesis.KillKind, oneNode, false, "one node is killed", "it returns"},
	{"pause", nemesis.PauseKind, oneNode, false, "one node is paused", "it resumes"},
	{"isolate", nemesis.PartitionKind, oneNode, false, "one node is cut off", "the partition heals"},
	{"kill-minority", nemesis.KillKind, minority, false, "a minority is killed", "it returns"},
	{"brief-pause", nemesis.PauseKind, oneNode, true, "one node is paused for a second", ""},
	{"brief-partition", nemesis.PartitionKind, minority, true, "a minority is cut off for a second", ""},
	{"pause-minority", nemesis.PauseKind, minority, false, "a minority is paused", "it resumes"},
	{side: minority},
}

// A secondFault happens within a first fault, right after it, or alone.
type secondFault struct {
	name string
	// text is a clause for the sentence of an episode. SIDE and NODE stand for the groups of its nodes.
	text  string
	nodes group
	add   func(*builder, group)

	// Its likeliest episode has the first fault of this name, and is quiet or not.
	likeliestFirst string
	isQuietFirst   bool

	followsHeal  bool // it cannot happen within the first fault
	startsKilled bool // it can happen to a node that the first fault has killed
}

// secondFaults has the likeliest first. Each comment names a mistake that the row can show.
var secondFaults = []secondFault{
	// A fallback node reuses a version that it has handed off.
	{
		name: "returns", text: "that happens again", nodes: side, add: (*builder).separateAgain,
		likeliestFirst: "partition", followsHeal: true,
	},
	// Hints are not loaded, or not delivered, after a restart.
	{
		name: "restart-side", text: "SIDE restarts", nodes: side, add: restart(nemesis.KillKind),
		likeliestFirst: "partition", isQuietFirst: true,
	},
	// A write is acknowledged although no disk has it.
	{
		name: "write-errors-all", text: "all nodes fail every disk write until they restart", nodes: allNodes,
		add: (*builder).failWrites,
	},
	// Generations or versions follow the wall clock.
	{
		name: "clock-behind", text: "NODE starts with its clock behind", nodes: oneNode, add: startSkewed(-clockOffset),
		likeliestFirst: "kill", startsKilled: true,
	},
	// A late reply is taken for another, or hints lack deletes.
	{add: func(*builder, group) {}, likeliestFirst: "pause"},
	// A quorum relies on a replica that is behind.
	{
		name: "moves", text: "the same happens to other nodes", nodes: nextSide, add: (*builder).separateAgain,
		likeliestFirst: "partition", followsHeal: true,
	},
	// Hints are not synced.
	{
		name: "power-all", text: "all nodes lose power", nodes: allNodes, add: restart(nemesis.PowerKind),
		likeliestFirst: "partition", isQuietFirst: true,
	},
	// An empty node reuses its versions.
	{name: "wipe-side", text: "NODE loses its disk", nodes: oneNode, add: (*builder).wipe, likeliestFirst: "partition"},
	// The holders of hints forget whom they owe.
	{
		name: "restart-rest", text: "the other nodes restart", nodes: rest, add: restart(nemesis.KillKind),
		likeliestFirst: "kill", isQuietFirst: true,
	},
	// A hint is dropped although its owner has not stored it.
	{
		name: "write-errors-side", text: "SIDE fails every disk write until a restart", nodes: side,
		add: (*builder).failWrites, likeliestFirst: "isolate", isQuietFirst: true,
	},
	// A restored node reuses its versions, or brings deleted keys back.
	{
		name: "rollback-side", text: "NODE restarts on an earlier copy of its disk", nodes: oneNode,
		add: (*builder).rollBack, likeliestFirst: "isolate",
	},
	// A record is appended after one that was cut short.
	{
		name: "full-side", text: "SIDE runs out of disk space", nodes: side, add: (*builder).fillDisks,
		likeliestFirst: "partition",
	},

	{
		name: "restart-all", text: "all nodes restart", nodes: allNodes, add: restart(nemesis.KillKind),
		likeliestFirst: "partition",
	},
	{
		name: "power-side", text: "SIDE loses power", nodes: side, add: restart(nemesis.PowerKind),
		likeliestFirst: "partition",
	},
	{
		name: "clock-ahead", text: "NODE starts with its clock ahead", nodes: oneNode, add: startSkewed(clockOffset),
		likeliestFirst: "kill", startsKilled: true,
	},
	{
		name: "wipe-other", text: "another node loses its disk", nodes: otherNode, add: (*builder).wipe,
		likeliestFirst: "kill",
	},
	{
		name: "power-rest", text: "the other nodes lose power", nodes: rest, add: restart(nemesis.PowerKind),
		likeliestFirst: "kill",
	},
	{
		name: "rollback-other", text: "another node restarts on an earlier copy of its disk", nodes: otherNode,
		add: (*builder).rollBack, likeliestFirst: "partition",
	},
	{
		name: "write-errors-rest", text: "the other nodes fail every disk write until they restart", nodes: rest,
		add: (*builder).failWrites, likeliestFirst: "partition",
	},
}

// clockOffset is as large as the largest jump of the fault clock=bump.
const clockOffset = 10 * time.Minute

// The rounds of requests.
var (
	initialRound = harness.Round{Share: 4, Limit: 3 * time.Second}
	// The nodes have not detected the fault yet, so these requests run into their timeouts.
	earlyRound = harness.Round{Share: 1, Limit: 300 * time.Millisecond}
	briefRound = harness.Round{Share: 8, Limit: time.Second}
	faultRound = harness.Round{Share: 8, Limit: 3 * time.Second}
	// Some nodes are stale until they are repaired.
	healedRound = harness.Round{Share: 3, Limit: 3 * time.Second, MostlyReads: true}
)
