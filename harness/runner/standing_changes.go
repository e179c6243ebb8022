package runner

import (
	"context"
	"errors"
	"io"
	"slices"
	"sync"
	"time"

	"cartwheel/harness"
	"cartwheel/internal/panics"
)

// An undo moves the data again, and so repairs what a change of members has damaged. The last
// changes of a run therefore stay, and the final phase reads the keys on the new members. Only a
// [Series] undoes them, before its next run.

// newMembershipTimeMin is the least time for which the clients of a steady load use a new
// membership.
const newMembershipTimeMin = 2 * time.Second

// standingChanges are the changes of members that have been healed without an undo.
type standingChanges struct {
	mu     sync.Mutex
	faults []harness.Fault // in the order of their injection
}

func (s *standingChanges) add(f harness.Fault) {
	s.mu.Lock()
	defer s.mu.Unlock()
	later := slices.IndexFunc(s.faults, func(g harness.Fault) bool { return g.Start > f.Start })
	if later < 0 {
		later = len(s.faults)
	}
	s.faults = slices.Insert(s.faults, later, f)
}

func (s *standingChanges) all() []harness.Fault {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.faults)
}

// currentNodes returns the nodes of the cluster after the standing changes.
func (r *runState) currentNodes() []harness.NodeID {
	return harness.MembersAfter(r.nodes, r.standing.all()...)
}

// scheduledOutcome says what becomes of a change of the schedule, if that leaves it open. delay is
// how far the schedule is behind. The checkers of a store with [Reported] recovery expect service
// from the initial nodes, for as long as the load goes on.
func (r *loadPhase) scheduledOutcome(f harness.Fault, delay time.Duration) harness.ChangeOutcome {
	if f.Then != "" || !f.CanStay() || r.opts.Recovery != Observed {
		return f.Then
	}

	isNextChange := func(g harness.Fault) bool {
		return g.Does(harness.ChangesMembers) && g.Start > f.Start && !r.shouldSkipFault(g.Start+delay)
	}
	if slices.ContainsFunc(r.recording.Plan.Schedule, isNextChange) && r.recoveries.loadEndedAt.Load() == nil {
		return harness.ChangeIsUndone
	}
	return harness.ChangeStays
}

// settleOutcome notes the outcome of a change whose heal begins. A change that has failed is
// undone, because nobody knows which members it has left.
func (r *loadPhase) settleOutcome(f *harness.Fault, e harness.Evidence) {
	if f.Stays() && e.Injected == 0 {
		f.Then = harness.ChangeIsUndone
	}
	if f.Stays() {
		r.standing.add(*f)
	}
}

// retargetAfterChanges adapts a fault that was planned for the initial nodes to the standing
// changes. A kill of all nodes includes the new ones, and a fault of a removed node hits another
// node.
func (r *loadPhase) retargetAfterChanges(f *harness.Fault) {
	if len(r.standing.all()) == 0 || len(f.Nodes) == 0 {
		return
	}

	nodes := r.currentNodes()
	isRemoved := func(n harness.NodeID) bool { return !slices.Contains(nodes, n) && slices.Contains(r.nodes, n) }
	switch {
	case f.Does(harness.KillsNodes) && len(f.Nodes) == len(r.nodes):
		f.Nodes = nodes
	case len(f.Nodes) == 1 && isRemoved(f.Nodes[0]):
		swapNodes(f, f.Nodes[0], nodes[0])
	case len(f.Links) == 0 && slices.ContainsFunc(f.Nodes, func(n harness.NodeID) bool { return !isRemoved(n) }):
		f.Nodes = slices.DeleteFunc(slices.Clone(f.Nodes), isRemoved)
	}
}

// swapNodes lets two nodes take each other's place in a fault.
func swapNodes(f *harness.Fault, a, b harness.NodeID) {
	swapped := func(n harness.NodeID) harness.NodeID {
		switch n {
		case a:
			return b
		case b:
			return a
		}
		return n
	}

	f.Nodes, f.Links = slices.Clone(f.Nodes), slices.Clone(f.Links)
	for i, n := range f.Nodes {
		f.Nodes[i] = swapped(n)
	}
	for i, l := range f.Links {
		f.Links[i] = harness.Link{From: swapped(l.From), To: swapped(l.To)}
	}
}

// undoStandingChanges restores the initial members of a run that has ended. It writes no history.
func (r *runState) undoStandingChanges(ctx context.Context) (err error) {
	if c, ok := r.opts.Target.(io.Closer); ok { // the target opens clients again
		defer func() { err = errors.Join(err, panics.Catch(c.Close)) }()
	}

	changes := r.standing.all()
	ctx, cancel := context.WithTimeout(ctx, time.Duration(2*len(changes))*r.opts.FaultLimit)
	defer cancel()

	for _, f := range slices.Backward(changes) {
		f.Then = harness.ChangeIsUndone
		evidence := &harness.Evidence{Injected: r.now()}
		undo := func() error { return r.opts.Nemesis.Heal(ctx, r.opts.Cluster, f, evidence, r.now) }
		if err := panics.Catch(undo); err != nil {
			return err
		}
	}
	return nil
}
