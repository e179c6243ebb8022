package crash

import (
	"math"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/nodestate"
	"cartwheel/harness/finding/exemption"
	"cartwheel/harness/history/timeline"
)

const (
	forever = time.Duration(math.MaxInt64 / 2)
	// exitGraceAfterHeal is how long after its heal a fault may still end a process: a store may
	// meet the error of a failed write only at its next sync.
	exitGraceAfterHeal = 10 * time.Second
	// announcementToExitMax is how long a store may take from the announcement of its exit to the
	// exit.
	announcementToExitMax = 10 * time.Second
	// probeKillDelayMax is how long Kubernetes may take to end a process that has not answered its
	// probes: the default grace period.
	probeKillDelayMax = 30 * time.Second
	killedStatus      = "status 137" // of a container after SIGKILL
)

// healStart returns when the heal of a fault began, or forever.
func healStart(w timeline.Window) time.Duration { return min(w.Healing, forever) }

// healEnd returns when the heal of a fault ended, or forever. If the heal has failed, a faulty disk
// or a changed membership may last to the end of the run.
func healEnd(w timeline.Window) time.Duration {
	if w.HealFailed && w.Fault.Does(harness.ChangesMembers|harness.ImpairsDisk) {
		return forever
	}
	return min(w.Healed, forever)
}

func (in Incident) isWithin(from, to time.Duration) bool {
	return in.At >= from && in.At-in.Lag <= to
}

// An excuse says why an incident is no violation.
type excuse struct {
	id   exemption.ID // empty if there is only a doubt
	why  string       // continues "n1 exited ..."; empty: there is no excuse
	warn bool         // the incident is still reported as a warning
}

// An incidentContext holds the parts of a history that may explain an incident.
type incidentContext struct {
	faults    []timeline.Window
	incidents []Incident
	nodes     nodestate.States
}

// hasIncidentOnNode reports whether the node of the given incident has another incident that is of
// the given type and satisfies match.
func (t incidentContext) hasIncidentOnNode(incident Incident, typ Type, match func(Incident) bool) bool {
	return slices.ContainsFunc(t.incidents, func(in Incident) bool {
		return in.Node == incident.Node && in.Type == typ && in.Index != incident.Index && match(in)
	})
}

// findExcuse returns why an incident is no violation, or the zero value if there is no reason. The
// usual reason is a fault that is meant to end the process, or under which a correct store may exit.
// An exit that the store has announced and a deleted pod are excuses too.
func (t incidentContext) findExcuse(in Incident) (found excuse) {
	// Only a fault that was stopping the process excuses a sanitizer's report or an OOM kill.
	defect := in.Type == Sanitizer || in.Type == OOM
	crashed := in.isCrash()
	for _, w := range t.faults {
		f := w.Fault
		hit, until := slices.Contains(f.Nodes, in.Node), healEnd(w)+exitGraceAfterHeal
		isGone := hit && f.Stays() || f.Spare == in.Node && !f.Stays()
		if isGone || hit && f.LeavesDamage() {
			until = forever
		}

		switch {
		case f.Name == EvictionFaultName: // an eviction explains only an exit that is marked as Deleted
		case hit && f.Does(harness.KillsNodes) && t.killExplains(w, in):
			return excuse{exemption.StoppedNode, "while " + f.ID + " stopped it", crashed || defect}
		case defect, crashed && f.Disk != nil && f.Disk.Tolerated:
		case hit && f.Disk != nil && f.Disk.MustStart:
			if t.wasStoppedForDamage(w, in) {
				return excuse{id: exemption.StoppedNode, why: "while " + f.ID + " stopped it"}
			}
		case hit && f.Disk != nil && f.Disk.Fails() && in.isWithin(w.Begun, until) &&
			!t.isFailedRecoveryAfterHeal(w, in):
			return excuse{exemption.FaultyDisk, "on the faulty disk of " + f.ID, crashed && f.RewindsDisk()}
		case f.Does(harness.ChangesMembers) && (hit || f.Spare == in.Node) && in.isWithin(w.Begun, until):
			found = excuse{exemption.ChangedMembers, "while " + f.ID + " changed its membership", crashed}
		case f.Does(harness.RunsUserCode) && in.isWithin(w.Begun, until) && found.why == "":
			found = excuse{exemption.UserFault, "during " + f.ID + ", whose effects are not known", crashed}
		}
	}

	announced := func(a Incident) bool {
		return t.precedesWithoutRestart(a, in, announcementToExitMax) ||
			in.Type == ChildExit && in.precedes(a, reportSpan)
	}
	if found.why == "" && !defect && t.hasIncidentOnNode(in, AnnouncedExit, announced) {
		return excuse{id: exemption.AnnouncedExit, why: "as it had announced"}
	}

	dying := func(report Incident) bool { return t.precedesWithoutRestart(report, in, reportToExitMax) }
	if found.why == "" && in.Deleted && !crashed && !t.hasIncidentOnNode(in, Fatal, dying) {
		return excuse{exemption.RemovedNode, "because its pod was deleted or evicted from outside the run", true}
	}
	return found
}

// wasStoppedForDamage reports whether an incident is an exit by which the fault w has stopped the node
// to change its files. If the status is not known, only the first exit counts.
func (t incidentContext) wasStoppedForDamage(w timeline.Window, in Incident) bool {
	if in.Type != Exit || in.isCrash() || !in.isWithin(w.Begun, healEnd(w)) {
		return false
	}

	isEarlier := func(e Incident) bool { return w.Begun <= e.At && e.At < in.At }
	mayBeFirstStop := in.Status == "" && w.Fault.Disk.AtRest() || w.Fault.Disk.Stopped
	return in.Status == killedStatus || mayBeFirstStop && !t.hasIncidentOnNode(in, Exit, isEarlier) ||
		in.Status == "" && w.Fault.Disk.RestoresCopy()
}

// isFailedRecoveryAfterHeal reports whether the process of an incident was started after the heal
// of the disk fault w began, on a node that never came back. Such a process has met no injected
// disk error, so the fault does not excuse the incident.
func (t incidentContext) isFailedRecoveryAfterHeal(w timeline.Window, in Incident) bool {
	return t.nodes.HasExitedForGood(in.Node) && !w.HealFailed && t.hasIncidentOnNode(in, Start, func(s Incident) bool {
		return healStart(w) <= s.At && s.At <= in.At
	})
}

// killExplains reports whether the kill w was ending the process when the incident happened. The
// kill does not explain a crash after the restart.
func (t incidentContext) killExplains(w timeline.Window, in Incident) bool {
	f := w.Fault
	if f.Point != nil && !f.Point.Starting && (in.isByCrashSignal() || isFatalBeforeHold(w, in)) {
		return false // the process ran as usual while the fault waited for its point
	}
	if in.isWithin(w.Begun, healStart(w)) {
		return true
	}

	// The exit that the kill has caused may be seen late, but a kill causes only one exit.
	earlier := func(e Incident) bool { return e.At >= w.Begun && e.At < in.At }
	if in.Type != Exit || !in.isWithin(w.Begun, healEnd(w)) {
		return false
	}

	if f.Does(harness.KillsAgain) && (in.Status == "" || in.Status == killedStatus) {
		second := func(e Incident) bool {
			return earlier(e) && t.hasIncidentOnNode(e, Exit, func(o Incident) bool {
				return earlier(o) && o.At < e.At
			})
		}
		return !t.hasIncidentOnNode(in, Exit, second)
	}
	return !t.hasIncidentOnNode(in, Exit, earlier) && !t.hasIncidentOnNode(in, Start, earlier)
}

// isFatalBeforeHold reports whether a node had a fatal error while a fault was still waiting for it
// to come to its crash point. A node with a held thread may rightly give up.
func isFatalBeforeHold(w timeline.Window, in Incident) bool {
	probes := w.Evidence.Probes
	waitEnd := slices.IndexFunc(probes, func(p harness.Probe) bool { return p.When == "during" })
	wasHeld := slices.ContainsFunc(probes, func(p harness.Probe) bool { return p.Held == in.Node })

	return in.Type == Fatal && waitEnd >= 0 && in.At < probes[waitEnd].Time && !wasHeld
}

const unreadLogDoubt = "but its log was not read that far"

// doubtAboutExit returns why an exit without a crash report may not be a bug of the store, or "" if
// there is no reason for doubt.
func (t incidentContext) doubtAboutExit(in Incident) string {
	if in.At-in.Lag < 0 {
		return "before the load began"
	}
	if in.Unread {
		return unreadLogDoubt
	}

	restarted := t.hasIncidentOnNode(in, Start, func(s Incident) bool { return s.At >= in.At })
	for _, w := range t.faults {
		f := w.Fault
		hit := slices.Contains(f.Nodes, in.Node)
		isOnlyFault := len(f.Nodes) == 1 && !slices.ContainsFunc(t.faults, func(o timeline.Window) bool {
			return o.Fault.ID != f.ID && in.isWithin(o.Begun, healEnd(o))
		})
		switch {
		case in.Probed && in.isWithin(w.Begun, healEnd(w)+probeKillDelayMax):
			return "around " + f.ID + ", perhaps because its liveness probe failed"
		case hit && f.Does(harness.RunsTask) && restarted && in.isWithin(w.Begun, healEnd(w)):
			return "while the command of " + f.ID + " ran"
		// A store may refuse to start without its peers. An exit without a status may also be that
		// of a script that has started the store.
		case hit && f.Does(harness.KillsNodes) && restarted && in.isWithin(healStart(w), healEnd(w)) &&
			(!isOnlyFault || in.Status == ""):
			return "while it was starting after " + f.ID
		}
	}
	return ""
}
