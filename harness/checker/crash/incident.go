package crash

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"cartwheel/harness"
)

// Functions of history lines. Their completions have a result.
const (
	WatchOp    = "watch"    // one for each node; the result is a [NodeObservation]
	IncidentOp = "incident" // the result is an [Incident]
)

// EvictionFaultName is the name of a kill that no nemesis has injected: a pod was evicted or
// deleted from outside the run.
const EvictionFaultName = "evicted"

// A NodeObservation says what was observed of a node.
type NodeObservation struct {
	Lines     int      `json:"lines"`               // how many lines of logs were searched
	Processes bool     `json:"processes,omitempty"` // exits could be seen
	Problems  []string `json:"problems,omitempty"`  // what could not be observed
	Warnings  []string `json:"warnings,omitempty"`  // whole sentences, such as on a flood of logs

	Events    map[string][]EventBurst `json:"events,omitempty"` // an entry for each of [Rules.Events]
	Recurring []RecurringError        `json:"recurring,omitempty"`
}

// A Type is what happened in an incident.
type Type string

// Incidents of processes.
const (
	Exit  Type = "exit"
	Start Type = "start"
	OOM   Type = "oom" // the kernel killed a process for lack of memory

	// ChildExit is the failure of a descendant of the node's first process, see
	// [ChildFailureStatus].
	ChildExit Type = "child-exit"
	// ChildrenWatched means that each ChildExit is seen from now until the first process exits.
	ChildrenWatched Type = "children-watched"
	// Removal means that a container was removed from outside the run. Message is its name. Nothing
	// that follows is a violation, on any node.
	Removal Type = "removal"
)

// Incidents in logs.
const (
	Fatal         Type = "fatal"        // a report that only a dying process prints
	Sanitizer     Type = "sanitizer"    // a report of a race detector or a sanitizer
	Exception     Type = "exception"    // a report that a process may survive
	AnnouncedExit Type = "announcement" // the store is about to exit, and the user allows that
)

// An Incident is something that happened to a node's process.
type Incident struct {
	Type Type `json:"type"`
	// At counts from the beginning of the load, and is negative before the load. The incident may
	// have happened up to Lag earlier.
	At  time.Duration `json:"at"`
	Lag time.Duration `json:"lag,omitempty"`

	Status string `json:"status,omitempty"` // of an exit, if the status is known
	// Probed marks the exit of a process that Kubernetes ends if a liveness probe fails.
	Probed bool `json:"probed,omitempty"`
	// Deleted marks the exit of a process whose pod was evicted or deleted.
	Deleted bool `json:"deleted,omitempty"`
	// Unread marks an exit that came after the last line of the log that was read.
	Unread bool `json:"unread,omitempty"`
	// Custom marks a report that matches a user's pattern. It is a crash even if no process ends.
	Custom bool `json:"custom,omitempty"`
	// Consequence marks a further report of a crash that the log has already reported.
	Consequence bool `json:"consequence,omitempty"`

	Log     string `json:"log,omitempty"`  // the file name in the run's logs/ folder
	Line    int    `json:"line,omitempty"` // in that file, from 1
	Message string `json:"message,omitempty"`
	Site    string `json:"site,omitempty"`  // the innermost frame of the stack, or else the message
	Stack   string `json:"stack,omitempty"` // a hash that is equal for equal stack traces
	// Signature names a report that may be a crash. Histories of earlier releases lack it.
	Signature Signature `json:"signature,omitzero"`
	// Function, or else Site, is the name that earlier releases gave to the crash.
	Function string `json:"function,omitempty"`
	// Text is the report, or the last lines before an exit. If a report repeats, only its first few
	// occurrences keep their text.
	Text    []string `json:"text,omitempty"`
	Repeats int      `json:"repeats,omitempty"` // how many later equal reports were only counted

	Node  harness.NodeID `json:"-"`
	Index int            `json:"-"` // the index of the incident's line in the history
}

// HistoryLines returns the history lines for a node, without indices and times.
func HistoryLines(n harness.NodeID, w NodeObservation, incidents []Incident) []harness.Op {
	return append(IncidentLines(n, incidents...), resultLines(n, WatchOp, w)...)
}

// IncidentLines is like [HistoryLines] for incidents alone.
func IncidentLines(n harness.NodeID, incidents ...Incident) (lines []harness.Op) {
	for _, in := range incidents {
		lines = append(lines, resultLines(n, IncidentOp, in)...)
	}
	return lines
}

func resultLines(n harness.NodeID, f string, result any) []harness.Op {
	op := harness.Op{Process: harness.FinalProcess, Kind: harness.Invoke, F: f, Node: n}
	done := op
	done.Kind = harness.OK
	done.Result, _ = json.Marshal(result) // cannot fail: the result is plain data
	return []harness.Op{op, done}
}

func isFinalResult(op harness.Op, f string) bool {
	return op.Process == harness.FinalProcess && op.Kind == harness.OK && op.F == f
}

// WasMonitored reports whether a history says anything about crashes.
func WasMonitored(h []harness.Op) bool {
	return slices.ContainsFunc(h, func(op harness.Op) bool { return isFinalResult(op, WatchOp) })
}

// Incidents returns the incidents of a history in the order of time. The error is that of the first
// line that cannot be read.
func Incidents(h []harness.Op) (all []Incident, err error) {
	for _, op := range h {
		if !isFinalResult(op, IncidentOp) {
			continue
		}
		in := Incident{Node: op.Node, Index: op.Index}
		if err := json.Unmarshal(op.Result, &in); err != nil {
			return nil, decodeError(op, err)
		}
		all = append(all, in)
	}
	slices.SortStableFunc(all, func(a, b Incident) int { return cmp.Compare(a.At, b.At) })
	return all, nil
}

// Removals returns the incidents of type [Removal] in the order of time.
func Removals(h []harness.Op) []Incident {
	all, _ := Incidents(h) // the checker reports the error
	return slices.DeleteFunc(all, func(in Incident) bool { return in.Type != Removal })
}

func decodeError(op harness.Op, err error) error {
	return fmt.Errorf("the result of operation %d is no %s: %w", op.Index, op.F, err)
}

// deduplicationKey returns a key that is the same for reports with the same stack and signature.
func (in Incident) deduplicationKey() string { return in.Stack + in.Signature.String() }

// precedes reports whether the incident may have happened at most d before another one.
func (in Incident) precedes(later Incident, d time.Duration) bool {
	return in.At-in.Lag <= later.At+outputLagMax && later.At-later.Lag-d <= in.At
}

// outputLagMax is how long after an exit the last output of the process may get its time stamp.
const outputLagMax = 100 * time.Millisecond

// isCrash reports whether the incident is a crash report, or an exit by a signal such as SIGSEGV.
func (in Incident) isCrash() bool { return in.Type == Fatal || in.isByCrashSignal() }

// EndedInCrash reports whether the last process of a node has crashed.
func EndedInCrash(incidents []Incident, n harness.NodeID) bool {
	var started time.Duration
	for _, in := range incidents {
		if in.Node == n && in.Type == Start {
			started = in.At - in.Lag
		}
	}
	return slices.ContainsFunc(incidents, func(in Incident) bool {
		return in.Node == n && in.At >= started && in.isCrash()
	})
}
