package timeline

import (
	"fmt"
	"slices"
	"time"

	"cartwheel/harness"
)

// A Timeline records when each fault was active.
type Timeline struct {
	Nodes   []harness.NodeID
	Windows Faults
	Reaches map[string]*Reach // cache, keyed by the set of active faults
	Healthy *Reach            // connectivity without faults
}

// New returns the timeline of the faults in a history, for a cluster of the given nodes.
func New(nodes []harness.NodeID, h []harness.Op) *Timeline { return newTimeline(nodes, Windows(h)) }

func newTimeline(nodes []harness.NodeID, faults Faults) *Timeline {
	return &Timeline{Nodes: nodes, Windows: faults, Reaches: map[string]*Reach{}, Healthy: ReachUnder(nodes, nil)}
}

// Upper bounds on the time that failure detection takes.
const (
	// silenceDetectionTime is the time to detect an unresponsive node: two timeouts or two probes.
	silenceDetectionTime = 4 * time.Second
	// recoveryDetectionTime is the time to detect that a node responds again, or has finished
	// starting.
	recoveryDetectionTime = 2 * time.Second
)

// Stable reports whether no fault began or ended in the interval, or so shortly before it that
// nodes may not have detected the change.
func (t *Timeline) Stable(from, to time.Duration) bool {
	return t.Unchanged(from, to, silenceDetectionTime)
}

// Unchanged is Stable with a custom margin: no fault may have begun within sinceFault before the
// interval.
func (t *Timeline) Unchanged(from, to, sinceFault time.Duration) bool {
	return !slices.ContainsFunc(t.Windows, func(v Window) bool {
		if !v.mayFailRequests() {
			return false
		}
		strikes := v.Begun <= to && from < v.From+sinceFault
		heals := v.LastConfirmedActive <= to && (v.To == Forever || from < v.To+recoveryDetectionTime)
		return strikes || heals || v.outlastsHeal() && v.Begun <= to
	})
}

// FollowsOnlyOwnPause reports whether the last fault before the interval has paused the node, and
// nothing else has changed since before that pause. The node has then missed no change.
func (t *Timeline) FollowsOnlyOwnPause(n harness.NodeID, from, to time.Duration) bool {
	for i, v := range slices.Backward(t.Windows) {
		if v.Fault.Does(harness.FreezesNodes) && slices.Contains(v.Fault.Nodes, n) && v.Healed <= from {
			others := Timeline{Windows: slices.Delete(slices.Clone(t.Windows), i, i+1)}
			return !v.HealFailed && others.Stable(v.Begun, to)
		}
	}
	return false
}

// FaultFree reports whether no fault overlaps the interval.
func (t *Timeline) FaultFree(from, to time.Duration) bool {
	return !slices.ContainsFunc(t.Windows, func(v Window) bool { return v.Begun <= to && from < v.To })
}

// During returns the connectivity under the faults that were active throughout the interval.
func (t *Timeline) During(from, to time.Duration) *Reach {
	var faults []harness.Fault
	name, uncertain := "", false
	for _, v := range t.Windows {
		if !v.mayFailRequests() || v.From > from || to > v.LastConfirmedActive {
			continue
		}
		f := v.Fault
		name += " " + f.ID
		if again := t.restartedDuringPause(v, to); len(again) > 0 {
			f.Nodes = slices.DeleteFunc(slices.Clone(f.Nodes), func(n harness.NodeID) bool {
				return slices.Contains(again, n)
			})
			name += fmt.Sprint(again)
			uncertain = true
		}
		if in := f.Intervention; in != nil {
			f = harness.Fault{Kind: "kill", Nodes: slices.Concat(in.Down, v.NodesIn(harness.NotServing))}
			// A join needs a quorum in the new layout, too, and the joining node may be fenced.
			uncertain = uncertain || v.Fault.Spare != "" && len(f.Nodes) > 0
			faults = append(faults, harness.Fault{Kind: "disk", Nodes: in.Full, Disk: &harness.DiskFault{Full: true}})
		}
		faults = append(faults, f)
	}

	if len(faults) == 0 {
		return t.Healthy
	}
	if t.Reaches[name] == nil {
		t.Reaches[name] = ReachUnder(t.Nodes, faults)
		t.Reaches[name].Uncertain = t.Reaches[name].Uncertain || uncertain
	}
	return t.Reaches[name]
}

// restartedDuringPause returns the nodes of a pause that another fault may have restarted before
// until. The new process on such a node is not paused.
func (t *Timeline) restartedDuringPause(pause Window, until time.Duration) (out []harness.NodeID) {
	if !pause.Fault.Does(harness.FreezesNodes) {
		return nil
	}
	for _, v := range t.Windows {
		if v.Fault.Does(harness.MayRestart) && v.Begun <= until && pause.Begun <= v.To {
			out = append(out, v.Fault.Nodes...)
		}
	}
	return slices.DeleteFunc(out, func(n harness.NodeID) bool {
		return !slices.Contains(pause.Fault.Nodes, n)
	})
}

// DescribeActiveFaults describes the faults that were active at a time.
func (t *Timeline) DescribeActiveFaults(at time.Duration) (out []string) {
	for _, v := range t.Windows {
		if v.From <= at && at <= v.LastConfirmedActive {
			out = append(out, v.String())
		}
	}
	return out
}
