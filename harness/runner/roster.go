package runner

import (
	"slices"

	"cartwheel/harness"
)

// reassignThreadsToMembers redistributes idle threads over the store's members after a membership
// change. Each thread continues as a new process with a new client, because a session does not span
// nodes.
func (s *scheduler) reassignThreadsToMembers() {
	if s.roster == nil {
		return
	}

	members := s.roster.Members(s.opts.Cluster)
	if len(members) > 0 && !slices.Equal(members, s.homeNodes) {
		joined := slices.DeleteFunc(slices.Clone(members), func(n harness.NodeID) bool {
			return slices.Contains(s.homeNodes, n)
		})
		if len(joined) > 0 {
			s.rereads.beginSweep(joined)
		}
		s.homeNodes = members
		for t := range s.threads {
			s.threads[t].membershipChanged = true
		}
	}

	for t := range s.threads {
		if th := &s.threads[t]; th.membershipChanged && th.op == nil {
			th.worker.stop()
			th.worker, th.membershipChanged = s.startWorker(th.worker.ctx, t), false
			th.process += len(s.threads)
		}
	}
}

// rosterIfMembersChange returns the target if clients have to follow its members in this run, or
// else nil.
func (r *runState) rosterIfMembersChange() harness.MemberLister {
	changes := func(f harness.Fault) bool { return f.Does(harness.ChangesMembers) }
	if roster, ok := r.opts.Target.(harness.MemberLister); ok &&
		slices.ContainsFunc(r.recording.Plan.Schedule, changes) {
		return roster
	}
	return nil
}

// allClientNodes lists the nodes that clients may have used, including temporarily added ones.
func (r *runState) allClientNodes() []harness.NodeID {
	nodes := slices.Clone(r.nodes)
	if r.rosterIfMembersChange() == nil {
		return nodes
	}
	for _, f := range r.recording.Plan.Schedule {
		if f.Spare != "" {
			nodes = append(nodes, f.Spare)
		}
	}
	return nodes
}

// initialClientNodes returns the initial nodes that clients call.
func (r *runState) initialClientNodes() []harness.NodeID {
	return r.recording.Plan.Layout.ClientNodes(r.nodes)
}

// members returns the nodes that may have copies now.
func (r *runState) members() []harness.NodeID {
	if roster, ok := r.opts.Target.(harness.MemberLister); ok {
		return roster.Members(r.opts.Cluster)
	}
	return r.recording.Plan.Layout.ClientNodes(r.currentNodes())
}
