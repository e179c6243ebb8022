package runner

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/history/timeline"
	"cartwheel/harness/optional"
	"cartwheel/internal/ctxtime"
)

// A change of members has a beginning and an end, and so has a hook. A store's command may block
// past both. So the injection runs in a goroutine of its own, and the run meanwhile asks the
// members.

const (
	// memberPollEvery is the shortest pause between two questions to a member. Each starts a
	// process.
	memberPollEvery, memberPollEveryMax = 50 * time.Millisecond, 200 * time.Millisecond
	// commandStartTime is how long a command may take to reach a store that does not show its work.
	commandStartTime = 500 * time.Millisecond
)

// A moment is a time that one goroutine marks, and others poll.
type moment struct{ at atomic.Int64 }

// mark has no effect if the moment has a time.
func (m *moment) mark(now time.Duration) { m.at.CompareAndSwap(0, int64(max(now, 1))) }

// time returns 0 until the moment has been marked.
func (m *moment) time() time.Duration { return time.Duration(m.at.Load()) }

// isBefore is false at the marked instant itself, so that a simulation repeats.
func (m *moment) isBefore(now time.Duration) bool {
	return 0 < m.time() && m.time() < now
}

// A changeProgress follows the injection of a change of members or of a hook.
type changeProgress struct {
	*loadPhase
	before, after []harness.NodeID // the members; they are equal for a hook

	requested moment // the store has been asked for the first time
	injected  moment // the nemesis has returned
	ended     moment // [changeProgress.awaitEnd] has seen the end of a change
	hasFailed atomic.Bool
}

// takesTime reports whether a fault has a beginning and an end of its own, before its heal.
func takesTime(f harness.Fault) bool {
	return f.CanStay() || f.Does(harness.RunsTask) && f.Intervention == nil
}

func (p *changeProgress) noteInjection(e harness.Evidence) {
	p.hasFailed.Store(e.Injected == 0)
	p.injected.mark(p.now())
}

// awaitInjection needs no limit, because the injection has one.
func (p *changeProgress) awaitInjection() {
	for !p.injected.isBefore(p.now()) {
		time.Sleep(faultActionPollEvery)
	}
}

func (p *changeProgress) changesMembers() bool { return !slices.Equal(p.before, p.after) }

// awaitBeginning returns once an old member shows that the change is under way, or the injection
// has ended. A store may put a change off until another fault is healed, so the wait then has a
// limit.
func (p *changeProgress) awaitBeginning(ctx context.Context) {
	limit := p.opts.FaultLimit
	isDisturbed := len(p.disturbingFaults()) > 0
	if isDisturbed {
		limit = p.patienceUnderFault()
	}
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()

	isInjected := func() bool { return p.injected.isBefore(p.now()) }
	for !p.requested.isBefore(p.now()) && !isInjected() && ctxtime.Sleep(ctx, faultActionPollEvery) {
	}
	if !p.changesMembers() {
		return
	}

	if optional.TraitsOf(p.opts.Target).HidesDataMoves {
		limit = commandStartTime
	} else if isDisturbed {
		limit = p.detectionTime()
	}
	ctx, cancel = context.WithTimeout(ctx, limit)
	defer cancel()

	witnesses := p.oldWitnesses()
	for began := p.now(); !isInjected() && p.pauseBeforePoll(ctx, began); {
		if p.opts.Recovery != Observed || len(witnesses) == 0 { // such an injection ends with the request
			continue
		}
		if view, err := p.fetchView(ctx, witnesses[0]); err == nil && checkView(witnesses[0], view, p.before) != nil {
			return
		}
	}
}

// awaitEnd returns once the witnesses know of the change and have no data to move, or once a hook
// has run. It also returns if the injection fails, which the fault's evidence reports.
func (p *changeProgress) awaitEnd(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, p.opts.FaultLimit+p.opts.Overtime)
	defer cancel()

	showsEnd := p.changesMembers() && p.opts.Recovery == Observed && !optional.TraitsOf(p.opts.Target).HidesDataMoves
	var laggard, hasMovedData harness.NodeID
	var err error
	for began := p.now(); ; {
		isInjected := p.injected.isBefore(p.now())
		if isInjected && (p.hasFailed.Load() || !p.changesMembers()) {
			return nil
		}
		if isInjected || showsEnd && p.requested.isBefore(p.now()) {
			if laggard, err = p.findUnsettledMember(ctx, p.witnesses(hasMovedData), p.after, laggard); err == nil {
				p.ended.mark(p.now())
				return nil
			}
			if errors.Is(err, errDataToMove) {
				hasMovedData = laggard
			}
		}
		if !p.pauseBeforePoll(ctx, began) {
			return cmp.Or(err, context.Cause(ctx))
		}
	}
}

// oldWitnesses returns the running nodes that are members before and after the change.
func (p *changeProgress) oldWitnesses() []harness.NodeID {
	return slices.DeleteFunc(p.runningNodes(p.before), func(n harness.NodeID) bool {
		return !slices.Contains(p.after, n)
	})
}

// witnesses returns the nodes that tell the end of a change: the new node if there is one, and an
// old member. A new node that has had data to move is enough. To ask all members would take seconds
// on a small machine, so only the heal does that.
func (p *changeProgress) witnesses(hasMovedData harness.NodeID) []harness.NodeID {
	old := p.oldWitnesses()
	added := slices.DeleteFunc(p.runningNodes(p.after), func(n harness.NodeID) bool { return slices.Contains(old, n) })
	if slices.Contains(added, hasMovedData) {
		return added
	}
	return append(added, old[:min(1, len(old))]...)
}

func (p *changeProgress) pauseBeforePoll(ctx context.Context, began time.Duration) bool {
	return ctxtime.Sleep(ctx, max(memberPollEvery, pollPause(p.now()-began, memberPollEveryMax)))
}

// findUnsettledMember returns one of the nodes that does not know the members or has data to move,
// with the reason. It asks the likeliest node first, and the others only if that one has settled.
func (r *loadPhase) findUnsettledMember(
	ctx context.Context, nodes, members []harness.NodeID, likeliest harness.NodeID,
) (harness.NodeID, error) {
	check := func(n harness.NodeID) error {
		view, err := r.fetchView(ctx, n)
		return cmp.Or(err, checkView(n, view, members))
	}

	if len(nodes) == 0 {
		return "", fmt.Errorf("none of the members %v runs", members)
	}
	first := max(0, slices.Index(nodes, likeliest))
	if err := check(nodes[first]); err != nil {
		return nodes[first], err
	}

	nodes = slices.Delete(nodes, first, first+1)
	errs := make([]error, len(nodes))
	var asking sync.WaitGroup
	for i, n := range nodes {
		asking.Go(func() { errs[i] = check(n) })
		if harness.Simulated(r.recording.Plan.Backend) { // the order of its requests must repeat
			asking.Wait()
		}
	}
	asking.Wait()

	if i := slices.IndexFunc(errs, func(err error) bool { return err != nil }); i >= 0 {
		return nodes[i], errs[i]
	}
	return "", nil
}

func (r *loadPhase) fetchView(ctx context.Context, n harness.NodeID) (harness.MemberView, error) {
	store, ok := r.opts.Target.(harness.MemberChanger)
	if !ok {
		return harness.MemberView{}, fmt.Errorf("%s cannot name its members", r.opts.Target.Name())
	}
	return store.View(ctx, r.opts.Cluster, n)
}

var errDataToMove = errors.New("has data to move")

func checkView(n harness.NodeID, view harness.MemberView, members []harness.NodeID) error {
	switch members = slices.Sorted(slices.Values(members)); {
	case !view.Settled:
		return fmt.Errorf("%s %w", n, errDataToMove)
	case !slices.Equal(view.Members, members):
		return fmt.Errorf("%s knows the members %v, not %v", n, view.Members, members)
	}
	return nil
}

// disturbingFaults returns the faults that have begun and are not healed, apart from changes and
// hooks.
func (r *runState) disturbingFaults() (faults []harness.Fault) {
	for _, w := range timeline.Attempts(r.faultLines.all()) {
		if w.Healed == timeline.Forever && !takesTime(w.Fault) {
			faults = append(faults, w.Fault)
		}
	}
	return faults
}

// runningNodes returns those of some nodes that no fault has killed or paused.
func (r *runState) runningNodes(nodes []harness.NodeID) []harness.NodeID {
	faults := r.disturbingFaults()
	return slices.DeleteFunc(slices.Clone(nodes), func(n harness.NodeID) bool {
		return slices.ContainsFunc(faults, func(f harness.Fault) bool { return stopsNode(f, n) })
	})
}
