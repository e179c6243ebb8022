package runner

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/finding/doubt"
	"cartwheel/harness/finding/story"
	"cartwheel/internal/ctxtime"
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

	faultActionPollEvery = 10 * time.Millisecond
)

// An episodeRun takes the steps of an episode, each when the one before has ended. Requests that hang
// do not hold up the next step, so they meet its fault or its heal.
type episodeRun struct {
	*scheduler
	active       []*episodeFault
	lastChange   time.Duration // when the last injection or heal ended
	faultActions sync.WaitGroup
	unfinished   []*faultAction
}

type episodeFault struct {
	harness.Fault
	evidence harness.Evidence
	stage    *faultStage
}

// A faultAction is an injection or a heal, which has a goroutine of its own.
type faultAction struct{ endedAt atomic.Int64 }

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
	return r.replaceSchedule(r.opts.Episode.Schedule(r.opts.Cluster, r.opts.Seed, owners))
}

// runEpisode takes all steps. If the load ends early, it only heals the active faults.
func (s *scheduler) runEpisode(ctx context.Context) {
	e := &episodeRun{scheduler: s}
	for _, step := range s.opts.Episode.Steps(s.recording.Plan.Schedule) {
		switch {
		case step.Action == episode.Heal:
			e.heal(ctx, step)
		case e.hasEnded(ctx):
		case step.Action == episode.Inject:
			e.inject(ctx, step.Fault)
		case step.Action == episode.AwaitDetection:
			e.awaitDetection(ctx)
		default:
			e.sendRound(ctx, step.Round)
		}
	}

	e.awaitFaultActions(ctx, noDeadline, nil)
	e.faultActions.Wait()

	if keys := len(s.usedKeys.list()); keys < episodeKeysMin && !e.hasEnded(ctx) {
		s.recordProblem(doubt.MissingEvent, "the episode's requests reached only %s, and %d are needed",
			story.Count(keys, "key", "keys"), episodeKeysMin)
	}
}

func (e *episodeRun) hasEnded(ctx context.Context) bool {
	return e.err != nil || ctx.Err() != nil || e.recoveries.shouldEndLoad() || e.recoveries.loadEndedAt.Load() != nil
}

func (e *episodeRun) awaitDetection(ctx context.Context) {
	if len(e.active) == 0 && len(e.unfinished) > 0 {
		e.awaitFaultActions(ctx, noDeadline, nil)
	}
	e.handleResultsUntil(ctx, e.lastChange+e.detectionTime(), func() bool { return e.hasEnded(ctx) })
}

// detectionTime has a margin, because requests that begin too early would wait for their timeouts.
func (e *episodeRun) detectionTime() time.Duration {
	notice := cmp.Or(e.opts.Workload.Terms.TimeLimits.Notice, assumedNotice)
	return notice + min(notice/4, time.Second)
}

// sendRound sends requests through the nodes that run, until the generator is done or the round has
// reached its limit.
func (e *episodeRun) sendRound(ctx context.Context, number int) {
	e.round = &requestRound{number: number, end: e.now() + e.opts.Episode.Rounds()[number].Limit}
	for t, th := range e.threads {
		if !slices.ContainsFunc(e.active, func(f *episodeFault) bool { return stopsNode(f.Fault, th.worker.node) }) {
			e.round.threads = append(e.round.threads, t)
		}
	}

	for len(e.round.threads) > 0 && !e.hasEnded(ctx) && e.now() < e.round.end {
		if done := e.startNextOp(ctx); done {
			break
		}
	}
}

func (e *episodeRun) inject(ctx context.Context, f harness.Fault) {
	active := &episodeFault{Fault: f}
	e.active = append(e.active, active)

	e.runFaultAction(ctx, noDeadline, func() {
		e.startCopyReadsBeforeCrash(ctx, f, e.now()+preCrashReadLead, e.faultsOver).Wait()
		active.stage = e.beginFault()
		e.injectFault(ctx, &active.Fault, &active.evidence, "", 0)
		e.progress.addActiveFault(active.Fault)
	})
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

	others := make([]harness.Fault, len(e.active))
	for i, other := range e.active {
		others[i] = other.Fault
	}

	deadline := noDeadline
	if step.OverlapsNext() {
		deadline = e.now() + faultActionPollEvery
	} else if slices.ContainsFunc(others, mayKeepNodesFromServing) {
		deadline = e.now() + max(restartWaitUnderFaultMin, 2*e.detectionTime())
	}
	e.runFaultAction(ctx, deadline, func() {
		e.healAndAwaitNodes(ctx, f.Fault, &f.evidence, f.stage, 0, nodesToAwait(f.Fault, others))
	})
}

func mayKeepNodesFromServing(f harness.Fault) bool { return !f.Does(harness.SkewsClocks) }

// noDeadline is later than the end of any run. Fault actions have time limits of their own.
const noDeadline = 100 * 365 * 24 * time.Hour

// runFaultAction begins an action, and waits for it until the deadline.
func (e *episodeRun) runFaultAction(ctx context.Context, deadline time.Duration, do func()) {
	action := new(faultAction)
	e.unfinished = append(e.unfinished, action)
	e.faultActions.Go(func() {
		ctxtime.Sleep(context.WithoutCancel(ctx), 1) // in a simulation, no request begins at this instant
		do()
		action.endedAt.Store(int64(e.now()))
	})
	e.awaitFaultActions(ctx, deadline, action)
}

// awaitFaultActions waits for one action while a fault is active, and otherwise for all.
func (e *episodeRun) awaitFaultActions(ctx context.Context, deadline time.Duration, action *faultAction) {
	e.handleResultsUntil(ctx, deadline, func() bool {
		// An action that ends at this instant does not count yet, so that a simulation repeats.
		e.unfinished = slices.DeleteFunc(e.unfinished, func(a *faultAction) bool {
			ended := time.Duration(a.endedAt.Load())
			return 0 < ended && ended < e.now()
		})
		return len(e.unfinished) == 0 || len(e.active) > 0 && !slices.Contains(e.unfinished, action)
	})
	e.lastChange = e.now()
}

// handleResultsUntil records the requests that end, until a deadline or a condition.
func (e *episodeRun) handleResultsUntil(ctx context.Context, deadline time.Duration, isDone func() bool) {
	for !isDone() && e.now() < deadline {
		e.awaitResult(ctx, min(deadline, e.now()+faultActionPollEvery))
	}
}
