package crash

import (
	"cmp"
	"slices"
	"time"
)

// dyingMax is how long a process may take from its crash report to its exit, as for a core dump.
const dyingMax = 30 * time.Second

// An event is a crash, or a reason for a warning.
type event struct {
	Incident
	kind   string    // the kind of anomaly; empty if the event is at most a warning
	exit   *Incident // the exit that followed the report, if any
	excuse excuse
}

// events turns the incidents into events, in the order of time. It joins each exit with the report
// that explains the exit, and looks for an excuse for each event.
func (t record) events() (all []event) {
	var exits []Incident
	survived := t.survived()
	for _, in := range t.incidents {
		if survived[in.Index] {
			in.Type = Exception
		}
		kind, known := map[Type]string{
			Fatal: Crash, Sanitizer: SanitizerReport, OOM: OOMKill, Exception: "",
		}[in.Type]
		if known {
			all = append(all, event{Incident: in, kind: kind, excuse: t.excuse(in)})
		} else if in.Type == Exit {
			exits = append(exits, in)
		} else if in.Type == ChildExit {
			if e, ok := t.childEvent(in); ok {
				all = append(all, e)
			}
		}
	}
	for _, exit := range exits {
		e := event{Incident: exit, kind: UnexplainedExit, excuse: t.excuse(exit)}
		if e.excuse.why == "" {
			if c := t.causeOf(exit, all); c != nil {
				c.exit, c.kind = &exit, cmp.Or(c.kind, Crash)
				if c.Type == Exception && exit.At-exit.Lag < 0 {
					// Before the load, a node may exit because its peers are not up yet.
					c.excuse = excuse{t.doubt(exit), true}
				}
				continue
			}
			e.excuse = excuse{t.doubt(exit), true}
		}
		e.Site = describeExit(exit)
		all = append(all, e)
	}
	slices.SortStableFunc(all, func(a, b event) int { return cmp.Compare(a.At, b.At) })
	return withoutCauses(all)
}

// withoutCauses removes each exception that a crash is named after, which would otherwise also be
// reported as an exception that the process survived.
func withoutCauses(all []event) []event {
	return slices.DeleteFunc(slices.Clone(all), func(e event) bool {
		return e.kind == "" && e.Signature.Kind != "" && slices.ContainsFunc(all, func(c event) bool {
			return c.kind == Crash && c.Node == e.Node &&
				e.precedes(c.Incident, consequenceWithin) &&
				c.Signature.String() == e.Signature.String()
		})
	})
}

// causeOf returns the report that explains an exit: the latest fatal report or OOM kill, or else
// the last other report of the same process shortly before the exit. It returns nil if there is
// none.
func (t record) causeOf(exit Incident, reports []event) (cause *event) {
	for i := len(reports) - 1; i >= 0; i-- {
		switch r := &reports[i]; {
		case r.Node != exit.Node || r.exit != nil || r.Type == Exit || r.excuse.why != "",
			r.Type == ChildExit && r.kind == "":
		case r.Type == OOM && exit.precedes(r.Incident, reportSpan), // Docker may report it late
			(r.Type == Fatal || r.Type == OOM) && t.leadsTo(r.Incident, exit, dyingMax):
			return r
		case cause == nil && t.leadsTo(r.Incident, exit, reportSpan):
			cause = r
		}
	}
	return cause
}
