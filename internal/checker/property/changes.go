package property

import (
	"fmt"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/story"
	"cartwheel/harness/checker/timeline"
	"cartwheel/internal/checker/uptime"
)

// A change is a membership change, with the last history line of its fault.
type change struct {
	harness.MemberChange
	line harness.Op
}

func changesOf(h []harness.Op) (all []change) {
	for _, op := range lastEvidence(h) {
		for _, c := range op.Evidence.Changes {
			all = append(all, change{c, op})
		}
	}
	return all
}

// checkChanges records the first membership change that neither ended nor was refused, and returns
// its description. Later changes may only have waited for the first. The change counts as stuck
// only if a change of the same kind has completed earlier. Otherwise it is only recorded as a
// doubt, because the store may be slow, or the commands of its target file may be wrong.
func (e *ending) checkChanges() (summary string) {
	changes := changesOf(e.h)
	at := slices.IndexFunc(changes, func(c change) bool { return c.Pending })
	if at < 0 {
		return ""
	}
	c := changes[at]
	for _, earlier := range changes {
		if earlier.Completed && earlier.Name == c.Name && earlier.Ended <= c.Began {
			c.TookBefore = max(c.TookBefore, earlier.Ended-earlier.Began)
		}
	}
	what := fmt.Sprintf("the %s of %s neither ended nor was refused in %s", c.Name, c.Node,
		seconds(c.Ended-c.Began))
	if why := e.doubtOfChange(c); why != "" {
		e.doubts = append(e.doubts, what+", but "+why)
		return ""
	}
	e.found.Add(StuckChange, 0, func() harness.Anomaly {
		return harness.Anomaly{
			Site: c.Name, Ops: []int{c.line.Index}, Faults: []string{c.line.Fault.ID},
			Story: []string{
				fmt.Sprintf("From %s, %s.", story.Time(c.Began), what),
				fmt.Sprintf("No other fault was active, and an earlier %s took at most %s.", c.Name,
					seconds(c.TookBefore)),
				fmt.Sprintf("The fault ended with %q.", c.line.Error),
				"Note: if the store needs longer, raise --startup.",
			},
		}
	})
	return fmt.Sprintf("%s, without another fault; an earlier one took %s", what,
		seconds(c.TookBefore))
}

// doubtOfChange returns why a pending change may not be the store's fault, or "".
func (e *ending) doubtOfChange(c change) string {
	disturbed := slices.ContainsFunc(timeline.Attempts(e.h), func(w timeline.Window) bool {
		over := !w.HealFailed && !w.Fault.LeavesDamage() && w.Healed <= c.Began-e.quietFor(w.Fault)
		return w.Fault.ID != c.line.Fault.ID && w.Begun < c.Ended && !over &&
			!(w.From == 0 && w.Fault.Does(harness.ChangesMembers)) // it only waited behind c
	})
	switch {
	case disturbed:
		return "another fault may have disturbed it"
	case c.TookBefore == 0:
		return fmt.Sprintf("no %s has completed before: check the membership commands, or raise "+
			"--startup", c.Name)
	case c.Ended-c.Began < 2*c.TookBefore:
		return "an earlier one took " + seconds(c.TookBefore) + ": raise --startup"
	case uptime.Starved(e.h, c.Began):
		return "the machine was overloaded"
	}
	return ""
}

// quietFor returns how long after its heal a fault may still disturb a membership change. The
// result is 0 if the fault is itself a membership change, because its heal waits until the store
// has finished.
func (e *ending) quietFor(f harness.Fault) time.Duration {
	if f.Does(harness.ChangesMembers) {
		return 0
	}
	return e.recovery
}
