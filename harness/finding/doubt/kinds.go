package doubt

import (
	"cmp"

	"cartwheel/harness"
)

// A Class says where the cause of a doubt lies.
type Class string

// Classes.
const (
	// Coverage means that all checks passed, but that the run did not test everything. Other runs
	// of a search can make up for that.
	Coverage Class = "coverage"
	// Setup means that the test was too short, or that its faults did not reach the store.
	Setup Class = "setup"
	// Store means that the store has behaved suspiciously, without a proven violation.
	Store Class = "store"
	// Machine means that the machine was short of CPU time, memory or disk space.
	Machine Class = "machine"
	// Harness means that the run itself, or a user's program in it, has not worked.
	Harness Class = "harness"
)

// Kinds. Stored runs have their values, which must therefore stay.
const (
	LoadEndedEarly     harness.DoubtKind = "load-ended-early"
	MissingEvent       harness.DoubtKind = "missing-event"
	UncheckedClaim     harness.DoubtKind = "unchecked-claim"
	WritesRefused      harness.DoubtKind = "writes-refused"
	FaultWithoutTarget harness.DoubtKind = "fault-without-target"
	DataNotReached     harness.DoubtKind = "data-not-reached"
	VersionsNotMixed   harness.DoubtKind = "versions-not-mixed"

	TooFewOperations harness.DoubtKind = "too-few-operations"
	FaultNotInjected harness.DoubtKind = "fault-not-injected"
	FaultBypassed    harness.DoubtKind = "fault-bypassed"
	UnreadReplicas   harness.DoubtKind = "unread-replicas"
	AllCopiesLost    harness.DoubtKind = "all-copies-lost"

	NotStarted       harness.DoubtKind = "not-started"
	NotServing       harness.DoubtKind = "not-serving"
	RequestsFailed   harness.DoubtKind = "requests-failed"
	RequestsRejected harness.DoubtKind = "requests-rejected"
	StillConverging  harness.DoubtKind = "still-converging"
	RepairFailed     harness.DoubtKind = "repair-failed"

	Overloaded   harness.DoubtKind = "overloaded"
	LowResources harness.DoubtKind = "low-resources"
	CheckLimit   harness.DoubtKind = "check-limit"

	Unfinished       harness.DoubtKind = "unfinished-run"
	NotCleanedUp     harness.DoubtKind = "not-cleaned-up"
	ContainerRemoved harness.DoubtKind = "container-removed"
	FaultNotVerified harness.DoubtKind = "fault-not-verified"
	MalformedHistory harness.DoubtKind = "malformed-history"
	DoubtfulAnswer   harness.DoubtKind = "doubtful-answer"
	UnreadableAnswer harness.DoubtKind = "unreadable-answer"
	ScriptMistake    harness.DoubtKind = "script-mistake"
	NothingToCheck   harness.DoubtKind = "nothing-to-check"
	Other            harness.DoubtKind = "other"
)

// A kindInfo is also a row in docs/guides/UNKNOWN.md, which "make golden" writes.
type kindInfo struct {
	class  Class
	cause  string // for the manual, in Markdown
	advice string
}

const checkClient = "read the errors in the report, and run 'cartwheel client " +
	"check' with the same flags for the store and its nodes"

const describeAnswer = "look up in the store's source or manual what the answer means, and follow the advice above"

// An episode has a fixed length, so it gets other advice than runLonger.
const (
	runLonger     = "raise --time, or try another --seed"
	repeatEpisode = "try another --seed, at the default --rate and on an idle machine"
)

var kinds = map[harness.DoubtKind]kindInfo{
	LoadEndedEarly: {
		class:  Coverage,
		cause:  "The load was shorter than planned, for example because of Ctrl-C or the budget of a hunt.",
		advice: "let the load run to its end, or lower --time",
	},
	MissingEvent: {
		class:  Coverage,
		cause:  "A required event did not occur, so the run has not tested what it was meant to test.",
		advice: runLonger,
	},
	UncheckedClaim: {
		class:  Coverage,
		cause:  "The run should have tested a [claim](../reference/CHECKS.md#when-a-run-is-valid), but could not.",
		advice: "remove the cause above, or stop claiming what the run cannot check",
	},
	WritesRefused: {
		class:  Coverage,
		cause:  "The store refused so many writes that too little was tested.",
		advice: checkClient,
	},
	FaultWithoutTarget: {
		class:  Coverage,
		cause:  "A fault found nothing to affect, such as a crash point that no thread reached.",
		advice: "leave the fault out of --nemesis if it has nothing to affect in this store",
	},
	DataNotReached: {
		class:  Coverage,
		cause:  "A power loss, a disk fault or a crash point did not reach the files with the store's data.",
		advice: `check that "data" in the target file is the directory in which the store writes`,
	},
	VersionsNotMixed: {
		class:  Coverage,
		cause:  "During an upgrade, the old and the new version did not serve at the same time.",
		advice: "read the nodes' logs to see why only one version served at a time",
	},

	TooFewOperations: {
		class:  Setup,
		cause:  "The clients ran too few operations for a check.",
		advice: runLonger,
	},
	FaultNotInjected: {
		class:  Setup,
		cause:  "The schedule had no fault, or a planned fault never began.",
		advice: runLonger,
	},
	FaultBypassed: {
		class: Setup,
		cause: "No partition dropped a packet, so the traffic does not use the network that cartwheel blocks. " +
			"If clients replicate the data, follow [this " +
			"recipe](RECIPES.md#a-store-whose-client-library-does-the-routing).",
		advice: "check with 'cartwheel doctor' that the store's traffic uses " +
			"the network that the faults affect",
	},
	UnreadReplicas: {
		class: Setup,
		cause: "No final read shows some writes, but they may be on [replicas that no read has " +
			"asked](../reference/CHECKS.md#stores-without-repair).",
		advice: `give the client get-local, name a command in the field "repair", or test without faults`,
	},
	AllCopiesLost: {
		class: Setup,
		cause: "The store [has no disk](YOUR-STORE.md#stores-without-a-disk), and the run has killed so many " +
			"nodes that data may rightly be lost.",
		advice: "kill only one node, and keep each key on at least two",
	},

	NotStarted: {
		class:  Store,
		cause:  "The run ended before its first operation, usually because a node did not start.",
		advice: "check the node's address and port, and read the node's log",
	},
	NotServing: {
		class: Store,
		cause: "A node was down, or its requests timed out, but that may not be the node's fault: for " +
			"example, another node was down, or a clock was skewed. If a membership change `neither ended nor " +
			"was refused`, check the commands in `membership`, raise `--startup`, and try the change without " +
			"other faults.",
		advice: "read the nodes' logs to see why the store stopped serving",
	},
	RequestsFailed: {
		class: Store,
		cause: "No operation succeeded, or too few for a check. If `final listings failed` or had too many " +
			"pages, the client's `scan` may return the same pages forever, or the store may hold many " +
			"unrelated keys.",
		advice: checkClient,
	},
	RequestsRejected: {
		class: Store,
		cause: "The store rejected requests while no fault was active.",
		advice: "if the store cannot keep up, lower --rate or raise --timeout; " +
			"otherwise look for the error in the nodes' logs",
	},
	StillConverging: {
		class: Store,
		cause: "The nodes still disagreed when `settle` ended, but the store [seemed to need only more " +
			"time](#how-long-settle-must-be).",
		advice: "raise --settle, to give the store more time",
	},
	RepairFailed: {
		class: Store,
		cause: "The command in [`repair`](../reference/TARGET-FILES.md#repair) kept failing, or took longer " +
			"than `settle` on one node, so replicas may rightly differ.",
		advice: `check the command in the field "repair", and read the node's log`,
	},

	Overloaded: {
		class:  Machine,
		cause:  "The machine was short of CPU time, which may explain why requests failed.",
		advice: "repeat the run on an idle machine, or lower --rate",
	},
	LowResources: {
		class:  Machine,
		cause:  "The load ended early, because the run was running out of memory or disk space.",
		advice: "lower --time or --rate, or give the run more memory and disk space",
	},
	CheckLimit: {
		class:  Machine,
		cause:  "A checker ran out of time or memory, or was interrupted.",
		advice: "run 'cartwheel check' on the run's folder with a larger --budget or --memory",
	},

	Unfinished: {
		class:  Harness,
		cause:  "The run was interrupted before its final reads or its checks were complete.",
		advice: "repeat the run, and let it finish",
	},
	NotCleanedUp: {
		class:  Harness,
		cause:  "The run could not remove all that it had set up.",
		advice: "run 'cartwheel clean', and check that no fault is left",
	},
	ContainerRemoved: {
		class: Harness,
		cause: "A container of the run has vanished, for example by `docker rm -f`. The run ends, and only " +
			"a violation that was proven before the removal counts.",
		advice: "find out what removes containers on this Docker Engine, and repeat the run",
	},
	FaultNotVerified: {
		class: Harness,
		cause: "Cartwheel has no evidence that a fault took effect, or that the fault was healed.",
		advice: "find the fault in the report, and leave its kind out of " +
			"--nemesis if it cannot work on these nodes",
	},
	MalformedHistory: {
		class: Harness,
		cause: "[Lines of the history contradict each other](../reference/HISTORY.md#what-is-refused), or two " +
			"puts of one key have the same value.",
		advice: "fix the program that wrote the history",
	},
	DoubtfulAnswer: {
		class: Harness,
		cause: "A possible violation depends on what [an answer that you have not " +
			"described](../reference/API.md#answers-that-you-have-not-described) means.",
		advice: describeAnswer,
	},
	UnreadableAnswer: {
		class:  Harness,
		cause:  "The client cannot read an answer of the store.",
		advice: describeAnswer,
	},
	ScriptMistake: {
		class:  Harness,
		cause:  "The script of a scenario has [a mistake](SCENARIOS.md#results).",
		advice: "correct the scenario at the line that its test names",
	},
	NothingToCheck: {
		class:  Harness,
		cause:  "A checker had no successful request to check.",
		advice: "read the errors of the requests in the report, or raise --time",
	},
	Other: {
		class:  Harness,
		cause:  "The cause has [no kind of its own](#other-causes).",
		advice: "remove the cause above, and repeat the run or the check",
	},
}

// infoOf treats the kinds of users' checkers and of later releases as [Other].
func infoOf(kind harness.DoubtKind) kindInfo { return cmp.Or(kinds[kind], kinds[Other]) }
