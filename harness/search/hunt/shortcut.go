package hunt

import (
	"cmp"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/launch"
	"cartwheel/harness/search/hunt/result"
	"cartwheel/nemesis"
)

// briefOutage is how long the nodes of [faultOnAllNodes] stay down.
const briefOutage = 200 * time.Millisecond

// shortcutRound returns a replay that has one fault, on all nodes. A crash that loses some writes of
// one node mostly loses many if no replica is left, and costs only one restart. But such a fault may
// also reach other bugs than the run has. So a shortcut can prove a regression, but can neither clear
// a failure nor count as having missed it, see [baselineComparison.dropFailedShortcut].
func (p *planner) shortcutRound(s suspect, narrow round) (_ round, ok bool) {
	if s.OnAllNodes == nil || !p.offersFault(*s.OnAllNodes) {
		return round{}, false
	}

	f := *s.OnAllNodes
	f.Start, f.Stop = narrowLoadMargin, narrowLoadMargin+briefOutage

	r := narrow
	r.Faults, r.Time, r.IsShortcut = []harness.Fault{f}, f.Stop+time.Second, true
	r.Nemesis = nemesisFlagFor(r.Faults)
	return r, true
}

// faultOnAllNodes returns a fault that ends all nodes in the way in which a fault of a run has ended
// some: with the same signal, at the same point, and with the same loss of unsynced data. In a cluster
// with roles it ends all nodes of one role. The result is nil if the run has no such fault.
func faultOnAllNodes(res harness.Result, id string) *harness.Fault {
	i := slices.IndexFunc(res.Faults, func(r harness.FaultRecord) bool { return r.Fault.ID == id })
	if i < 0 {
		return nil
	}

	f := res.Faults[i].Fault
	if !f.Does(harness.KillsNodes) || f.Upgrade || len(f.Nodes) == 0 {
		return nil
	}

	all := &harness.Fault{
		ID: "f1", Kind: f.Kind, Name: "all", Nodes: res.Plan.Nodes,
		Signal: f.Signal, Point: cmp.Or(res.Faults[i].Evidence.Reached, f.Point), Tear: f.Tear,
	}
	if role := res.Plan.Layout.RoleOf(f.Nodes[0]); len(role.Nodes) > 0 {
		all.Nodes = slices.Compact(slices.Sorted(slices.Values(slices.Concat(role.Nodes, f.Nodes))))
	}
	if f.Kind == nemesis.CrashKind && f.Does(harness.DropsUnsynced) {
		all.Name = "power-all"
	} else if (namedFault{f.Kind, f.Name}) == crashEach { // its point may need the hooks
		all.Name = f.Name
	}
	return all
}

// setClosestFault notes the fault of a run that has most likely caused the failure. A few violations
// get no shortcut, because they mostly come from a race that a single fault would miss.
func (s *suspect) setClosestFault(res harness.Result, id string) {
	s.ClosestFault = id
	all := faultOnAllNodes(res, id)
	if all == nil || s.Sighting.Size < farMoreViolationsFactor {
		return
	}

	hadAll := func(r harness.FaultRecord) bool { return r.Fault.ID == id && len(r.Fault.Nodes) == len(all.Nodes) }
	if !slices.ContainsFunc(res.Faults, hadAll) { // or else the narrowest test is that fault anyway
		s.OnAllNodes = all
	}
}

// offersFault reports whether the hunt may inject a fault by its name.
func (p *planner) offersFault(f harness.Fault) bool {
	return slices.ContainsFunc(p.offer.Faults, func(c launch.FaultChoice) bool {
		return c.Kind == f.Kind && slices.Contains(c.Names, f.Name)
	})
}

// dropFailedShortcut removes a suspect's shortcut once it has not told the builds apart: the baseline
// has failed it, the current build has passed it more often than not, or a build could not run it.
func (c *baselineComparison) dropFailedShortcut(s *suspect) {
	test := s.tests[0]
	if !test.IsShortcut || s.answer() == result.Regression {
		return
	}

	shown, missed := c.countRecurrences(s, test)
	e := c.evidenceFor(s, test.id)
	if missed > shown || s.inconclusiveReplays > 0 || countAtLeast(e.baseline, s.Sighting.minComparableSize()) > 0 {
		s.tests, s.OnAllNodes, s.inconclusiveReplays = s.tests[1:], nil, 0
		delete(s.Replays, test.id)
	}
}
