package runner

import (
	"context"
	"math/rand/v2"
	"slices"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/checker/nodestate"
	"cartwheel/harness/finding/doubt"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/runner/final"
)

// runFinalPhase lets the store settle, and reads its final state.
func runFinalPhase(ctx context.Context, r *runState, load loadSummary) error {
	defer r.closeCopyReaders()
	r.noteImpairedNodes()

	o, run := r.finalOptions(), finalRun{r}
	o.Plan, o.Nodes = r.recording.Plan, r.currentNodes()
	isImpaired, err := final.Run(ctx, o, final.Env{Journal: run, Progress: run, Nodes: run}, final.Load{
		Keys: load.keys, HadScans: load.hadScans, LastReadTimedOut: load.lastReadTimedOut,
		Overload: load.overload.toJSON(), EndedEarly: r.recoveries.outage.Load(),
	})
	if isImpaired && r.opts.Series != nil {
		r.opts.Series.impaired = true
	}
	return err
}

// finalOptions returns the options of the final phase without the plan, which the load may change.
func (r *runState) finalOptions() final.Options {
	o := r.opts
	options := final.Options{
		Workload: o.Workload, Target: o.Target, Cluster: o.Cluster, Connect: o.Connect,
		Stream:   func(name string) *rand.Rand { return RandomStream(o.Seed, name) },
		Observed: o.Recovery == Observed,

		OpTimeout: o.OpTimeout, ClientStartLimit: r.clientStartTimeout(), StopLimit: o.StopLimit,
		SettleLimit: o.SettleLimit, FinalLimit: o.FinalLimit, EqualLimit: o.EqualLimit, ConvergeLimit: o.ConvergeLimit,
		TimePerKey: finalTimeoutPerOp,
	}

	_, options.ReadsAreLocal = o.Target.(localCopySource)
	if o.Series != nil {
		options.Earlier = &o.Series.earlierRuns
	}
	return options
}

// A finalRun implements the interfaces of [final.Env].
type finalRun struct{ *runState }

func (r finalRun) Now() time.Duration                       { return r.now() }
func (r finalRun) Append(op harness.Op) (harness.Op, error) { return r.journal.Append(op) }
func (r finalRun) Len() int                                 { return r.journal.Len() }
func (r finalRun) History() (*batch.History, error)         { return r.readHistory() }

func (r finalRun) AddProblem(kind harness.DoubtKind, format string, args ...any) {
	r.recordProblem(kind, format, args...)
}

func (r finalRun) Problems() doubt.List {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.problems)
}

func (r finalRun) Note(text string)        { r.progress.addNote(text) }
func (r finalRun) SetActivity(text string) { r.progress.setActivity(text) }
func (r finalRun) CountStep()              { r.parsed.steps.Add(1) }

func (r finalRun) NoteWait(text string) {
	r.progress.addUndroppableNote(func(p *Progress) { p.Note = text })
}

func (r finalRun) EnterPhase(p harness.Phase, limit time.Duration, note string) {
	r.progress.enterPhase(p, limit, note)
}

func (r finalRun) Members() []harness.NodeID    { return r.members() }
func (r finalRun) NodeStates() nodestate.States { return r.nodeStates() }
func (r finalRun) HasGivenUp() bool             { return r.recoveries.givenUp.Load() }

func (r finalRun) HasNodeExitedForGood(ctx context.Context) bool { return r.hasNodeExitedForGood(ctx) }

func (r finalRun) AllNodesFailPermanently(ctx context.Context, waitingSince time.Duration) bool {
	return r.allNodesFailPermanently(ctx, waitingSince)
}

func (r finalRun) RecordCrashes(ctx context.Context) { r.saveLogsAndRecordCrashes(ctx, harness.Final) }

func (r finalRun) WatchOverload(ctx context.Context) (stop func() bool) {
	began, stopMeasuring := r.now(), r.measureOverload(ctx)
	return func() bool { return stopMeasuring().severeDuration() > (r.now()-began)/2 }
}

func (r finalRun) OpenClient(ctx context.Context, n harness.NodeID) final.Client {
	return finalClient{&worker{run: r.runState, ctx: ctx, node: n}}
}

func (r finalRun) OpenCopyReader(ctx context.Context, n harness.NodeID) (read final.CopyReader, done func()) {
	c, done := r.lockCopyReader(ctx, n)
	c.ownersFailures = 0
	return c.read, done
}

type finalClient struct{ *worker }

func (c finalClient) Node() harness.NodeID { return c.node }
func (c finalClient) Close()               { c.closeClient() }

func (c finalClient) Start() {
	if c.needsClientStart() {
		c.startClient(c.ctx)
	}
}

func (c finalClient) Send(op harness.Op) harness.Op {
	op.Node = c.node
	out := c.execute(op)
	if out.problem != "" {
		c.run.recordProblem(doubt.Other, "%s", out.problem)
	}
	if out.op.Kind != harness.OK {
		c.closeClient()
	}
	return out.op
}
