package nemesis

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/optional"
	"cartwheel/internal/ctxtime"
)

// An intervention combines the steps of the faults kill, disk and membership, on any set of nodes.
// Unlike those faults it may destroy more than a store survives. The simulation records what the
// disks held, so the checkers know what the store had to keep.

// An interventionCluster has all capabilities that interventions need.
type interventionCluster interface {
	harness.Cluster
	harness.Killer
	harness.Resizer
	permanentDamager
	optional.BackupKeeper
}

// An interventionStore is a target that can be operated in interventions.
type interventionStore interface {
	harness.MemberChanger
	harness.ConflictingChanger
	optional.FenceOperator
}

// An activeIntervention holds everything that is needed to inject or heal one intervention.
type activeIntervention struct {
	evidenceRecorder
	harness.Intervention
	fault   harness.Fault
	cluster interventionCluster
	store   interventionStore
}

func (o *Operator) checkInterventionsSupported(c harness.Cluster) error {
	if _, isReference := o.store.(interventionStore); !isReference || !hasCapability[interventionCluster](c) {
		return fmt.Errorf("nemesis %s: interventions need the reference store in a simulation", OperatorKind)
	}
	return nil
}

// runInterventionStep injects or heals an intervention. It releases the registry's lock meanwhile,
// because no other fault stops nodes.
func (o *Operator) runInterventionStep(
	ctx context.Context, c harness.Cluster, e evidenceRecorder, f harness.Fault,
	step func(activeIntervention, context.Context) error,
) error {
	if err := o.checkInterventionsSupported(c); err != nil {
		return err
	}

	in := activeIntervention{e, *f.Intervention, f, c.(interventionCluster), o.store.(interventionStore)}
	return o.registry().withoutLock(ctx, func() error { return step(in, ctx) })
}

// firstLookAfter is when the operator first looks at nodes with replaced disks. That is shortly
// before the checkers require them to serve.
const firstLookAfter = 1900 * time.Millisecond

// inject takes backups, stops nodes, changes their disks, and starts those that do not stay down.
func (in activeIntervention) inject(ctx context.Context) error {
	c, f := in.cluster, in.fault
	errs := []error{c.BackUpDisks(ctx)}
	if f.Spare != "" {
		errs = append(errs, c.Add(ctx, f.Spare), c.Kill(ctx, f.Spare))
	}

	for _, n := range f.Nodes {
		if f.Signal == "TERM" {
			errs = append(errs, terminate(ctx, c, n))
		} else {
			errs = append(errs, c.Kill(ctx, n))
		}
		in.expectAlive(ctx, phaseDuring, n, false)
	}

	errs = append(errs, in.replaceDisks(ctx))
	for _, n := range without(slices.Concat(c.Nodes(), c.Spares()), in.Down) {
		errs = append(errs, c.Restart(ctx, n))
		in.expectAlive(ctx, phaseDuring, n, true)
	}

	for _, n := range in.Full {
		errs = append(errs, c.InjectDiskFault(ctx, n, harness.DiskFault{Full: true}))
	}

	switch err := errors.Join(errs...); {
	case err != nil:
		return err
	case f.Spare != "":
		return in.joinSpare(ctx)
	case len(in.Wipe)+len(in.Restore) > 0: // a node that has yet to hear of the members may do so later
		in.Injected = in.now()
		ctxtime.Sleep(ctx, firstLookAfter)
		in.recordConditions(ctx)
	}
	return nil
}

func (in activeIntervention) replaceDisks(ctx context.Context) error {
	var errs []error
	for _, n := range in.Wipe {
		err := errors.Join(in.cluster.InjectDiskFault(ctx, n, harness.DiskFault{Empty: true}),
			in.cluster.LeaveDamage(ctx, n))
		in.addProbe(phaseDuring, fmt.Sprintf("%s has lost its data", n), true, err == nil)
		errs = append(errs, err)
	}

	for _, r := range in.Restore {
		err := in.cluster.RestoreBackup(ctx, r)
		in.addProbe(phaseDuring, fmt.Sprintf("%s has a backup of %s", r.Node, r.From), true, err == nil)
		errs = append(errs, err)
	}
	return errors.Join(errs...)
}

// joinTimeout is how long the operator tries to add a member.
const joinTimeout = 10 * time.Second

// joinSpare makes the added machine a member, and aborts that if the intervention says so. A
// cluster that has yet to recover from earlier interventions may refuse.
func (in activeIntervention) joinSpare(ctx context.Context) error {
	joining, cancel := context.WithTimeout(ctx, joinTimeout)
	defer cancel()

	err := in.retryAndAnswer(joining, func() error { return in.store.Join(joining, in.cluster, in.fault.Spare) })
	if err != nil {
		in.markNothingAffected(fmt.Sprintf("%s could not join: %v", in.fault.Spare, err))
		return nil
	}

	in.addProbe(phaseDuring, fmt.Sprintf("%s joins", in.fault.Spare), true, true)
	if in.Abort {
		return in.retryAndAnswer(ctx, func() error { return in.store.Abort(ctx, in.cluster) })
	}
	return nil
}

// heal notes which nodes are impaired, frees the full disks, and answers fenced nodes. It then
// starts all nodes, and removes the added machine. It does not wait for the cluster to recover.
func (in activeIntervention) heal(ctx context.Context) error {
	in.recordConditions(ctx)

	var errs []error
	for _, n := range in.Full {
		hit, err := in.cluster.DiskFaultHits(ctx, n)
		in.Hit += hit
		errs = append(errs, err,
			in.cluster.HealDiskFault(ctx, n), terminate(ctx, in.cluster, n), in.cluster.Restart(ctx, n))
	}

	if in.Answer != "" {
		in.answerFencedNodes(ctx)
	}

	for _, n := range in.cluster.Nodes() {
		errs = append(errs, in.cluster.Restart(ctx, n))
		in.expectAlive(ctx, phaseAfter, n, true)
	}
	if err := errors.Join(errs...); err != nil || in.fault.Spare == "" {
		return err
	}
	return in.removeSpare(ctx)
}

// recordConditions notes which nodes are impaired. One that was seen not to serve stays so.
func (in activeIntervention) recordConditions(ctx context.Context) {
	impaired := map[harness.NodeID]harness.Condition{} // the history has the earlier map
	maps.Copy(impaired, in.Impaired)

	for _, n := range without(in.cluster.Nodes(), in.Down) {
		condition, err := in.store.ConditionOf(ctx, in.cluster, n, in.now()-in.Injected)
		if err != nil { // it is restarting
			condition = harness.NotServing
		}
		if condition != "" && impaired[n] != harness.NotServing {
			impaired[n] = condition
		}
	}
	in.Impaired = impaired
}

// removeSpare lets the added machine leave, and removes it once it has handed over its data.
func (in activeIntervention) removeSpare(ctx context.Context) error {
	spare, members := in.fault.Spare, slices.Sorted(slices.Values(in.cluster.Nodes()))
	change := membershipChange{cluster: in.cluster, store: in.store}

	asked := slices.Clone(members)
	if !in.Missed {
		asked = append(asked, spare)
	}

	if err := in.retryAndAnswer(ctx, func() error {
		if err := in.store.Leave(ctx, in.cluster, spare); err != nil {
			return err
		}
		return change.checkAgreement(ctx, asked, members)
	}); err != nil {
		return fmt.Errorf("%s has not left: %w", spare, err)
	}
	return in.cluster.Remove(ctx, spare)
}

// interventionPollEvery is how often the operator looks at a membership change.
const interventionPollEvery = 500 * time.Millisecond

// retryAndAnswer retries a step until it succeeds. It answers fenced nodes meanwhile, because they
// hold up membership changes.
func (in activeIntervention) retryAndAnswer(ctx context.Context, step func() error) error {
	err := step()
	for err != nil && ctxtime.Sleep(ctx, interventionPollEvery) {
		in.answerFencedNodes(ctx)
		if next := step(); next == nil || ctx.Err() == nil {
			err = next
		}
	}
	return err
}

// answerFencedNodes answers the fenced nodes, and restarts those that have discarded their data.
func (in activeIntervention) answerFencedNodes(ctx context.Context) {
	for _, n := range slices.Concat(in.cluster.Nodes(), in.cluster.Spares()) {
		if in.answerFencedNode(ctx, in.cluster, in.store, n, in.Answer) == harness.DiscardData {
			_ = errors.Join(terminate(ctx, in.cluster, n), in.cluster.Restart(ctx, n)) // it would do so by itself
		}
	}
}

// answerFencedNode returns the answer that a node has got, or "". It ignores errors, because a node
// that has got no answer keeps waiting for one.
func (e evidenceRecorder) answerFencedNode(
	ctx context.Context, c harness.Cluster, store optional.FenceOperator, n harness.NodeID, answer string,
) string {
	given, err := store.AnswerFencedNode(ctx, c, n, answer)
	if given == "" || err != nil {
		return ""
	}
	e.addProbe(phaseAfter, fmt.Sprintf("%s was fenced, and was told to %s its data", n, given), true, true)
	return given
}

func (in activeIntervention) expectAlive(ctx context.Context, when string, n harness.NodeID, want bool) {
	in.checkNodeState(when, n, "alive", want, func() (bool, error) { return in.cluster.Alive(ctx, n) })
}

// checkInterventionsAlone returns an error if interventions are combined with other faults that
// stop nodes.
func checkInterventionsAlone(parts []harness.Nemesis) error {
	if !slices.ContainsFunc(parts, func(n harness.Nemesis) bool {
		o, ok := n.(*Operator)
		return ok && slices.Contains(o.Names, harness.TaskIntervention)
	}) {
		return nil
	}

	for _, n := range parts {
		for _, kind := range kindsOf(n) {
			if (harness.Fault{Kind: kind}).Does(harness.MayRestart | harness.FreezesNodes) {
				return fmt.Errorf("nemesis %s: interventions stop nodes themselves: "+
					"combine them only with %s, %s and %s", kind, PartitionKind, PacketKind, ClockKind)
			}
		}
	}
	return nil
}
