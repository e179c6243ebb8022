package runner

import (
	"slices"

	"cartwheel/harness"
)

// followMembers redistributes idle threads over the store's members after a membership change.
// Each thread continues as a new process with a new client, because a session does not span nodes.
func (s *scheduler) followMembers() {
	if s.roster == nil {
		return
	}
	members := s.roster.Members(s.o.Cluster)
	if len(members) > 0 && !slices.Equal(members, s.homes) {
		joined := slices.DeleteFunc(slices.Clone(members), func(n harness.NodeID) bool {
			return slices.Contains(s.homes, n)
		})
		if len(joined) > 0 {
			s.rereads.beginSweep(joined)
		}
		s.homes = members
		for t := range s.threads {
			s.threads[t].stale = true
		}
	}
	for t := range s.threads {
		if th := &s.threads[t]; th.stale && th.op == nil {
			th.worker.dismiss()
			th.worker, th.stale = s.hire(th.worker.ctx, t), false
			th.process += len(s.threads)
		}
	}
}

// roster returns the target if clients have to follow its members in this run, or else nil.
func (r *run) roster() harness.Roster {
	changes := func(f harness.Fault) bool { return f.Does(harness.ChangesMembers) }
	if roster, ok := r.o.Target.(harness.Roster); ok &&
		slices.ContainsFunc(r.rec.Plan.Schedule, changes) {
		return roster
	}
	return nil
}

// everyNode lists the nodes that clients may have used, including temporarily added ones.
func (r *run) everyNode() []harness.NodeID {
	nodes := slices.Clone(r.nodes)
	if r.roster() == nil {
		return nodes
	}
	for _, f := range r.rec.Plan.Schedule {
		if f.Spare != "" {
			nodes = append(nodes, f.Spare)
		}
	}
	return nodes
}
