package invariant

import (
	"slices"
	"time"

	"cartwheel/store"
	"cartwheel/store/admin"
	"cartwheel/store/admission"
	"cartwheel/store/ring"
)

// A callbackState is the state that a node last reported to its process through callbacks. The
// daemon uses it for its health status and its connections.
type callbackState struct {
	draining bool
	members  []store.Member
}

// checkNotifiedState verifies that the callbacks have reported the same state that operators see.
func (ps *processState) checkNotifiedState(v *servedCall) {
	if ps.notified.draining != ps.draining {
		ps.recordViolation(processIsNotified, "draining is %t, and it has not told its process", ps.draining)
	}
	if h := ps.layouts(); h.Stamp() == v.layoutsAtStart.Stamp() && len(h.Live()) == len(v.layoutsAtStart.Live()) &&
		!slices.Equal(ps.notified.members, h.Members()) {
		ps.recordViolation(processIsNotified, "it has told its process of the members %v, and knows %v",
			ps.notified.members, h.Members())
	}
}

// checkStatus compares the status that a node reports with what the monitor has observed.
func (ps *processState) checkStatus(st admin.Status) {
	if age := ps.now - ps.lastWriteAt; ps.isHealthy() && promptLatency < age && age < st.WriteAge {
		ps.recordViolation(truthfulStatus, "it changed a record %v ago, and says %v", age, st.WriteAge)
	}
	ps.checkTreeScanSchedule(st)
	for _, p := range st.Peers {
		if !p.Up && ps.isPeerResponsive(p.Node, ps.now) {
			ps.recordViolation(responsiveOwnersAreUsed, "it believes that %s is down, which answers", p.Node)
		}
	}
}

// treeScanGrace allows for the start of a full scan of the records, and for its pass over empty
// partitions.
const treeScanGrace = 25 * time.Second

// checkTreeScanSchedule verifies that the scheduled scan of all records takes place.
func (ps *processState) checkTreeScanSchedule(st admin.Status) {
	if !ps.isHealthy() || ps.anyDiskDamaged {
		return
	}
	slowest := treeScanGrace + time.Duration(len(ps.copies))*time.Second/admission.ShareMin
	if every := ps.config.CheckInterval; every > 0 && ps.config.RepairInterval == 0 &&
		ps.runTimeSince(ps.now-st.Uptime) > every+slowest && st.Counters["repair_checks"] == 0 {
		ps.recordViolation(antiEntropyRepairs, "it has not checked its hash trees in %v", st.Uptime.Round(time.Second))
	}
}

// checkPendingNodes verifies the reported list of nodes that a layout change is waiting for.
func (ps *processState) checkPendingNodes(m admin.Members) {
	if len(m.Live) < 2 {
		return
	}
	for _, n := range m.Nodes {
		done := map[string]uint64{"ack": n.Acked, "sync": n.Synced, "sync-ack": n.SyncAcked}[m.Step]
		waits := done < m.Live[len(m.Live)-1].Number && !ps.layouts().Fenced(n.ID)
		if waits != slices.Contains(m.WaitsFor, n.ID) {
			ps.recordViolation(truthfulStatus, "it waits for %q of %v, and knows %+v of %s",
				m.Step, m.WaitsFor, n.Notes, n.ID)
		}
	}
}

// checkPartitionCounts verifies the reported number of partitions that each node owns before and
// after a change.
func (ps *processState) checkPartitionCounts(v *servedCall, m admin.Members) {
	h := ps.layouts()
	if !h.Joined() || h.Stamp() != v.layoutsAtStart.Stamp() || len(h.Live()) != len(v.layoutsAtStart.Live()) {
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
			ps.recordViolation(truthfulStatus, "%s does not go from %d to %d partitions", n.ID, n.Owns, n.WillOwn)
		}
	}
}
