package runner

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/finding/doubt"
	"cartwheel/harness/finding/story"
	"cartwheel/internal/ctxtime"
	"cartwheel/nemesis"
	"cartwheel/nemesis/episode"
)

const (
	// assumedNotice is how long an episode gives a store that does not say when it detects a fault.
	assumedNotice = 2 * time.Second
	// restartWaitUnderFaultMin is the least time for which an episode waits for a restarted node while
	// another fault is active. The node may not serve until that fault is healed too.
	restartWaitUnderFaultMin = 5 * time.Second

	// episodeKeysMin is how many keys an episode needs to put the nodes into their different roles.
	episodeKeysMin = 32

	// requestsPerDetectionTime is the pace of the requests while data moves. A round then lasts for
	// about twice the time in which the store detects a fault.
	requestsPerDetectionTime = 150

	// replicationTime is how long a store without anti-entropy gets before a kill. A coordinator
	// acknowledges a write before it has stored all copies and hints, and nothing else would add
	// those.
	replicationTime = time.Second

	faultActionPollEvery = 10 * time.Millisecond
)

// An episodeRun takes the steps of an episode, each when the one before has ended. Requests that hang
// do not hold up the next step, so they meet its fault or its heal.
type episodeRun struct {
	*scheduler
	active       []*episodeFault
	lastChange   time.Duration // when the last injection or heal ended
	faultActions sync.WaitGroup
	unfinished   []*moment // the ends of the injections and heals that a step may wait for
	overlapped   *moment   // the end of the last heal, if the step after it has not waited for that
}

type episodeFault struct {
	harness.Fault // as it began; the injection has a copy, which another goroutine may change
	injection     *injection
	isOver        bool // a change of members or a hook has ended, and only its heal is left
}

// chooseEpisodeNodes plans the faults of an episode again, if the store can name the owners of a key.
// A replay keeps its faults. It still asks the store, because a simulation repeats only if it sends the
// same requests.
func (r *loadPhase) chooseEpisodeNodes(ctx context.Context) error {
	finder, ok := finderOfRole(r.opts.Target, harness.PreferenceList)
	if !ok || r.opts.Episode == nil {
		return nil
	}

	ctx, cancel := context.WithTimeout(ctx, r.opts.OpTimeout+r.clientStartTimeout())
	defer cancel()

	// Any nodes will do for the faults, and the checkers report a store that names no owners.
	role := harness.Role{Name: harness.PreferenceList, Key: fmt.Sprint("k", r.opts.Seed)}
	owners, _ := finder.Find(ctx, r.opts.Cluster, role)
	if r.opts.Schedule != nil {
		return nil
	}

	choices := episodeChoices(r.opts)
	choices.Owners = owners
	return r.replaceSchedule(r.opts.Episode.Schedule(r.opts.Cluster, choices))
}

// episodeChoices returns the choices that are known before the nodes run.
func episodeChoices(o Options) episode.Choices {
	choices := episode.Choices{Seed: o.Seed}
	if store, ok := o.Target.(harness.Operator); ok {
		needsCredentials := func(task string) bool { return o.Recovery == Reported && task == harness.TaskRotate }
		choices.Hooks = slices.DeleteFunc(store.Tasks(), needsCredentials)
	}
	return choices
}

// runEpisode takes all steps. If the load ends early, it only heals the active faults.
func (s *scheduler) runEpisode(ctx context.Context) {
	e := &episodeRun{scheduler: s}
	for _, step := range s.opts.Episode.Steps(s.recording.Plan.Schedule) {
		s.progress.setActivity(describeStep(step))
		switch {
		case step.Action == episode.Heal:
			e.heal(ctx, step)
		case e.hasEnded(ctx):
		case step.Action == episode.Inject:
			e.inject(ctx, step.Fault)
		case step.Action == episode.AwaitDetection:
			e.awaitDetection(ctx)
		case step.Action == episode.AwaitTombstones:
			e.awaitTombstones(ctx)
		case step.Action == episode.SendUntilEnd:
			e.sendUntilChangesEnd(ctx, step.Round)
		default:
			e.sendRound(ctx, step.Round)
		}
	}

	s.progress.setActivity("waiting for the last faults to heal")
	e.awaitFaultActions(ctx, noDeadline, nil)
	e.faultActions.Wait()

	if keys := len(s.usedKeys.list()); keys < episodeKeysMin && !e.hasEnded(ctx) {
		s.recordProblem(doubt.MissingEvent, "the episode's requests reached only %s, and %d are needed",
			story.Count(keys, "key", "keys"), episodeKeysMin)
	}
}

// describeStep returns the [Progress.Activity] of a step, which is empty if the step sends requests.
func describeStep(step episode.Step) string {
	switch step.Action {
	case episode.Inject:
		return "injecting " + step.Fault.ID
	case episode.Heal:
		return "healing " + step.Fault.ID
	case episode.AwaitDetection:
		return "giving the nodes time to notice the change"
	case episode.AwaitTombstones:
		return "waiting for tombstones to expire"
	default:
		return ""
	}
}

func (e *episodeRun) hasEnded(ctx context.Context) bool {
	return e.err != nil || e.hasLoadEnded(ctx)
}

func (e *episodeRun) awaitDetection(ctx context.Context) {
	if len(e.disturbing()) == 0 && len(e.unfinished) > 0 {
		e.awaitFaultActions(ctx, noDeadline, nil)
	}
	e.handleResultsUntil(ctx, e.lastChange+e.detectionTime(), func() bool { return e.hasEnded(ctx) })
}

func (e *episodeRun) awaitTombstones(ctx context.Context) {
	if lifetime := e.opts.Workload.Terms.TimeLimits.Tombstones; lifetime <= nemesis.TombstoneLifetimeMax {
		e.handleResultsUntil(ctx, e.now()+lifetime, func() bool { return e.hasEnded(ctx) })
	}
}

// disturbing returns the active faults, apart from the changes and hooks that have ended.
func (e *episodeRun) disturbing() (faults []harness.Fault) {
	for _, f := range e.active {
		if !f.isOver {
			faults = append(faults, f.Fault)
		}
	}
	return faults
}

// activeAndStanding returns the faults whose effects are present, in the order of their injection.
func (e *episodeRun) activeAndStanding() []harness.Fault {
	faults := e.standing.all()
	for _, f := range e.active {
		faults = append(faults, f.Fault)
	}
	return faults
}

// detectionTime has a margin, because requests that begin too early would wait for their timeouts.
func (r *runState) detectionTime() time.Duration {
	notice := cmp.Or(r.opts.Workload.Terms.TimeLimits.Notice, assumedNotice)
	return notice + min(notice/4, time.Second)
}

// patienceUnderFault is how long a step waits for something that an active fault may hold up.
func (r *runState) patienceUnderFault() time.Duration {
	return max(restartWaitUnderFaultMin, 2*r.detectionTime())
}

// sendRound sends requests through the nodes that run, until the generator is done or the round has
// reached its limit.
func (e *episodeRun) sendRound(ctx context.Context, number int) {
	e.round = &requestRound{
		number: number, end: e.now() + e.opts.Episode.Rounds()[number].Limit, service: e.watchService(),
	}
	for isDone := false; !isDone && !e.hasEnded(ctx) && e.now() < e.round.end; {
		isDone = e.startNextOpOfRound(ctx)
	}
	e.prolongRoundWhileNodesFail(ctx)
}

// startNextOpOfRound is [scheduler.startNextOp] on the threads whose nodes are running members.
func (e *episodeRun) startNextOpOfRound(ctx context.Context) (isDone bool) {
	e.reassignThreadsToMembers()

	faults := e.activeAndStanding()
	e.round.threads = nil
	for t, th := range e.threads {
		n := th.worker.node
		if !slices.ContainsFunc(faults, func(f harness.Fault) bool { return stopsNode(f, n) || f.Removes(n) }) {
			e.round.threads = append(e.round.threads, t)
		}
	}
	return len(e.round.threads) == 0 || e.startNextOp(ctx)
}

// sendUntilChangesEnd sends a round at a slow pace, until the active changes and hooks have ended.
func (e *episodeRun) sendUntilChangesEnd(ctx context.Context, number int) {
	changes := slices.DeleteFunc(slices.Clone(e.active), func(f *episodeFault) bool { return !takesTime(f.Fault) })
	watching, cancel := context.WithCancel(ctx)
	defer cancel()

	ended := e.startAction(ctx, func() {
		for _, f := range changes {
			_ = f.injection.change.awaitEnd(watching) // the heal reports a change that does not end
		}
	})
	isOver := func() bool { return ended.isBefore(e.now()) || e.hasEnded(ctx) }

	pause := e.detectionTime() / requestsPerDetectionTime
	e.round = &requestRound{number: number}
	for !isOver() {
		next := e.now() + pause
		e.round.end = next
		e.startNextOpOfRound(ctx)
		e.handleResultsUntil(ctx, next, isOver)
	}

	for _, f := range changes {
		f.isOver = true
		f.injection.stage.advanceTo(faultRecovering) // so that the time limit of a restart counts
	}
	e.lastChange = e.now()
}

// inject injects a fault. For a change of members or a hook, it waits only until that is under way.
func (e *episodeRun) inject(ctx context.Context, f harness.Fault) {
	if f.EndsProcesses() && e.recording.Plan.Store.NoAntiEntropy {
		e.handleResultsUntil(ctx, e.now()+replicationTime, func() bool { return e.hasEnded(ctx) })
	}

	in := e.beginFault(f)
	if takesTime(f) {
		in.followChange(e.activeAndStanding())
	}
	e.active = append(e.active, &episodeFault{Fault: in.fault, injection: in})

	// A fault that is aimed at a moment of a change has no time for reads before a crash.
	isAimed := slices.ContainsFunc(e.active, (*episodeFault).CanStay)
	inject := func() {
		if !isAimed {
			e.startCopyReadsBeforeCrash(ctx, f, e.now()+preCrashReadLead, e.faultsOver).Wait()
		}
		in.inject(ctx)
	}
	if !takesTime(f) {
		e.runFaultAction(ctx, noDeadline, inject)
		return
	}

	e.startAction(ctx, inject)
	e.runFaultAction(ctx, noDeadline, func() { in.change.awaitBeginning(ctx) })
}

// heal heals a fault, if it has begun. After the last active fault, it waits for all nodes that are
// still starting.
func (e *episodeRun) heal(ctx context.Context, step episode.Step) {
	i := slices.IndexFunc(e.active, func(f *episodeFault) bool { return f.ID == step.Fault.ID })
	if i < 0 {
		return
	}
	f := e.active[i]
	e.active = slices.Delete(e.active, i, i+1)

	// A restarted node may not serve until the other faults are healed, too.
	patience := e.patienceUnderFault()
	if e.overlapped != nil {
		e.awaitFaultActions(ctx, e.now()+2*patience, e.overlapped)
	}

	others, deadline := e.disturbing(), noDeadline
	if step.OverlapsNext() {
		deadline = e.now() + faultActionPollEvery
	} else if slices.ContainsFunc(others, mayKeepNodesFromServing) {
		deadline = e.now() + patience
	}

	if f.CanStay() {
		f.Then = cmp.Or(f.Then, harness.ChangeStays)
	}
	ended := e.runFaultAction(ctx, deadline, func() { f.injection.heal(ctx, f.Then, nodesToAwait(f.Fault, others)) })

	if e.overlapped = nil; step.OverlapsNext() && len(e.active) > 0 {
		e.overlapped = ended
	}
}

func mayKeepNodesFromServing(f harness.Fault) bool { return !f.Does(harness.SkewsClocks) }

// noDeadline is later than the end of any run. Fault actions have time limits of their own.
const noDeadline = 100 * 365 * 24 * time.Hour

// startAction calls a function in a goroutine of its own, and returns the moment of its end.
func (e *episodeRun) startAction(ctx context.Context, do func()) *moment {
	ended := new(moment)
	e.faultActions.Go(func() {
		ctxtime.Sleep(context.WithoutCancel(ctx), 1) // in a simulation, no request begins at this instant
		do()
		ended.mark(e.now())
	})
	return ended
}

// runFaultAction begins an action, and waits for it until the deadline.
func (e *episodeRun) runFaultAction(ctx context.Context, deadline time.Duration, do func()) *moment {
	ended := e.startAction(ctx, do)
	e.unfinished = append(e.unfinished, ended)
	e.awaitFaultActions(ctx, deadline, ended)
	return ended
}

// awaitFaultActions waits for one action while a fault is active, and otherwise for all.
func (e *episodeRun) awaitFaultActions(ctx context.Context, deadline time.Duration, action *moment) {
	e.handleResultsUntil(ctx, deadline, func() bool {
		e.unfinished = slices.DeleteFunc(e.unfinished, func(ended *moment) bool { return ended.isBefore(e.now()) })
		return len(e.unfinished) == 0 || len(e.disturbing()) > 0 && !slices.Contains(e.unfinished, action)
	})
	e.lastChange = e.now()
}

// handleResultsUntil records the requests that end, until a deadline or a condition.
func (e *episodeRun) handleResultsUntil(ctx context.Context, deadline time.Duration, isDone func() bool) {
	for !isDone() && e.now() < deadline {
		e.awaitResult(ctx, min(deadline, e.now()+faultActionPollEvery))
	}
}
