package crash

import (
	"cmp"
	"slices"
	"time"
)

// reportToExitMax is how long a process may take from its crash report to its exit, as for a core
// dump.
const reportToExitMax = 30 * time.Second

// A crashEvent is a crash, or a reason for a warning.
type crashEvent struct {
	Incident
	kind   string    // the kind of anomaly; empty if the event is at most a warning
	exit   *Incident // the exit that followed the report, if any
	excuse excuse
}

// crashEvents turns the incidents into events, in the order of time. It joins each exit with the
// report that explains the exit, and looks for an excuse for each event.
func (t incidentContext) crashEvents() (all []crashEvent) {
	var exits []Incident
	survived := t.survivedFatalReports()
	for _, in := range t.incidents {
		if survived[in.Index] {
			in.Type = Exception
		}
		kind, known := map[Type]string{
			Fatal: Crash, Sanitizer: SanitizerReport, OOM: OOMKill, Exception: "",
		}[in.Type]
		if known {
			all = append(all, crashEvent{Incident: in, kind: kind, excuse: t.findExcuse(in)})
		} else if in.Type == Exit {
			exits = append(exits, in)
		} else if in.Type == ChildExit {
			if e, ok := t.unloggedChildExitEvent(in); ok {
				all = append(all, e)
			}
		}
	}

	for _, exit := range exits {
		e := crashEvent{Incident: exit, kind: UnexplainedExit, excuse: t.findExcuse(exit)}
		if e.excuse.why == "" {
			if c := t.causeOfExit(exit, all); c != nil {
				c.exit, c.kind = &exit, cmp.Or(c.kind, Crash)
				if c.Type == Exception && exit.At-exit.Lag < 0 {
					// Before the load, a node may exit because its peers are not up yet.
					c.excuse = excuse{why: t.doubtAboutExit(exit), warn: true}
				}
				continue
			}
			e.excuse = excuse{why: t.doubtAboutExit(exit), warn: true}
		}
		e.Site = describeExit(exit)
		all = append(all, e)
	}

	slices.SortStableFunc(all, func(a, b crashEvent) int { return cmp.Compare(a.At, b.At) })
	return withoutCausingExceptions(all)
}

// withoutCausingExceptions removes each exception that a crash is named after, which would
// otherwise also be reported as an exception that the process survived.
func withoutCausingExceptions(all []crashEvent) []crashEvent {
	return slices.DeleteFunc(slices.Clone(all), func(e crashEvent) bool {
		return e.kind == "" && e.Signature.Kind != "" && slices.ContainsFunc(all, func(c crashEvent) bool {
			return c.kind == Crash && c.Node == e.Node &&
				e.precedes(c.Incident, followUpDelayMax) && c.Signature.String() == e.Signature.String()
		})
	})
}

// causeOfExit returns the report that explains an exit: the latest fatal report or OOM kill, or
// else the last other report of the same process shortly before the exit. It returns nil if there
// is none.
func (t incidentContext) causeOfExit(exit Incident, reports []crashEvent) (cause *crashEvent) {
	for i := len(reports) - 1; i >= 0; i-- {
		switch r := &reports[i]; {
		case r.Node != exit.Node || r.exit != nil || r.Type == Exit || r.excuse.why != "",
			r.Type == ChildExit && r.kind == "":
		case r.Type == OOM && exit.precedes(r.Incident, reportSpan), // Docker may report it late
			(r.Type == Fatal || r.Type == OOM) && t.precedesWithoutRestart(r.Incident, exit, reportToExitMax):
			return r
		case cause == nil && t.precedesWithoutRestart(r.Incident, exit, reportSpan):
			cause = r
		}
	}
	return cause
}
