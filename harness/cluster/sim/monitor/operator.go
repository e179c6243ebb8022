package monitor

import (
	"slices"
	"time"

	"cartwheel/harness/cluster/sim/disk"
	"cartwheel/store"
	"cartwheel/store/admin"
	"cartwheel/store/admission"
	"cartwheel/store/ring"
	"cartwheel/store/storage"
)

// A notice is the state that a node last reported to its process through callbacks. The daemon
// uses it for its health status and its connections.
type notice struct {
	draining bool
	members  []store.Member
}

// checkNotice verifies that the callbacks have reported the same state that operators see.
func (l *life) checkNotice(v *servedCall) {
	if l.says.draining != l.draining {
		l.violates(processIsNotified, "draining is %t, and it has not told its process", l.draining)
	}
	if h := l.layouts(); h.Stamp() == v.knew.Stamp() && len(h.Live()) == len(v.knew.Live()) &&
		!slices.Equal(l.says.members, h.Members()) {
		l.violates(processIsNotified, "it has told its process of the members %v, and knows %v",
			l.says.members, h.Members())
	}
}

// checkStatus compares the status that a node reports with what the monitor has observed.
func (l *life) checkStatus(st admin.Status) {
	if age := l.now - l.changed; l.well() && prompt < age && age < st.WriteAge {
		l.violates(truthfulStatus, "it changed a record %v ago, and says %v", age, st.WriteAge)
	}
	l.checkTrees(st)
	for _, p := range st.Peers {
		if !p.Up && l.trusts(p.Node, l.now) {
			l.violates(noDetours, "it believes that %s is down, which answers", p.Node)
		}
	}
}

// checksWithin allows for the start of a full scan of the records, and for its pass over empty
// partitions.
const checksWithin = 25 * time.Second

// checkTrees verifies that the scheduled scan of all records takes place.
func (l *life) checkTrees(st admin.Status) {
	if !l.well() || l.damage {
		return
	}
	slowest := checksWithin + time.Duration(len(l.copies))*time.Second/admission.ShareMin
	if every := l.config.CheckInterval; every > 0 && l.config.RepairInterval == 0 &&
		st.Uptime > every+slowest && st.Counters["repair_checks"] == 0 {
		l.violates(antiEntropyRepairs, "it has not checked its hash trees in %v",
			st.Uptime.Round(time.Second))
	}
}

// checkPending verifies the reported list of nodes that a layout change is waiting for.
func (l *life) checkPending(m admin.Members) {
	if len(m.Live) < 2 {
		return
	}
	for _, n := range m.Nodes {
		done := map[string]uint64{"ack": n.Acked, "sync": n.Synced, "sync-ack": n.SyncAcked}[m.Step]
		waits := done < m.Live[len(m.Live)-1].Number && !l.layouts().Fenced(n.ID)
		if waits != slices.Contains(m.WaitsFor, n.ID) {
			l.violates(truthfulStatus, "it waits for %q of %v, and knows %+v of %s", m.Step,
				m.WaitsFor, n.Notes, n.ID)
		}
	}
}

// checkOwns verifies the reported number of partitions that each node owns before and after a
// change.
func (l *life) checkOwns(v *servedCall, m admin.Members) {
	h := l.layouts()
	if !h.Joined() || h.Stamp() != v.knew.Stamp() || len(h.Live()) != len(v.knew.Live()) {
		return
	}
	owns := func(in *ring.Layout, n store.NodeID) (count int) {
		for p := range ring.Partition(in.Partitions()) {
			if in.Owns(n, p) {
				count++
			}
		}
		return count
	}
	for _, n := range m.Nodes {
		if n.Owns != owns(h.Oldest().Layout, n.ID) || n.WillOwn != owns(h.Newest().Layout, n.ID) {
			l.violates(truthfulStatus, "%s does not go from %d to %d partitions", n.ID, n.Owns,
				n.WillOwn)
		}
	}
}

// opened compares a new process's identity with that of the previous one. After a crash, a node
// must use a new incarnation. After a clean shutdown it must keep the old one, or version vectors
// would grow.
func (l *life) opened(last *life, st admin.Status) {
	l.identity = storage.Identity{Node: st.NodeNumber, Incarnation: st.Incarnation}
	if last != nil {
		l.checkRemembered(last)
	}
	if last == nil || last.node == nil || l.damage {
		return
	}
	raised := l.identity.Incarnation > last.identity.Incarnation
	switch step := l.identity.Incarnation - last.identity.Incarnation; {
	case step > 100: // also catches a decrease, which wraps around
		l.violates(truthfulStatus, "its incarnation has jumped from %d to %d",
			last.identity.Incarnation, l.identity.Incarnation)
	case last.Harm() == disk.Off && !last.closed && !raised:
		l.violates(crashesEndActors, "it has crashed, and goes on with the same incarnation")
	case last.Harm() == disk.Well && last.closed && raised, l.identity.Node != last.identity.Node:
		l.violates(stableIdentity, "it has taken a new identity")
	}
}
