package nodestate

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/history/timeline"
)

// ReportOp is the function of the history lines whose result is a [Report].
const ReportOp = "node-state"

// A Report says what is wrong with a node at the end of a run.
type Report struct {
	Exited bool `json:"exited,omitempty"` // the process has ended, and will not be restarted
	// TimesOut is [Reads] or [Writes] if those requests still timed out when the time to settle had
	// passed.
	TimesOut string `json:"times_out,omitempty"`
	// RefusesWrites is set if the node still refused every write when the time to settle had
	// passed.
	RefusesWrites bool `json:"refuses_writes,omitempty"`
	// RefusedKey is a key for which no node accepted a write, although this node accepts writes of
	// other keys.
	RefusedKey string `json:"refused_key,omitempty"`
	// RefusesSeveralKeys is set with RefusedKey if at least two keys still refused writes when the
	// time to settle had passed.
	RefusesSeveralKeys bool `json:"refuses_several_keys,omitempty"`
	// UnreadableKey is a key that this node still failed to read when the time to settle had passed,
	// although the node read another key.
	UnreadableKey string `json:"unreadable_key,omitempty"`

	// Of the last attempt, as in [harness.Op].
	Error     string            `json:"error,omitempty"`
	ErrorKind harness.ErrorKind `json:"error_kind,omitempty"`

	// The following fields are set only with TimesOut or RefusesWrites.
	Key string `json:"key,omitempty"` // the key whose requests time out; "": all keys
	Process
}

// RestsOnProbes reports whether the report is about requests that fail for good.
func (r Report) RestsOnProbes() bool {
	return r.TimesOut != "" || r.RefusesWrites || r.RefusedKey != "" || r.UnreadableKey != ""
}

// ProcessOp is the function of the history lines whose result is a [Process].
const ProcessOp = "process-state"

// Process is what a run has seen of a failing node, apart from its answers.
type Process struct {
	Running    bool   `json:"running,omitempty"`    // the node's process was seen to run
	Overloaded bool   `json:"overloaded,omitempty"` // the machine was severely short of CPU
	Threads    string `json:"threads,omitempty"`    // the thread dump's file in the run's folder
}

// Values of [Report.TimesOut].
const (
	Reads  = "reads"
	Writes = "writes"
)

// HistoryLines returns the history lines of a report, without indices and times.
func HistoryLines(n harness.NodeID, r Report) []harness.Op {
	if r.Process == (Process{}) {
		return linesWithResult(n, ReportOp, r)
	}
	return append(linesWithResult(n, ProcessOp, r.Process), linesWithResult(n, ReportOp, r)...)
}

func linesWithResult(n harness.NodeID, function string, result any) []harness.Op {
	op := harness.Op{
		Process: harness.FinalProcess, Kind: harness.Invoke, F: function, Node: n,
		Phase: harness.Final,
	}
	done := op
	done.Kind = harness.OK
	done.Result, _ = json.Marshal(result) // cannot fail: a report has only strings and booleans
	return []harness.Op{op, done}
}

// timeoutMin is the shortest failure that counts as a timeout. The error text cannot identify a
// timeout, because each client words its timeouts differently. The duration can, because a store
// that rejects a request does so at once.
const timeoutMin = 400 * time.Millisecond

// TimedOut reports whether a request has failed for lack of an answer, given the request's
// completion and its duration.
func TimedOut(done harness.Op, took time.Duration) bool {
	return done.Kind != harness.OK && done.Error != "" && took >= timeoutMin
}

// RequestTimedOut is [TimedOut] for a request of a history.
func RequestTimedOut(r batch.Request) bool {
	return r.Done.Kind != harness.OK && TimedOut(harness.Op{Kind: r.Done.Kind, Error: r.Done.Error}, r.Latency())
}

// A State is what a history says about a node.
type State struct {
	Report
	Line int // the index of the line on which the report rests, or 0 if there is no report
	// The lines that show the report's UnreadableKey, and those that show the rest of it.
	UnreadableProof, Proof []int

	DamagedBy string // the first fault that has permanently damaged the node's files, if any
	Damage    Damage // what that fault and later ones have done
	MustStart bool   // the store claims to start and serve after all those faults
	Refuses   bool   // the node is damaged, and does not serve
}

// Damage is a set of the ways in which faults have permanently changed a node's files.
type Damage uint8

// The kinds of damage.
const (
	Corrupted  Damage = 1 << iota // any damage other than the following
	RolledBack                    // by disk=rollback
	Wiped                         // by disk=wipe
)

func damageOf(f harness.Fault) Damage {
	switch {
	case !f.RewindsDisk():
		return Corrupted
	case f.Disk.RestoresCopy():
		return RolledBack
	}
	return Wiped
}

// String names what the node runs on, such as "a wiped disk".
func (d Damage) String() string {
	switch d {
	case RolledBack:
		return "a rolled-back disk"
	case Wiped:
		return "a wiped disk"
	case RolledBack | Wiped:
		return "a disk that was rolled back and wiped"
	}
	return "damaged files"
}

// States has an entry for each node that was damaged or has a [Report]. A node without an entry
// must serve.
type States map[harness.NodeID]State

// FromHistory returns the states of a history's nodes. The history may be incomplete.
func FromHistory(h []harness.Op) States {
	all := States{}
	for _, w := range timeline.Windows(h) {
		for _, n := range w.Fault.Nodes {
			if s := all[n]; w.Fault.LeavesDamage() {
				all[n] = State{
					DamagedBy: cmp.Or(s.DamagedBy, w.Fault.ID), Damage: s.Damage | damageOf(w.Fault),
					MustStart: w.Fault.Disk.MustStart && (s.MustStart || s.DamagedBy == ""),
				}
			}
		}
	}

	read, finished := map[harness.NodeID]bool{}, false
	called := map[harness.NodeID]bool{} // a node behind a gateway gets no requests, and no final reads
	for i := range h {
		op := &h[i]
		if all.MayBeDownFromDamage(op.Node) && op.Key != "" {
			called[op.Node] = true
		}
		if op.Process != harness.FinalProcess || op.Kind == harness.Invoke {
			continue
		}
		if op.F == harness.ReplicaRead {
			finished = true
			read[op.Node] = read[op.Node] || op.Kind == harness.OK
		}
		s := all[op.Node]
		if op.F == ReportOp && json.Unmarshal(op.Result, &s.Report) == nil {
			s.Line, s.Proof = op.Index, []int{op.Index}
			all[op.Node] = s
		}
	}

	for n, s := range all {
		s.Refuses = all.MayBeDownFromDamage(n) && (s.Line > 0 || finished && called[n] && !read[n])
		all[n] = s
	}
	return all
}

// IsDamaged reports whether a fault has permanently changed a node's files. Its copies may then lack
// anything.
func (all States) IsDamaged(n harness.NodeID) bool { return all[n].DamagedBy != "" }

// MayBeDownFromDamage reports whether a node may refuse to run or to serve, because a fault has
// damaged its files. Any answer that such a node does give must still be correct.
func (all States) MayBeDownFromDamage(n harness.NodeID) bool {
	return all.IsDamaged(n) && !all[n].MustStart
}

// HasCorruptedFiles reports whether a node has damage other than a rollback or a wipe. After those
// two, a node lacks data, but has only files that the store has written.
func (all States) HasCorruptedFiles(n harness.NodeID) bool { return all[n].Damage&Corrupted != 0 }

// HasExitedForGood reports whether a node must serve, but has exited for good.
func (all States) HasExitedForGood(n harness.NodeID) bool {
	return all[n].Exited && !all.MayBeDownFromDamage(n)
}

// UnavailableDamagedNodes returns the damaged nodes that do not serve, sorted. The remaining nodes
// may be unable to finish their work without these nodes.
func (all States) UnavailableDamagedNodes() []harness.NodeID {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(all)), func(n harness.NodeID) bool {
		return !all[n].Refuses
	})
}

// DescribeDamagedAndDown returns a clause that names the damaged nodes that do not serve, or "" if
// there are none. It tells the nodes that have crashed from the others.
func (all States) DescribeDamagedAndDown(hasCrashed func(harness.NodeID) bool) string {
	var damage Damage
	var crashed, refusing []harness.NodeID
	for _, n := range all.UnavailableDamagedNodes() {
		if damage |= all[n].Damage; hasCrashed(n) {
			crashed = append(crashed, n)
		} else {
			refusing = append(refusing, n)
		}
	}

	var clauses []string
	if len(crashed) > 0 {
		clauses = append(clauses, story.Nodes(crashed)+" crashed")
	}
	if len(refusing) > 0 {
		clauses = append(clauses, story.Nodes(refusing)+" refused to serve")
	}
	if len(clauses) == 0 {
		return ""
	}
	return strings.Join(clauses, " and ") + " on " + damage.String()
}

// MayBeDown lists the nodes for which [States.MayBeDownFromDamage] is true, in no particular order.
func (all States) MayBeDown() (nodes []harness.NodeID) {
	for n := range all {
		if all.MayBeDownFromDamage(n) {
			nodes = append(nodes, n)
		}
	}
	return nodes
}
