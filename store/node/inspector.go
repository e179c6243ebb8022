package node

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strings"

	"github.com/cockroachdb/pebble/v2"

	"cartwheel/store"
	"cartwheel/store/admin"
	"cartwheel/store/admission"
	"cartwheel/store/internal/trust"
	"cartwheel/store/reap"
	"cartwheel/store/repair"
	"cartwheel/store/ring"
	"cartwheel/store/version"
)

// A nodeInspector implements the Admin service.
type nodeInspector struct{ n *Node }

// Copy returns the node's own record of a key, and the owners for which it has hints of the key.
func (i nodeInspector) Copy(ctx context.Context, key store.Key) (admin.Copy, error) {
	h := i.n.placement.Now()
	if !h.Joined() {
		return admin.Copy{}, fmt.Errorf("%s has not joined a cluster: %w", i.n.config.ID, store.ErrNotMember)
	}

	layout := h.Newest().Layout
	p := layout.Partition(key)
	set, err := i.n.disk.Record(ctx, p, key)
	if err != nil {
		return admin.Copy{}, err
	}

	hints, err := i.n.disk.Hints(ctx, p, key)
	if err != nil {
		return admin.Copy{}, err
	}

	now := set.At(i.n.clocks.Now().UnixNano())
	siblings := now.Siblings()
	if i.n.config.Buckets.Of(key).LastWriteWins {
		siblings = now.LastWritten() // the same as in a read
	}

	c := admin.Copy{
		Node:     i.n.config.ID,
		Owner:    layout.Owns(i.n.config.ID, p),
		Siblings: siblings,
		Context:  version.Token{Vector: set.Vector}.Encode(key),
		Vector:   set.Vector.String(),
		Owners:   layout.Owners(p),
	}
	if !set.IsZero() {
		c.State = set.Encode()
	}

	for _, h := range hints {
		c.HintedFor = append(c.HintedFor, h.Target)
	}
	return c, nil
}

// Hints returns the number of hints on this node, by owner.
func (i nodeInspector) Hints(ctx context.Context) ([]admin.HintStat, error) {
	return i.n.disk.HintTargets(ctx)
}

// Trees describes the hash trees of all partitions in which the node has records.
func (i nodeInspector) Trees(ctx context.Context, check bool) (admin.TreeReport, error) {
	report := admin.TreeReport{Node: i.n.config.ID}
	if check {
		found, err := i.n.disk.CheckTrees(ctx)
		if err != nil {
			return report, err
		}
		if found.Tombstones, err = i.n.countOverdueTombstones(ctx); err != nil {
			return report, err
		}
		report.Check = &found
	}
	report.Trees = i.n.disk.Trees(func(ring.Partition) bool { return true })
	return report, nil
}

// tombstoneOverdueIntervals is the number of tombstone intervals in which every node scans several
// times, even if each scan is late by a quarter of an interval.
const tombstoneOverdueIntervals = 5

// countOverdueTombstones counts the node's own tombstones that are overdue: all nodes have searched
// several times since they became old enough. It leaves out younger ones. A timestamp can be ahead
// of the clock, because a wrong clock set it, or because it follows such a timestamp.
func (n *Node) countOverdueTombstones(ctx context.Context) (count int, err error) {
	h := n.placement.Now()
	if !h.Joined() {
		return 0, nil
	}

	latest := n.config.Clock.Now().Add(
		-n.config.TombstoneGrace - tombstoneOverdueIntervals*n.config.TombstoneInterval).UnixNano()
	for p := range ring.Partition(h.Oldest().Layout.Partitions()) {
		var after store.Key
		for more := h.Owns(n.config.ID, p); more; more = after != "" {
			leaves, next, err := n.disk.Tombstones(ctx, p, latest, after, reap.LeavesMax)
			if err != nil {
				return count, err
			}
			count, after = count+len(leaves), next
		}
	}
	return count, nil
}

// Status returns the state of the node.
func (i nodeInspector) Status(context.Context) (admin.Status, error) {
	n := i.n
	now := n.config.Now()
	id, stored, coordinated := n.disk.Identity(), n.disk.Stats(), n.coordinator.Stats()
	h := n.placement.Now()
	st := admin.Status{
		Node:        n.config.ID,
		NodeNumber:  id.Node,
		Incarnation: id.Incarnation,
		Version:     h.Stamp(),
		Live:        len(h.Live()),
		Uptime:      now - n.began,
		Wall:        n.config.Clock.Now(),
		Hints:       stored.Hints,
		InFlight:    coordinated.InFlight,
		WriteAge:    now - n.changes.last(),
		Counters:    n.counters(),
		Draining:    n.server.Draining(),

		StoresBackupIDs: true,
	}

	if err := n.disk.Healthy(); err != nil {
		st.Fault = err.Error()
	}
	if h.Joined() {
		st.RingDigest = h.Newest().Layout.Digest()
	}

	st.Damage, _ = n.describeDamage()
	st.Cluster, st.DamagedDirs, st.Backups = h.Cluster(), n.disk.DamagedDirs(), n.disk.Backups()
	if fence := n.disk.Fenced(); fence != nil {
		st.Unconfirmed = errors.Is(fence, trust.ErrUnconfirmed)
		st.Fault, st.Fenced = fence.Error(), !st.Unconfirmed && !errors.Is(fence, trust.ErrDiscarded)
	}
	if cause := n.conflicts.cause(); cause != nil {
		st.Conflict, st.Fault = true, strings.TrimSuffix(cause.Error()+"; "+st.Fault, "; ")
	}
	st.Quarantined = n.quarantinedKeys()
	st.ClockOffset, st.ClockKnown = n.clocks.Offset()

	st.Settled = h.Settled() && st.Hints == 0 && st.InFlight == 0 && st.Fault == "" && st.Damage == ""
	for _, m := range h.Members() {
		if m.ID == n.config.ID {
			continue
		}
		p := admin.PeerStatus{Node: m.ID, Up: n.detector.Up(m.ID)}
		p.ClockOffset, p.ClockKnown = n.clocks.PeerOffset(m.ID)
		if n.repair != nil {
			if began, ok := n.repair.LastClean(m.ID); ok {
				p.Compared, p.CleanAge = true, now-began
			}
			st.Settled = st.Settled && p.Compared && p.CleanAge < st.WriteAge
		}
		st.Peers = append(st.Peers, p)
	}
	return st, nil
}

// Drain makes the node refuse new client requests, or ends that.
func (i nodeInspector) Drain(_ context.Context, draining bool) (admin.Drain, error) {
	n := i.n
	if draining != n.server.Draining() {
		n.log.Info("started or ended draining", "draining", draining)
		n.config.OnDrain(draining)
	}
	// Read the server's count first: a request moves from it to the coordinator's count.
	inFlight := uint64(n.server.Drain(draining))
	return admin.Drain{Node: n.config.ID, Draining: draining, InFlight: max(inFlight,
		n.coordinator.Stats().InFlight)}, nil
}

// counters returns the counts of all parts since the start, by the names of metrics.
func (n *Node) counters() map[string]uint64 {
	_, lost := n.describeDamage()
	s, c, d, h := n.disk.Stats(), n.coordinator.Stats(), n.detector.Stats(), n.handoff.Stats()
	g, t, m := n.gossip.Stats(), n.members.transfers.Stats(), n.members.driver.Stats()
	tombs := n.reaper.Stats()
	out := map[string]uint64{
		"tombstones_confirmed":     tombs.Confirmed,
		"tombstones_collected":     tombs.Collected,
		"tombstones_held":          uint64(tombs.Held),
		"tombstones_looks":         tombs.Rounds,
		"actors_pruned":            tombs.Pruned,
		"gossip_rounds":            g.Rounds,
		"gossip_failed":            g.Failed,
		"gossip_told":              g.Sent,
		"gossip_heard":             g.Received,
		"gossip_damaged":           g.Damaged,
		"gossip_forked":            g.Forked,
		"membership_steps":         m.Steps,
		"membership_failed":        m.Failed,
		"transfer_copied":          t.Copied,
		"transfer_copied_bytes":    t.CopiedBytes,
		"transfer_handed_over":     t.HandedOver,
		"transfer_dropped":         t.Dropped,
		"transfer_damaged":         t.Damaged,
		"protocol_refused":         n.server.IncompatibleCalls(),
		"storage_changes":          n.changes.count.Load(),
		"storage_amnesia":          s.ForgottenEvents,
		"storage_damaged":          s.Damaged,
		"storage_set_aside":        s.SetAside,
		"storage_restored":         s.Restored,
		"storage_tables_damaged":   s.Tables,
		"storage_partitions_lost":  uint64(lost),
		"tree_drift":               s.Drift,
		"hints_held":               s.Hints,
		"hint_bytes_held":          s.HintBytes,
		"hints_delivered":          h.Delivered,
		"hints_failed":             h.Failed,
		"hints_kept":               h.Kept,
		"hints_rerouted":           h.Rerouted,
		"hints_set_back":           h.FailedRounds,
		"hints_astray":             h.DeletedEarly,
		"hints_at_once":            h.PeakConcurrency,
		"hints_at_once_limit":      h.ConcurrencyLimit,
		"hints_refused":            s.Refused,
		"coordinator_gets":         c.Gets,
		"coordinator_writes":       c.Writes,
		"coordinator_forwarded":    c.Forwarded,
		"coordinator_refused":      c.Refused,
		"coordinator_failed":       c.Failed,
		"coordinator_hinted":       c.Hinted,
		"coordinator_read_repairs": c.ReadRepairs,
		"coordinator_hedged":       c.Hedged,
		"coordinator_degraded":     c.Degraded,
		"coordinator_unsatisfied":  c.Unsatisfied,
		"detector_probes":          d.Probes,
		"detector_downs":           d.Downs,
		"detector_ups":             d.Ups,
		"detector_stalls":          d.Stalls,
		"peer_calls_wasted":        n.silence.Wasted(),
	}

	n.addAdmissionCounters(out)
	n.addRepairCounters(out)
	for versions, gets := range c.Versions {
		out[fmt.Sprintf("coordinator_versions_returned_%d", versions)] = gets
	}
	return out
}

// addRepairCounters adds the counters of anti-entropy. They are zero if it is off.
func (n *Node) addRepairCounters(out map[string]uint64) {
	var r repair.Stats
	if n.repair != nil {
		r = n.repair.Stats()
	}
	out["repair_rounds"], out["repair_broken"], out["repair_capped"] = r.Rounds, r.FailedRounds, r.Capped
	out["repair_checks"], out["repair_checks_broken"], out["repair_compared"] = r.Checks, r.FailedChecks, r.Compared
	out["repair_repaired"], out["repair_same"] = r.Repaired, r.PeakRepeats
}

// addAdmissionCounters adds the counters and the state of admission control.
func (n *Node) addAdmissionCounters(out map[string]uint64) {
	if n.admission == nil {
		return
	}
	a := n.admission.Stats()
	for k := range admission.Kinds {
		out["admission_granted_"+k.String()] = uint64(a.Granted[k])
		out["admission_waited_"+k.String()+"_microseconds"] = uint64(a.Waited[k].Microseconds())
	}
	out["admission_stalls"], out["admission_cuts"] = a.Stalls, a.ShareReductions
	out["admission_unpaid"] = a.WaitTimeouts
	out["admission_granted_late"], out["admission_granted_beyond"] = uint64(a.Late), uint64(math.Ceil(a.LateAboveLimit))
	out["admission_slices_per_second"] = uint64(a.Share)
	out["admission_foreground_p99_microseconds"] = uint64(a.P99.Microseconds())
}

// Status returns the state of the node, like the Admin service.
func (n *Node) Status(ctx context.Context) (admin.Status, error) {
	return nodeInspector{n}.Status(ctx)
}

// Engines returns the metrics of the node's databases, by name.
func (n *Node) Engines() map[string]*pebble.Metrics { return n.disk.Engines() }
