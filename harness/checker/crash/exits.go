package crash

import (
	"fmt"
	"slices"
	"time"
)

// crashSignals are the signals of Linux that a process gets for an error of its own.
var crashSignals = map[int]string{4: "SIGILL", 6: "SIGABRT", 7: "SIGBUS", 8: "SIGFPE", 11: "SIGSEGV"}

// ChildFailureStatus returns the Status of a [ChildExit] from a wait status and the age of the
// process. The result is empty if the process ended normally: with status 0, by a signal such as
// SIGTERM, or quickly with status 1, which is how a command such as grep answers "no".
func ChildFailureStatus(wait int, age time.Duration) string {
	switch signal, code := wait&0x7f, wait>>8; {
	case signal == 9:
		return "SIGKILL"
	case signal != 0:
		return crashSignals[signal]
	case code == 0, code == 1 && age < 500*time.Millisecond:
		return ""
	default:
		return fmt.Sprint("status ", code)
	}
}

// isByCrashSignal reports whether an exit was by one of crashSignals.
func (in Incident) isByCrashSignal() bool {
	for number, name := range crashSignals {
		if in.Status == name || in.Type == Exit && in.Status == fmt.Sprint("status ", 128+number) {
			return true
		}
	}
	return false
}

// mayExplainExit reports whether a report may be about an exit. For a child process the report may
// also follow the exit, because a supervisor logs the exit of its child afterwards.
func (t incidentContext) mayExplainExit(report, exit Incident) bool {
	return t.precedesWithoutRestart(report, exit, reportToExitMax) ||
		exit.Type != Exit && exit.precedes(report, reportSpan)
}

// precedesWithoutRestart reports whether an incident may have happened at most d before a later
// one, with no restart of the node's process between the two.
func (t incidentContext) precedesWithoutRestart(in, later Incident, d time.Duration) bool {
	return in.precedes(later, d) && !t.hasIncidentOnNode(later, Exit, func(exit Incident) bool {
		restart := func(start Incident) bool { return exit.At <= start.At && start.At <= later.At }
		return in.At <= exit.At-exit.Lag && exit.At < later.At-later.Lag && t.hasIncidentOnNode(exit, Start, restart)
	})
}

// unloggedChildExitEvent returns the event for the failure of a descendant of the node's first
// process, unless a log has reported the failure. Only a death by a signal is a crash, because
// helpers and workers may exit with any status.
func (t incidentContext) unloggedChildExitEvent(in Incident) (e crashEvent, ok bool) {
	reported := func(r Incident) bool { return t.mayExplainExit(r, in) && t.findExcuse(r).why == "" }
	if t.hasIncidentOnNode(in, Fatal, reported) || t.hasIncidentOnNode(in, Sanitizer, reported) {
		return e, false
	}
	in.Site = in.Message
	if in.isByCrashSignal() {
		e.kind = Crash
	}
	e.Incident, e.excuse = in, t.findExcuse(in)
	return e, true
}

// survivedFatalReports returns the history indices of the fatal reports that no process died of.
// Survival is certain if the exits of all the node's processes were being watched at the time of
// the report. Survival is assumed in two more cases: an equal report was survived at another time,
// or the report is a single line from before the load, on a node whose child processes were ever
// watched.
func (t incidentContext) survivedFatalReports() map[int]bool {
	var candidates []Incident
	harmless := map[string]bool{} // by the identity of the report
	for _, in := range t.incidents {
		if in.Type != Fatal || in.Custom || t.hasExitNearReport(in) {
			continue
		}
		candidates = append(candidates, in)
		if t.hasIncidentOnNode(in, ChildrenWatched, func(w Incident) bool {
			ended := func(e Incident) bool { return e.Status != "" && w.At < e.At && e.At < in.At }
			return in.At < 0 && len(in.Text) == 1 || w.At <= in.At-in.Lag && !t.hasIncidentOnNode(in, Exit, ended)
		}) {
			harmless[in.deduplicationKey()] = true
		}
	}

	indices := map[int]bool{}
	for _, in := range candidates {
		indices[in.Index] = harmless[in.deduplicationKey()]
	}
	return indices
}

// hasExitNearReport reports whether a process has ended around a report, other than by a fault.
func (t incidentContext) hasExitNearReport(report Incident) bool {
	return slices.ContainsFunc(t.incidents, func(end Incident) bool {
		return (end.Type == Exit || end.Type == ChildExit) && end.Node == report.Node &&
			t.mayExplainExit(report, end) && (t.findExcuse(end).why == "" ||
			end.Status != killedStatus && end.Status != "status 0" && report.precedes(end, reportSpan))
	})
}
