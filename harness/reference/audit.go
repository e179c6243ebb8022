package reference

import (
	"context"
	"fmt"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/finding/invariantkind"
	"cartwheel/store"
	"cartwheel/store/admin"
	"cartwheel/store/client"
)

// Audit makes a node compare its hash trees with its records, and asks what else it has noticed
// since it started. The node repairs what it finds, so a second audit finds less. It also reports
// any node's violations of the API contract since the last audit.
func (t *Target) Audit(ctx context.Context, c harness.Cluster, n harness.NodeID) ([]harness.Flaw, error) {
	st, err := fetchStatus(ctx, c, n)
	if err != nil {
		return nil, err
	}

	report, err := callAdmin(ctx, c, n, checkTrees)
	if err != nil {
		return nil, err
	}

	layout, err := t.auditLayout(ctx, c, n)
	exact := harness.Simulated(c.World())
	if err == nil && st.Settled && exact {
		err = t.checkAdminConsistency(ctx, c, n, st, report)
	}
	return slices.Concat(statusViolations(st, report), metricLimitViolations(st, exact),
		t.uncollectedTombstoneFlaws(report), layout, t.takeViolations()), err
}

func checkTrees(ctx context.Context, a *client.Admin) (client.TreeReport, error) {
	return a.Trees(ctx, true)
}

// Scrub makes a node read all its records, and set damaged ones aside.
func (t *Target) Scrub(ctx context.Context, c harness.Cluster, n harness.NodeID) error {
	_, err := callAdmin(ctx, c, n, checkTrees)
	return err
}

// uncollectedTombstoneFlaws reports tombstones that are left although every node has searched for
// them several times and nothing prevented their collection.
func (t *Target) uncollectedTombstoneFlaws(report client.TreeReport) []harness.Flaw {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.tombstoneWait.searchedEnough || report.Check == nil || report.Check.Tombstones == 0 {
		return nil
	}
	return []harness.Flaw{{
		Kind: invariantkind.TombstoneLeft, Count: report.Check.Tombstones,
		What: fmt.Sprintf("%d tombstones that are still there after %d searches by every node in a quiescent cluster",
			report.Check.Tombstones, tombstoneScansNeeded),
	}}
}

// The layouts of two nodes are read one after the other, and tombstone collection may add a layout
// version in between. So only a difference that persists counts.
const (
	layoutAgreementTimeout   = 2 * time.Second // gossip reaches all nodes sooner
	layoutAgreementPollEvery = 250 * time.Millisecond
)

// fetchStatusesOnSameLayout returns the status of a node and of another one. It waits until
// both know the same versions of the layout, or until layoutAgreementTimeout has passed.
func fetchStatusesOnSameLayout(
	ctx context.Context, c harness.Cluster, n, peer harness.NodeID,
) (st, other client.Status, err error) {
	for waited := time.Duration(0); ; waited += layoutAgreementPollEvery {
		if st, err = fetchStatus(ctx, c, n); err != nil {
			return st, other, err
		}
		if other, err = fetchStatus(ctx, c, peer); err != nil {
			return st, other, err
		}
		if st.Version == other.Version && st.Live == other.Live || waited >= layoutAgreementTimeout {
			return st, other, nil
		}
		again := time.NewTimer(layoutAgreementPollEvery)
		select {
		case <-again.C:
		case <-ctx.Done():
			again.Stop()
			return st, other, fmt.Errorf("audit the layout of %s: %w", n, context.Cause(ctx))
		}
	}
}

// auditLayout checks a node's layout: that it is well-formed, equals that of the first member,
// and records the nodes that have left.
func (t *Target) auditLayout(ctx context.Context, c harness.Cluster, n harness.NodeID) ([]harness.Flaw, error) {
	first := t.memberMachines(c)[0]
	st, other, err := fetchStatusesOnSameLayout(ctx, c, n, first)
	if err != nil {
		return nil, err
	}

	l, err := callAdmin(ctx, c, n, adaptAdminMethod((*client.Admin).Ring))
	if err != nil {
		return nil, err
	}

	m, err := callAdmin(ctx, c, n, adaptAdminMethod((*client.Admin).Members))
	if err != nil {
		return nil, err
	}
	if st.Live == 1 && len(m.Live) == 1 {
		t.checkLayoutMatchesMembers(n, l, m)
	}

	out := layoutViolations(l, m, t.departedNodes())
	if st.Version != other.Version || st.Live != other.Live {
		out = append(out, harness.Flaw{Kind: invariantkind.OtherLayout, Count: 1, What: fmt.Sprintf(
			"%d live versions of the layout up to %d (%016x), where %s has %d up to %d (%016x)", st.Live,
			st.Version.Number, st.Version.ID, first, other.Live, other.Version.Number, other.Version.ID)})
	}
	return out, nil
}

// layoutViolations returns the invariant violations within one layout. Shares may be uneven if
// nodes have different zones or capacities.
func layoutViolations(l client.Layout, m client.Members, gone []store.NodeID) (out []harness.Flaw) {
	owns := map[store.NodeID]int{}
	duplicates := 0
	for _, preference := range l.Partitions {
		owners := slices.Compact(slices.Sorted(slices.Values(preference[:l.Replicas])))
		if len(owners) < l.Replicas {
			duplicates++
		}
		for _, o := range owners {
			owns[o]++
		}
	}

	if duplicates > 0 {
		out = append(out, harness.Flaw{
			Kind:  invariantkind.DuplicateOwner,
			Count: duplicates,
			What: fmt.Sprintf("%d of %d partitions with fewer than %d owners",
				duplicates, len(l.Partitions), l.Replicas),
		})
	}

	alike := !slices.ContainsFunc(m.Nodes, func(s admin.MemberState) bool {
		return s.Zone != m.Nodes[0].Zone || s.Capacity != m.Nodes[0].Capacity
	})
	least, most := len(l.Partitions), 0
	for _, member := range l.Members {
		least, most = min(least, owns[member.ID]), max(most, owns[member.ID])
	}

	if alike && duplicates == 0 && most > least+1 {
		out = append(out, harness.Flaw{
			Kind: invariantkind.UnevenShares, Count: most - least,
			What: fmt.Sprintf("a node that owns %d partitions, and one of equal capacity that owns %d", most, least),
		})
	}

	for _, member := range l.Members {
		if slices.Contains(m.Removed, member.ID) {
			out = append(out, harness.Flaw{
				Kind: invariantkind.ReturnedMember, Count: 1,
				What: fmt.Sprintf("%s among the members, although it was removed", member.ID),
			})
		}
	}

	// A node may still be a member if its leave has not settled, or lost to a concurrent change.
	for _, n := range gone {
		isMember := slices.ContainsFunc(m.Nodes, func(s admin.MemberState) bool { return s.ID == n })
		if len(m.Live) == 1 && !isMember && !slices.Contains(m.Removed, n) {
			out = append(out, harness.Flaw{
				Kind: invariantkind.ForgottenMember, Count: 1,
				What: fmt.Sprintf("no memory of %s, which has left: it could come back with its old data", n),
			})
		}
	}
	return out
}

func statusViolations(st client.Status, report client.TreeReport) (out []harness.Flaw) {
	add := func(kind string, n int, format string, args ...any) {
		if n > 0 {
			out = append(out, harness.Flaw{Kind: kind, Count: n, What: fmt.Sprintf(format, args...)})
		}
	}

	if k := report.Check; k != nil {
		add(invariantkind.TreeDrift, k.Drift(),
			"hash trees that do not match %d records: %d wrong leaves, %d leaves without a record, %d trees with another sum than their leaves",
			k.Keys, k.Leaves, k.Orphans, k.Trees)
		add(invariantkind.DamagedRecord, k.Damaged, "%d damaged records of %d", k.Damaged, k.Keys)
	}

	drift, amnesia := int(st.Counters["tree_drift"]), int(st.Counters["storage_amnesia"])
	add(invariantkind.TreeDrift, drift,
		"%d wrong sums in its hash trees that it found and repaired while it served", drift)
	add(invariantkind.ForgottenEvents, amnesia, "events of its own that it had forgotten, %d times", amnesia)
	return out
}

// metricLimitViolations compares a node's counters since startup with their limits.
// Timing-dependent counters are checked only if exact is set, because real machines can stall a
// node.
func metricLimitViolations(st client.Status, exact bool) (out []harness.Flaw) {
	if most, limit := st.Counters["hints_at_once"], st.Counters["hints_at_once_limit"]; most > limit {
		out = append(out, harness.Flaw{
			Kind:  invariantkind.HintFlood,
			Count: int(most - limit),
			What: fmt.Sprintf("%d deliveries of hints to one node at the same time, where %d are allowed",
				most, limit),
		})
	}

	if astray := st.Counters["hints_astray"]; astray > 0 {
		out = append(out, harness.Flaw{
			Kind:  invariantkind.HintsDroppedEarly,
			Count: int(astray),
			What: fmt.Sprintf(
				"%d hints that it dropped although an owner in the newest layout had not acknowledged them, of %d delivered", astray, st.Counters["hints_delivered"]),
		})
	}

	if beyond := st.Counters["admission_granted_beyond"]; beyond > 0 {
		out = append(out, harness.Flaw{
			Kind:  invariantkind.NotThrottled,
			Count: int(beyond),
			What: fmt.Sprintf(
				"%d slices of background work that began too early, of %d while clients' requests had been late for seconds", beyond, st.Counters["admission_granted_late"]),
		})
	}

	if broken := st.Counters["repair_checks_broken"]; broken > 0 {
		out = append(out, harness.Flaw{
			Kind:  invariantkind.TreesUnchecked,
			Count: int(broken),
			What:  fmt.Sprintf("%d checks of its hash trees that it gave up, so that it may miss other damage", broken),
		})
	}

	if st.Hints > 0 && !hasDownPeers(st) && exact {
		out = append(out, harness.Flaw{
			Kind:  invariantkind.StuckHints,
			Count: int(st.Hints),
			What: fmt.Sprintf(
				"%d hints that it has not delivered, although every peer is up and the load ended long ago", st.Hints),
		})
	}

	// The checker decides whether the faults of the run explain that many.
	if repeats := st.Counters["repair_same"]; repeats > 1 {
		out = append(out, harness.Flaw{
			Kind:  invariantkind.EndlessRepair,
			Count: int(repeats),
			What: fmt.Sprintf("the same difference between it and another node, which it has repaired %d times",
				repeats),
		})
	}

	// After its own pause a node ignores failed calls, because they say nothing about its peers.
	if wasted := st.Counters["peer_calls_wasted"]; wasted > 0 && exact && st.Counters["detector_stalls"] == 0 {
		out = append(out, harness.Flaw{
			Kind:  invariantkind.WastedCalls,
			Count: int(wasted),
			What:  fmt.Sprintf("%d calls to peers that had not answered the calls before", wasted),
		})
	}
	return out
}
