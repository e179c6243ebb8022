package nodestate

import (
	"context"
	"encoding/json"
	"maps"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/story"
	"cartwheel/harness/checker/timeline"
)

// ReportOp is the function of the history lines whose result is a [Report].
const ReportOp = "node-state"

// A Report says what is wrong with a node at the end of a run.
type Report struct {
	Exited bool `json:"exited,omitempty"` // its process has ended, and will not be started again
	// "reads" or "writes", if these still timed out when the time to settle had passed
	TimesOut string `json:"times_out,omitempty"`
	// it still refused every write when the time to settle had passed
	RefusesWrites bool `json:"refuses_writes,omitempty"`
	// it takes writes, but neither it nor any other node took a write of this key
	RefusedKey string `json:"refused_key,omitempty"`
	Error      string `json:"error,omitempty"` // of the last attempt

	// These are set only with TimesOut or RefusesWrites.
	Key        string `json:"key,omitempty"`        // whose requests time out; "": all keys
	Running    bool   `json:"running,omitempty"`    // its process was seen to run
	Overloaded bool   `json:"overloaded,omitempty"` // the machine was severely short of CPU
	Threads    string `json:"threads,omitempty"`    // the file in the run's folder with their dump
}

// Values of [Report.TimesOut].
const (
	Reads  = "reads"
	Writes = "writes"
)

// NotSent begins the error of a final read that the runner has skipped.
const NotSent = "not sent after"

// FrequentTimeouts ends the error of a final read that was not sent, because too many reads of its
// node have timed out, although none did so three times in a row.
const FrequentTimeouts = "many reads time out"

// Lines returns the history lines of a report, without indices and times.
func Lines(n harness.NodeID, r Report) []harness.Op {
	op := harness.Op{
		Process: harness.FinalProcess, Kind: harness.Invoke, F: ReportOp, Node: n,
		Phase: harness.Final,
	}
	done := op
	done.Kind = harness.OK
	done.Result, _ = json.Marshal(r) // it has only strings and booleans
	return []harness.Op{op, done}
}

// timeoutMin is the shortest failure that counts as a timeout. Clients have timeouts of their own
// and word them as they like, but a store that rejects a request does so at once.
const timeoutMin = 400 * time.Millisecond

// TimedOut reports whether a request that took so long has failed for lack of an answer.
func TimedOut(done harness.Op, took time.Duration) bool {
	return done.Kind != harness.OK && done.Error != "" && took >= timeoutMin
}

// A State is what a history says about a node.
type State struct {
	Report
	Line int // the index of the report in the history, or 0 if there is none

	DamagedBy string // the first fault that has damaged its files for good, if any
	Refuses   bool   // it is damaged, and does not serve
}

// States has the nodes about which there is something to say. All others must serve.
type States map[harness.NodeID]State

// Of returns the states of a history's nodes. The history may be incomplete.
func Of(h []harness.Op) States {
	all := States{}
	for _, w := range timeline.Windows(h) {
		for _, n := range w.Fault.Nodes {
			if w.Fault.LeavesDamage() && !all.MayBeDown(n) {
				all[n] = State{DamagedBy: w.Fault.ID}
			}
		}
	}
	read, finished := map[harness.NodeID]bool{}, false
	for i := range h {
		op := &h[i]
		if op.Process != harness.FinalProcess || op.Kind == harness.Invoke {
			continue
		}
		if op.F == harness.ReplicaRead {
			finished = true
			read[op.Node] = read[op.Node] || op.Kind == harness.OK
		}
		s := all[op.Node]
		if op.F == ReportOp && json.Unmarshal(op.Result, &s.Report) == nil {
			s.Line = op.Index
			all[op.Node] = s
		}
	}
	for n, s := range all {
		s.Refuses = all.MayBeDown(n) && (s.Line > 0 || finished && !read[n])
		all[n] = s
	}
	return all
}

// MayBeDown reports whether a node may refuse to run or to serve. What it does answer must be
// right.
func (all States) MayBeDown(n harness.NodeID) bool { return all[n].DamagedBy != "" }

// Lost reports whether a node must serve, but has exited for good.
func (all States) Lost(n harness.NodeID) bool { return all[n].Exited && !all.MayBeDown(n) }

// Refusing returns the nodes that may be down and are, sorted. The others may be unable to finish
// their work without them.
func (all States) Refusing() []harness.NodeID {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(all)), func(n harness.NodeID) bool {
		return !all[n].Refuses
	})
}

// Remark names the nodes that may be down and are, or is empty.
func (all States) Remark() string {
	down := all.Refusing()
	if len(down) == 0 {
		return ""
	}
	return story.Nodes(down) + " refused to serve on damaged files"
}

type key struct{}

// With returns a context that tells a target the states, for a call that concerns all nodes.
func With(ctx context.Context, all States) context.Context {
	return context.WithValue(ctx, key{}, all)
}

// From returns the states of a context. Without any, all nodes must serve.
func From(ctx context.Context) States {
	all, _ := ctx.Value(key{}).(States)
	return all
}
