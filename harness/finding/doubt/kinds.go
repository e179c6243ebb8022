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
	FaultNotVerified harness.DoubtKind = "fault-not-verified"
	MalformedHistory harness.DoubtKind = "malformed-history"
	DoubtfulAnswer   harness.DoubtKind = "doubtful-answer"
	UnreadableAnswer harness.DoubtKind = "unreadable-answer"
	ScriptMistake    harness.DoubtKind = "script-mistake"
	NothingToCheck   harness.DoubtKind = "nothing-to-check"
	Other            harness.DoubtKind = "other"
)

type kindInfo struct {
	class  Class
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
	LoadEndedEarly:     {Coverage, "let the load run to its end, or lower --time"},
	MissingEvent:       {Coverage, runLonger},
	UncheckedClaim:     {Coverage, "remove the cause above, or stop claiming what the run cannot check"},
	WritesRefused:      {Coverage, checkClient},
	FaultWithoutTarget: {Coverage, "leave the fault out of --nemesis if it has nothing to affect in this store"},
	DataNotReached:     {Coverage, `check that "data" in the target file is the directory in which the store writes`},
	VersionsNotMixed:   {Coverage, "read the nodes' logs to see why only one version served at a time"},

	TooFewOperations: {Setup, runLonger},
	FaultNotInjected: {Setup, runLonger},
	FaultBypassed: {Setup, "check with 'cartwheel doctor' that the store's traffic uses " +
		"the network that the faults affect"},
	UnreadReplicas: {Setup, `give the client get-local, name a command in the field "repair", or test without faults`},

	NotStarted:     {Store, "check the node's address and port, and read the node's log"},
	NotServing:     {Store, "read the nodes' logs to see why the store stopped serving"},
	RequestsFailed: {Store, checkClient},
	RequestsRejected: {Store, "if the store cannot keep up, lower --rate or raise --timeout; " +
		"otherwise look for the error in the nodes' logs"},
	StillConverging: {Store, "raise --settle, to give the store more time"},
	RepairFailed:    {Store, `check the command in the field "repair", and read the node's log`},

	Overloaded:   {Machine, "repeat the run on an idle machine, or lower --rate"},
	LowResources: {Machine, "lower --time or --rate, or give the run more memory and disk space"},
	CheckLimit:   {Machine, "run 'cartwheel check' on the run's folder with a larger --budget or --memory"},

	Unfinished:   {Harness, "repeat the run, and let it finish"},
	NotCleanedUp: {Harness, "run 'cartwheel clean', and check that no fault is left"},
	FaultNotVerified: {Harness, "find the fault in the report, and leave its kind out of " +
		"--nemesis if it cannot work on these nodes"},
	MalformedHistory: {Harness, "fix the program that wrote the history"},
	DoubtfulAnswer:   {Harness, describeAnswer},
	UnreadableAnswer: {Harness, describeAnswer},
	ScriptMistake:    {Harness, "correct the scenario at the line that its test names"},
	NothingToCheck:   {Harness, "read the errors of the requests in the report, or raise --time"},
	Other:            {Harness, "remove the cause above, and repeat the run or the check"},
}

// infoOf treats the kinds of users' checkers and of later releases as [Other].
func infoOf(kind harness.DoubtKind) kindInfo { return cmp.Or(kinds[kind], kinds[Other]) }
