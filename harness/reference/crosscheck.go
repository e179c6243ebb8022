package reference

import (
	"context"
	"errors"
	"slices"

	"cartwheel/harness"
	"cartwheel/store"
	"cartwheel/store/client"
	"cartwheel/store/ring"
)

// auditedCounters are the counters that the audit requires to be low. Each must exist, because a
// missing one would read as 0.
var auditedCounters = []string{
	"hints_astray", "hints_at_once", "peer_calls_wasted", "repair_checks_broken", "repair_same",
	"storage_amnesia", "tree_drift",
}

// checkAdminConsistency checks that the admin calls of a quiescent node agree with each other.
func (t *Target) checkAdminConsistency(
	ctx context.Context, c harness.Cluster, n harness.NodeID, st client.Status, trees client.TreeReport,
) error {
	hints, err := callAdmin(ctx, c, n, adaptAdminMethod((*client.Admin).HintStats))
	if err != nil {
		return err
	}

	moves, err := callAdmin(ctx, c, n, adaptAdminMethod((*client.Admin).Transfers))
	if err != nil {
		return err
	}

	t.expectContract(n, len(hints) == 0 && moves.Hints == 0 && st.Counters["hint_bytes_held"] == 0,
		"it has no hints, and counts %v and %d bytes", hints, st.Counters["hint_bytes_held"])
	t.expectContract(n, moves.Held == 0, "it keeps %d records of partitions that it has given up", moves.Held)
	t.expectContract(n, len(moves.Work) == 0, "it is quiescent but reports work on %+v", moves.Work)
	t.expectContract(n, !st.Draining, "it is still being drained")
	uncaused := []string{"gossip_damaged", "protocol_refused"}
	if t.settings.RequestsMax == 0 {
		uncaused = append(uncaused, "coordinator_refused")
	}

	for _, name := range uncaused {
		t.expectContract(n, st.Counters[name] == 0, "it counts %d %s without a cause", st.Counters[name], name)
	}

	_, gated := st.Counters["admission_granted_beyond"]
	t.expectContract(n, gated == (t.settings.Admission >= 0), "admission control is %t, which contradicts its setting",
		gated)
	for _, name := range auditedCounters {
		_, ok := st.Counters[name]
		t.expectContract(n, ok, "it does not count %s", name)
	}

	keys := 0
	for _, tree := range trees.Trees {
		keys += tree.Keys
	}

	t.expectContract(n, trees.Check != nil, "it has not checked its trees")
	if k := trees.Check; k != nil && k.Damaged == 0 && t.tombstoneGCInterval == 0 {
		t.expectContract(n, keys == k.Keys, "its trees have %d keys, and their check %d", keys, k.Keys)
	}
	members := t.memberMachines(c)
	if n == members[0] {
		t.checkArchiveAndRestore(ctx, c, n, trees)
		_, _ = t.sendInvalidRequests(ctx, c, n) // a node that has left refuses all requests anyway
	}

	err = errors.Join(t.checkRandomStagedPlans(ctx, c, n), t.checkJoinUsesLatestAddress(ctx, c, n),
		t.checkPrivilegedCallsDenied(ctx, c, n), t.checkPreexistingValues(ctx, c, n))
	// Last, because these end the quiescence.
	if err == nil && n == members[len(members)-1] {
		err = errors.Join(t.mergeBackupsOnAllNodes(ctx, c), t.replaceCertAuthority(ctx, c, n))
	}
	return err
}

// checkLayoutMatchesMembers compares a layout that has settled with the list of members.
func (t *Target) checkLayoutMatchesMembers(n harness.NodeID, l client.Layout, m client.Members) {
	t.expectContract(n, m.Step == "" && len(m.WaitsFor) == 0 && m.Read == m.Live[0].Number,
		"no change is pending, but it waits for %q of %v", m.Step, m.WaitsFor)
	var ids []store.NodeID
	for _, s := range m.Nodes {
		owns := 0
		for _, list := range l.Partitions {
			if slices.Contains(list[:l.Replicas], s.ID) {
				owns++
			}
		}
		ids = append(ids, s.ID)
		t.expectContract(n, s.State == "member" && s.Owns == owns && s.WillOwn == owns,
			"a member that owns %d partitions is listed as %+v", owns, s)
	}

	for p, list := range l.Partitions {
		t.expectContract(n, slices.Equal(slices.Sorted(slices.Values(list)), ids),
			"partition %d prefers %v, and the members are %v", p, list, ids)
	}
}

// checkMembershipPlan checks that the shares and moves of a membership plan add up.
func (t *Target) checkMembershipPlan(n harness.NodeID, p client.Plan) {
	after := 0
	for _, s := range p.Shares {
		gains := 0
		for _, m := range p.Moves {
			if m.To == s.ID && !slices.Contains(m.From, s.ID) {
				gains++
			}
		}
		after += s.After
		t.expectContract(n, s.Gains == gains && s.Before+gains-s.Drops == s.After,
			"its plan copies %d partitions to a node with the share %+v", gains, s)
	}
	t.expectContract(n, after == p.Replicas, "its plan shares out %d of %d replicas", after, p.Replicas)
}

// checkArchiveAndRestore makes a node archive and restore some partitions, and expects it to refuse
// to archive one that it does not own.
func (t *Target) checkArchiveAndRestore(
	ctx context.Context, c harness.Cluster, n harness.NodeID, trees client.TreeReport,
) {
	// Ignore the error: if this call fails, so do the audit's other calls.
	_, _ = callAdmin(ctx, c, n, func(ctx context.Context, a *client.Admin) (client.Layout, error) {
		l, err := a.Ring(ctx)
		if err != nil || len(trees.Trees) == 0 || t.tombstoneGCInterval > 0 {
			return l, err
		}

		name := t.nextBackupName()
		if p := slices.IndexFunc(l.Partitions, func(list []store.NodeID) bool {
			return !slices.Contains(list[:l.Replicas], trees.Node)
		}); p >= 0 {
			_, err := a.Archive(ctx, name, ring.Partition(p))
			t.expectContract(n, err != nil, "it archives partition %d, which it does not own", p)
		}

		for _, tree := range trees.Trees[:min(len(trees.Trees), archivesChecked)] {
			file, err := a.Archive(ctx, name, tree.Partition)
			if err != nil || file.LeftOut > 0 {
				return l, err
			}
			keys, changed, err := a.Restore(ctx, name, tree.Partition)
			t.expectContract(n, file.Keys == tree.Keys && (err != nil || keys == tree.Keys && changed == 0),
				"of %d keys it archives %d, restores %d and changes %d", tree.Keys, file.Keys, keys, changed)
		}
		return l, nil
	})
}

const archivesChecked = 8
