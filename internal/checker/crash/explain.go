package crash

import (
	"math"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/timeline"
	"cartwheel/internal/checker/nodestate"
)

const (
	forever = time.Duration(math.MaxInt64 / 2)
	// aftermath is how long after its heal a fault may still end a process: a store may meet the
	// error of a failed write only at its next sync.
	aftermath = 10 * time.Second
	// announcedWithin is how long a store may take from the announcement of its exit to the exit.
	announcedWithin = 10 * time.Second
	// probedWithin is how long Kubernetes may take to end a process that has not answered its
	// probes: the default grace period.
	probedWithin = 30 * time.Second
	killedStatus = "status 137" // of a container after SIGKILL
)

// healing returns when the heal of a fault began, or forever.
func healing(w timeline.Window) time.Duration { return min(w.Healing, forever) }

// healed returns when the heal of a fault ended, or forever. If the heal has failed, a faulty disk
// or a changed membership may last to the end of the run.
func healed(w timeline.Window) time.Duration {
	if w.HealFailed && w.Fault.Does(harness.ChangesMembers|harness.DisturbsDisk) {
		return forever
	}
	return min(w.Healed, forever)
}

func (in Incident) within(from, to time.Duration) bool {
	return in.At >= from && in.At-in.Lag <= to
}

// An excuse says why an incident is no violation.
type excuse struct {
	why  string // continues "n1 exited ..."; empty: there is no excuse
	warn bool   // the incident is still reported as a warning
}

// A record holds the parts of a history that may explain an incident.
type record struct {
	faults    []timeline.Window
	incidents []Incident
	nodes     nodestate.States
}

// has reports whether the node of the given incident has another incident that is of the given type
// and satisfies ok.
func (t record) has(of Incident, is Type, ok func(Incident) bool) bool {
	return slices.ContainsFunc(t.incidents, func(in Incident) bool {
		return in.Node == of.Node && in.Type == is && in.Index != of.Index && ok(in)
	})
}

// excuse returns why an incident is no violation, or the zero value if there is no reason. The
// usual reason is a fault that is meant to end the process, or under which a correct store may
// exit. An exit that the store has announced and a deleted pod are excuses too.
func (t record) excuse(in Incident) (found excuse) {
	// Only a fault that was stopping the process excuses a sanitizer's report or an OOM kill.
	defect := in.Type == Sanitizer || in.Type == OOM
	crashed := in.Type == Fatal || in.byCrashSignal()
	for _, w := range t.faults {
		f := w.Fault
		hit, until := slices.Contains(f.Nodes, in.Node), healed(w)+aftermath
		if t.nodes[in.Node].DamagedBy == f.ID {
			until = forever
		}
		switch {
		case f.Name == Eviction: // an eviction explains only an exit that is marked as Deleted
		case hit && f.Does(harness.KillsNodes) && t.stops(w, in):
			return excuse{"while " + f.ID + " stopped it", crashed || defect}
		case defect:
		case hit && f.Disk != nil && f.Disk.Fails() && in.within(w.Begun, until) &&
			!t.neverRecovers(w, in):
			return excuse{why: "on the faulty disk of " + f.ID}
		case f.Does(harness.ChangesMembers) && (hit && in.within(w.Begun, until) ||
			f.Spare == in.Node && in.within(w.Begun, forever)):
			found = excuse{"while " + f.ID + " changed its membership", crashed}
		case f.Does(harness.RunsUserCode) && in.within(w.Begun, until) && found.why == "":
			found = excuse{"during " + f.ID + ", whose effects are not known", crashed}
		}
	}
	announced := func(a Incident) bool {
		return t.leadsTo(a, in, announcedWithin) ||
			in.Type == ChildExit && in.precedes(a, reportSpan)
	}
	if found.why == "" && !defect && t.has(in, Announcement, announced) {
		return excuse{why: "as it had announced"}
	}
	dying := func(report Incident) bool { return t.leadsTo(report, in, dyingMax) }
	if found.why == "" && in.Deleted && !crashed && !t.has(in, Fatal, dying) {
		return excuse{"because its pod was deleted or evicted from outside the run", true}
	}
	return found
}

// neverRecovers reports whether the process of an incident was started after the heal of the disk
// fault w began, on a node that never came back. Such a process has met no injected disk error, so
// the fault does not excuse the incident.
func (t record) neverRecovers(w timeline.Window, in Incident) bool {
	return t.nodes.Lost(in.Node) && !w.HealFailed && t.has(in, Start, func(s Incident) bool {
		return healing(w) <= s.At && s.At <= in.At
	})
}

// stops reports whether the kill w was ending the process when the incident happened. The kill does
// not explain a crash after the restart.
func (t record) stops(w timeline.Window, in Incident) bool {
	f := w.Fault
	if f.Point != nil && !f.Point.Starting && in.byCrashSignal() {
		return false // the process ran as usual while the fault waited for its point
	}
	if in.within(w.Begun, healing(w)) {
		return true
	}
	// The exit that the kill has caused may be seen late, but a kill causes only one exit.
	earlier := func(e Incident) bool { return e.At >= w.Begun && e.At < in.At }
	if in.Type != Exit || !in.within(w.Begun, healed(w)) {
		return false
	}
	if f.Does(harness.KillsAgain) && (in.Status == "" || in.Status == killedStatus) {
		second := func(e Incident) bool {
			return earlier(e) && t.has(e, Exit, func(o Incident) bool {
				return earlier(o) && o.At < e.At
			})
		}
		return !t.has(in, Exit, second)
	}
	return !t.has(in, Exit, earlier) && !t.has(in, Start, earlier)
}

const unread = "but its log was not read that far"

// doubt returns why an exit without a crash report may not be a bug of the store, or "" if there is
// no reason for doubt.
func (t record) doubt(in Incident) string {
	if in.At-in.Lag < 0 {
		return "before the load began"
	}
	if in.Unread {
		return unread
	}
	back := t.has(in, Start, func(s Incident) bool { return s.At >= in.At })
	for _, w := range t.faults {
		f := w.Fault
		hit := slices.Contains(f.Nodes, in.Node)
		alone := len(f.Nodes) == 1 && !slices.ContainsFunc(t.faults, func(o timeline.Window) bool {
			return o.Fault.ID != f.ID && in.within(o.Begun, healed(o))
		})
		switch {
		case in.Probed && in.within(w.Begun, healed(w)+probedWithin):
			return "around " + f.ID + ", perhaps because its liveness probe failed"
		case hit && f.Does(harness.RunsTask) && back && in.within(w.Begun, healed(w)):
			return "while the command of " + f.ID + " ran"
		// A store may refuse to start without its peers. An exit without a status may also be that
		// of a script that has started the store.
		case hit && f.Does(harness.KillsNodes) && back && in.within(healing(w), healed(w)) &&
			(!alone || in.Status == ""):
			return "while it was starting after " + f.ID
		}
	}
	return ""
}
