package property

import (
	"fmt"
	"slices"

	"cartwheel/harness"
	"cartwheel/harness/checker/uptime"
	"cartwheel/harness/finding/story"
	"cartwheel/harness/history/timeline"
)

// A membershipChange is a membership change, with the last history line of its fault.
type membershipChange struct {
	harness.MemberChange
	line harness.Op
}

func membershipChanges(h []harness.Op) (all []membershipChange) {
	for _, w := range timeline.Attempts(h) {
		if w.LastLine == nil {
			continue
		}
		for _, c := range w.LastLine.Evidence.Changes {
			all = append(all, membershipChange{c, *w.LastLine})
		}
	}
	return all
}

// checkMembershipChanges records the first membership change that neither ended nor was refused,
// and returns its description. Later changes may only have waited for the first. The change counts
// as stuck only if a change of the same kind has completed earlier. Otherwise it is only recorded
// as a doubt, because the store may be slow, or the commands of its target file may be wrong.
func (rc *recoveryCheck) checkMembershipChanges() (summary string) {
	changes := membershipChanges(rc.outline)
	at := slices.IndexFunc(changes, func(c membershipChange) bool { return c.Pending })
	if at < 0 {
		return ""
	}

	c := changes[at]
	for _, earlier := range changes {
		if earlier.Completed && earlier.Name == c.Name && earlier.Ended <= c.Began {
			c.TookBefore = max(c.TookBefore, earlier.Ended-earlier.Began)
		}
	}

	what := fmt.Sprintf("the %s of %s neither ended nor was refused in %s",
		c.Name, c.Node, formatSeconds(c.Ended-c.Began))
	if why := rc.doubtAboutChange(c); why != "" {
		rc.doubts = append(rc.doubts, what+", but "+why)
		return ""
	}

	rc.found.Add(StuckChange, 0, func() harness.Anomaly {
		return harness.Anomaly{
			Site:   c.Name,
			Ops:    []int{c.line.Index},
			Faults: []string{c.line.Fault.ID},
			Story: []string{
				fmt.Sprintf("From %s, %s.", story.Time(c.Began), what),
				fmt.Sprintf("No other fault was active, and an earlier %s took at most %s.",
					c.Name, formatSeconds(c.TookBefore)),
				fmt.Sprintf("The fault ended with %q.", c.line.Error),
				"Note: if the store needs longer, raise --startup.",
			},
		}
	})
	return fmt.Sprintf("%s, without another fault; an earlier one took %s", what, formatSeconds(c.TookBefore))
}

// doubtAboutChange returns why a pending change may not be the store's fault, or "".
func (rc *recoveryCheck) doubtAboutChange(c membershipChange) string {
	switch {
	case timeline.Attempts(rc.outline).MayHaveDisturbed(c.MemberChange, c.line.Fault.ID, rc.recovery):
		return "another fault may have interfered with it"
	case c.TookBefore == 0:
		return fmt.Sprintf("no %s has completed before: check the membership commands, or raise "+
			"--startup", c.Name)
	case c.Ended-c.Began < 2*c.TookBefore:
		return "an earlier one took " + formatSeconds(c.TookBefore) + ": raise --startup"
	case uptime.WasOverloadedSince(rc.outline, c.Began):
		return "the machine was overloaded"
	}
	return ""
}
