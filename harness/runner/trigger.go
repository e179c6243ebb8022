package runner

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"regexp"
	"slices"
	"sync"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/finding/doubt"
	"cartwheel/harness/optional"
	"cartwheel/internal/ctxtime"
)

const (
	nemesisPollEvery = 5 * time.Millisecond   // interval for polling the nemesis
	logRefollowPause = 100 * time.Millisecond // pause before following a log again after it has ended
	// nextFaultWaitLimit is how long the heal of a fault waits for a later fault to begin. The
	// limit prevents a deadlock, because the later fault may itself be waiting for that heal.
	nextFaultWaitLimit = 20 * time.Second
)

// A logFollower is a cluster that can copy the lines that a node logs from now on, until its
// process or ctx ends.
type logFollower interface {
	FollowLog(ctx context.Context, n harness.NodeID, w io.Writer) error
}

// awaitEarlierRecoveries waits for the recoveries that are planned before a fault, and returns the
// fault's delay. A fault that is aimed at an earlier fault gets the same delay as that fault, so
// that the two still overlap.
func (r *loadPhase) awaitEarlierRecoveries(i int) time.Duration {
	plan := r.recording.Plan.Schedule
	f := plan[i]
	delay := r.recoveries.awaitEarlierRestarts(f)
	for j, g := range plan[:i] {
		if f.On != nil && g.Start <= f.Start && f.Start < g.Stop {
			return r.awaitEarlierRecoveries(j)
		}
	}
	return delay
}

// delayHealForOverlap delays the heal of a partition or a rotating kill until the next fault of
// the same kind and name is active, if the two are planned to overlap. A gap would let the store
// repair its replicas.
func (r *loadPhase) delayHealForOverlap(ctx context.Context, f harness.Fault) {
	if !f.Does(harness.BlocksLinks) && f.Name != "rotating" {
		return
	}
	for _, g := range r.recording.Plan.Schedule {
		follows := g.Name == f.Name && g.On == nil && f.Start < g.Start && g.Start < f.Stop
		if !follows || g.Kind != f.Kind {
			continue
		}
		limited, cancel := context.WithTimeout(ctx, nextFaultWaitLimit)
		r.awaitInjected(limited, g)
		cancel()
		return
	}
}

// awaitInjected waits until a fault is active or over, or ctx ends.
func (r *loadPhase) awaitInjected(ctx context.Context, f harness.Fault) {
	for r.isUpcoming(f) && ctxtime.Sleep(ctx, nemesisPollEvery) {
	}
}

// isUpcoming reports whether a fault is neither active nor over.
func (r *loadPhase) isUpcoming(f harness.Fault) bool {
	isSameFault := func(active harness.Fault) bool { return active.ID == f.ID }
	return r.isFaultOrRecoveryPending(f) && !slices.ContainsFunc(r.progress.snapshot().Active, isSameFault)
}

// nodeRunningFaultCommand returns the node on which a command of a kind of fault is under way, or
// "".
func (r *loadPhase) nodeRunningFaultCommand(kind string) harness.NodeID {
	if n, ok := r.opts.Nemesis.(optional.CommandWatcher); ok {
		return n.Running(kind)
	}
	return ""
}

// healTimeAfterMemberChange returns when to heal a fault that is planned to be still active when a
// membership change begins. A new machine may take longer to start than the fault lasts. So
// healTimeAfterMemberChange waits until the change's command runs, and counts the planned overlap
// from then. This applies only in a run with faults that are aimed at data transfers; otherwise the
// result is stop.
func (r *loadPhase) healTimeAfterMemberChange(ctx context.Context, f harness.Fault, stop time.Duration) time.Duration {
	plan := r.recording.Plan.Schedule
	i := slices.IndexFunc(plan, func(g harness.Fault) bool {
		return g.Does(harness.ChangesMembers) && f.Start < g.Start && g.Start < f.Stop
	})
	if i < 0 || f.On != nil || !slices.ContainsFunc(plan, waitsForDataTransfer) {
		return stop
	}
	ctx, cancel := context.WithTimeout(ctx, stop+nextFaultWaitLimit-r.now())
	defer cancel()

	for change := plan[i]; r.isUpcoming(change) && ctxtime.Sleep(ctx, nemesisPollEvery); {
		if r.nodeRunningFaultCommand(change.Kind) != "" {
			return max(stop, r.now()+f.Stop-change.Start)
		}
	}
	return stop
}

// revertTimeAfterTombstones returns when to revert a membership change that has just been made. If
// the change was planned to last longer than the store's tombstones, their lifetime is counted from
// now: keys must be deleted and collected before they move back, however long other faults have
// held up the change.
func (r *loadPhase) revertTimeAfterTombstones(f harness.Fault, stop time.Duration) time.Duration {
	const deleting = 2 * time.Second
	lifetime := r.opts.Workload.Terms.TimeLimits.Tombstones
	if !f.Does(harness.ChangesMembers) || lifetime == 0 || lifetime > f.Stop-f.Start ||
		!slices.ContainsFunc(r.recording.Plan.Schedule, waitsForDataTransfer) {
		return stop
	}
	return max(stop, r.now()+deleting+lifetime)
}

// awaitTrigger waits for the condition of a fault, and aims the fault. It returns the node that has
// met the condition, or "".
func (r *loadPhase) awaitTrigger(ctx context.Context, f *harness.Fault) (triggerNode harness.NodeID) {
	_, expects := r.opts.Cluster.(futureNodeCluster)
	slows := f.Shape != nil && f.Shape.Reset == 0 && f.On.SameNode && f.On.Delay == 0
	for _, g := range r.recording.Plan.Schedule {
		switch {
		case g.On != nil:
		case g.Start < f.Start && f.Start < g.Stop && g.Stop < f.Stop:
			r.awaitInjected(ctx, g) // f is aimed at the end of g, however long g takes to inject
		case slows && expects && g.Kind == f.On.During && g.Start == f.Start && g.Spare != "":
			// Traffic shapers take seconds to start, so inject the fault before the new node joins.
			f.Nodes, f.Links = []harness.NodeID{g.Spare}, nil
			return g.Spare
		}
	}

	waiting, cancel := context.WithTimeout(ctx, f.On.Within)
	defer cancel()

	if f.On.Event != "" {
		triggerNode = r.awaitLoggedEvent(waiting, f.On.Event)
	}

	mayRun := func(g harness.Fault) bool { // shrinking may have removed the awaited fault
		return g.Kind == f.On.During && g.Start < f.Stop && r.isFaultOrRecoveryPending(g)
	}
	plan := r.recording.Plan.Schedule
	for triggerNode == "" && slices.ContainsFunc(plan, mayRun) && ctxtime.Sleep(waiting, nemesisPollEvery) {
		triggerNode = r.nodeRunningFaultCommand(f.On.During)
	}

	if triggerNode == "" || !ctxtime.Sleep(ctx, f.On.Delay) ||
		f.On.During != "" && r.nodeRunningFaultCommand(f.On.During) == "" {
		return ""
	}

	// Only some faults can be aimed at an added node, because its container is removed when the
	// node leaves. Partitions and packet faults can be healed without the container, and the
	// removal waits for a kill. Any other fault could no longer be healed.
	reachable := slices.Contains(r.nodes, triggerNode) || expects && (f.Does(harness.BlocksLinks) || f.Shape != nil) ||
		f.Does(harness.KillsNodes) && r.nodeRunningFaultCommand("membership") == triggerNode
	if f.On.SameNode && reachable && !r.killsDisklessNodes(*f) { // a second node may have the last copy
		f.Nodes, f.Links = []harness.NodeID{triggerNode}, nil
	}
	return triggerNode
}

// isFaultOrRecoveryPending reports whether the run still waits for a fault, or for the recovery
// from it.
func (r *loadPhase) isFaultOrRecoveryPending(f harness.Fault) bool {
	restart := r.recoveries.forFault(f)
	if restart == nil {
		return false
	}
	select {
	case <-restart.done:
		return false
	default:
		return true
	}
}

// awaitLoggedEvent returns the first node that logs an event, or "" when ctx ends.
func (r *loadPhase) awaitLoggedEvent(ctx context.Context, event string) (triggerNode harness.NodeID) {
	logs, able := r.opts.Cluster.(logFollower)
	if !able || r.opts.Monitor == nil {
		r.recordProblem(doubt.Other, "a fault waits for the event %q, but the run cannot follow the logs of these "+
			"nodes: let it start them in Docker", event)
		return ""
	}

	pattern, err := regexp.Compile(r.opts.Monitor.Rules.Events[event])
	if err != nil || pattern.String() == "" {
		r.recordProblem(doubt.Other, "a fault waits for the event %q, which the target file does not have", event)
		return ""
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	var first sync.Once
	var following sync.WaitGroup
	for _, n := range r.allClientNodes() {
		from, to := io.Pipe()
		following.Go(func() {
			for again := true; again; again = ctxtime.Sleep(ctx, logRefollowPause) {
				_ = logs.FollowLog(ctx, n, to) // the node may not have been added yet
			}
			_ = to.Close() // never fails
		})

		following.Go(func() {
			// A longer line is searched in pieces. A bufio.Scanner would stop at such a line.
			for lines := bufio.NewReaderSize(from, bufio.MaxScanTokenSize); ; {
				line, _, err := lines.ReadLine()
				if err != nil {
					break
				}
				if pattern.Match(line) {
					first.Do(func() { triggerNode = n })
					cancel()
				}
			}
			_ = from.Close() // never fails
		})
	}

	following.Wait()
	return triggerNode
}

// noteTrigger adds to the evidence of a fault whether its condition was met.
func noteTrigger(e *harness.Evidence, trigger harness.Trigger, triggerNode harness.NodeID, at time.Duration) {
	what := "its condition was not met in time"
	switch {
	case triggerNode == "":
	case trigger.Event != "":
		what = fmt.Sprintf("%s had just logged the event %q", triggerNode, trigger.Event)
	default:
		what = fmt.Sprintf("the %s fault was under way on %s", trigger.During, triggerNode)
	}
	e.TriggeredBy = triggerNode
	e.Probes = slices.Insert(e.Probes, 0, harness.Probe{
		When: "before", What: what, Want: true, Got: true, Time: at,
	})
}
