package runner

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/finding/doubt"
	"cartwheel/harness/history"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/runner/monitor"
	"cartwheel/harness/verdict"
	"cartwheel/internal/interrupt"
	"cartwheel/internal/panics"
	"cartwheel/internal/resource"
	"cartwheel/internal/secret"
)

// A Recording is what [Record] returns and [Conclude] checks.
type Recording struct {
	Plan    harness.Plan
	Dir     string // the run's folder; empty if nothing is written
	Started time.Time
	Epoch   time.Time // the beginning of the load, by the run's clock
	History []harness.Op
	Err     error // why the run did not finish normally; nil if it did
	// Attach adds further files to the run's folder before the report is made; optional.
	Attach func(res harness.Result, h []harness.Op) error

	// batches replaces History within [Run], where a long history need not be in memory.
	batches *batch.History
	// announced has the violations that were certain during the load.
	announced *verdict.Announced
	// saveDataAndStop saves the data of a failed run and stops the cluster. It is set only if the
	// cluster has been left running until the verdict is known.
	saveDataAndStop func(context.Context, harness.Result) error
}

// Run runs a test: [Record], then [Conclude].
//
// An error means that the options were invalid, or that the harness or the cluster failed. A
// consistency violation is not an error; see the verdict. The result is usable even with an error.
// A run that did not finish is Unknown, or Invalid if its history already shows an anomaly. If ctx
// is cancelled, the run heals all faults and stops without its final reads.
func Run(ctx context.Context, o Options) (harness.Result, error) {
	rec, err := recordRun(ctx, o, true)
	if rec == nil {
		return harness.Result{Verdict: harness.Unknown, Reasons: []string{err.Error()}}, err
	}
	defer rec.batches.Close()

	res, cerr := Conclude(ctx, o, rec)
	return res, errors.Join(err, cerr)
}

// Record starts the cluster, runs the load with its faults and the final phase, and stops the
// cluster. If the run was refused, the recording is nil. After any other error it holds what was
// recorded until then.
func Record(ctx context.Context, o Options) (*Recording, error) { return recordRun(ctx, o, false) }

// recordRun implements [Record]. concludes says that the caller will pass the recording to
// [Conclude]. The cluster may then keep running until the verdict is known, so that its data can be
// saved.
func recordRun(ctx context.Context, o Options, concludes bool) (*Recording, error) {
	o = o.withDefaults()
	err := o.validate()
	if err == nil && o.Nemesis != nil {
		if a, ok := o.Nemesis.(harness.TargetAware); ok {
			a.SetTarget(o.Target)
		}
		err = o.Nemesis.Check(o.Cluster)
	}
	if err != nil {
		return nil, fmt.Errorf("%w: %w", ErrRefused, err)
	}

	r := &runState{
		opts:               o,
		recording:          &Recording{Started: o.Started, Plan: buildPlan(o), announced: new(verdict.Announced)},
		nodes:              o.Cluster.Nodes(),
		callerWillConclude: concludes,
	}

	r.recoveries.selectFaultsToAwait(r.recording.Plan, o.Recovery == Observed)
	r.resetEpoch()
	if r.recording.Started.IsZero() {
		r.recording.Started = *r.epoch.Load()
	}
	if err := r.createRunFiles(); err != nil {
		return nil, fmt.Errorf("%w: %w", ErrRefused, err)
	}

	r.parsed.options = o.Batches
	r.parsed.options.Dir = cmp.Or(r.parsed.options.Dir, r.recording.Dir)
	if !concludes { // the caller gets all lines
		r.parsed.options.SpillBytes = resource.Unlimited
	}

	r.parsed.lines = batch.NewBuilder(r.parsed.options)
	if o.Planned != nil {
		o.Planned(r.recording.Plan, r.recording.Dir)
	}

	r.progress.start(o.Progress)
	r.recording.Err = secret.Error(watchdog{r}.runPhasesUntilStall(ctx), o.Secrets.Mask)
	r.recording.Epoch = *r.epoch.Load()
	r.progress.stop()
	o.Series.noteEndOfRun(r)

	h, err := r.readHistory()
	if concludes {
		r.recording.batches = h
	} else {
		r.recording.History, _ = h.All() // it is in memory
	}
	if r.parsed.close != nil {
		err = errors.Join(err, r.parsed.close())
	}
	return r.recording, errors.Join(r.recording.Err, err)
}

// buildPlan makes the plan of the run, with its faults. Only the operations are drawn later.
func buildPlan(o Options) harness.Plan {
	p := harness.Plan{
		Suite:       o.Suite,
		Workload:    o.Workload.Name,
		Nemesis:     "none",
		Backend:     o.Cluster.World(),
		Target:      o.Target.Name(),
		Seed:        o.Seed,
		Nodes:       o.Cluster.Nodes(),
		Layout:      harness.LayoutOf(o.Cluster),
		Concurrency: o.Concurrency,
		Time:        o.Time,
		Rate:        o.Rate,
		Read:        o.Workload.Read,
		Write:       o.Workload.Write,
		Store:       o.Workload.Store,
		Terms:       o.Workload.Terms,
		Schedule:    o.Schedule,
		Mutant:      o.Mutant,
		Control:     o.Control,
		Repeat:      o.Repeat,
		Title:       o.Title,
		Expected:    o.Expected,
	}
	if e := o.Episode; e != nil {
		if p.Schedule == nil {
			p.Schedule = e.Schedule(o.Cluster, episodeChoices(o))
		}
		p.Episode, p.Title = e.Name, cmp.Or(p.Title, e.SentenceFor(p.Schedule))
	}
	if o.Nemesis != nil {
		p.Nemesis = o.Nemesis.Name()
		if s, ok := o.Nemesis.(harness.Skipper); ok {
			p.Skipped = s.Skipped()
		}
		if p.Schedule == nil && o.Script == nil {
			p.Schedule = o.Nemesis.Plan(RandomStream(o.Seed, "schedule"), slices.Clone(p.Nodes), o.Time)
		}
	}
	return p
}

// runState is the state that the phases of a run share. Each phase has a type of its own, see
// [runState.runPhases].
type runState struct {
	opts      Options
	recording *Recording
	nodes     []harness.NodeID
	epoch     atomic.Pointer[time.Time] // start of the load, or of the run until the load starts
	progress  progressTracker

	recoveries   recoveryTracker
	permanentErr permanentErrorTracker
	faultLines   faultLog
	loadFinished moment
	standing     standingChanges
	supervised   atomic.Bool // nodes that exit are restarted, see [crashRestarter]
	nearOverload atomic.Bool // the machine is halfway to a severe overload

	startingWorkers sync.Map // by *worker: since when it has been starting a program
	copyReaders     sync.Map // by node: its *localCopyReader

	hasRecordedRemoval atomic.Bool                     // the history says that a container was removed
	clusterStarted     atomic.Bool                     // the cluster's Start has returned
	callerWillConclude bool                            // see [recordRun]
	monitor            atomic.Pointer[monitor.Monitor] // nil: the nodes are not observed
	unrecordedMonitor  atomic.Pointer[monitor.Monitor] // the same, until its incidents are in the history
	evictions          atomic.Pointer[evictionWatch]   // nil: no process is polled
	clockStoppedAt     atomic.Int64                    // when the history's clock was stopped; 0: it runs

	journal *history.Writer // all lines of the history
	parsed  journalReader

	keyCount atomic.Int64 // how many keys clients have used

	mu       sync.Mutex
	problems doubt.List // what went wrong with the run itself; makes the verdict unknown
}

func (r *runState) now() time.Duration { return time.Since(*r.epoch.Load()) }

// resetEpoch sets the zero of the run's times to now.
func (r *runState) resetEpoch() {
	now := time.Now()
	r.epoch.Store(&now)
}

// recordProblem records that something is wrong with the run itself. It keeps at most ten problems.
func (r *runState) recordProblem(kind harness.DoubtKind, format string, args ...any) {
	text := fmt.Sprintf(format, args...)
	if kind != doubt.LoadEndedEarly {
		firstLine, _, _ := strings.Cut(text, "\n") // the rest may quote a log, and is in the verdict
		r.opts.Logger.Error("run went wrong", "problem", firstLine)
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.problems) < 10 && !slices.Contains(r.problems.Texts(), text) {
		r.problems.Add(kind, text)
	}
}

// createRunFiles makes the run's folder with the journal and the plan. They are there even if the
// harness is killed later.
func (r *runState) createRunFiles() error {
	if r.opts.Dir == "" {
		memory := new(bytes.Buffer)
		var dst io.Writer = memory
		if r.opts.Journal != nil {
			dst = io.MultiWriter(memory, r.opts.Journal)
		}
		r.journal = history.NewWriter(dst, r.historyTime)
		r.parsed.from = history.NewReader(memory)
		return nil
	}

	var err error
	r.recording.Dir, err = createRunDir(r.opts.Dir, r.recording.Started, r.recording.Plan)
	if err != nil {
		return err
	}
	if r.opts.RepeatIn != nil {
		r.recording.Plan.Repeat = r.opts.RepeatIn(r.recording.Dir)
	}

	if err := errors.Join(
		saveJSON(filepath.Join(r.recording.Dir, scheduleFile), faultsOrEmpty(r.recording.Plan.Schedule)),
		saveJSON(filepath.Join(r.recording.Dir, verdictFile), r.provisionalResult()),
	); err != nil {
		return err
	}

	path := filepath.Join(r.recording.Dir, historyFile)
	if r.journal, err = history.Create(path, r.opts.Journal, r.historyTime); err != nil {
		return err
	}

	file, err := os.Open(path)
	if err != nil {
		return errors.Join(err, r.journal.Close())
	}

	r.parsed.from = history.NewReader(file)
	r.parsed.close = file.Close
	return nil
}

// provisionalResult returns the result that is stored until the run is checked.
func (r *runState) provisionalResult() harness.Result {
	return verdict.OfUnfinishedRun(harness.Result{
		Plan: r.recording.Plan, Started: r.recording.Started, Dir: r.recording.Dir,
		Findings: r.recording.announced.All(),
	})
}

// runPhases goes through all phases. It always saves the cluster's logs and stops the cluster.
func (r *runState) runPhases(ctx context.Context) (err error) {
	defer func() { err = errors.Join(err, r.journal.Close()) }()

	note := "starting " + r.recording.Plan.Backend
	if r.recording.Plan.Backend == "elsewhere" { // the nodes of package fixed already run
		note = "waiting for the nodes at the given addresses"
	}
	r.progress.enterPhase(Starting, r.opts.StartLimit, note)
	r.warnOfShortage(ctx)
	startErr := startPhase{r}.startCluster(ctx)
	r.clusterStarted.Store(true)
	defer func() {
		stopErr := r.saveLogsAndStop(ctx, startErr == nil)
		if r.hasRecordedRemoval.Load() {
			err = nil // the verdict names the cause
		}
		err = errors.Join(stopErr, err)
	}()

	if startErr != nil {
		return fmt.Errorf("start cluster: %w", startErr)
	}
	if err := (startPhase{r}).prepareCluster(ctx); err != nil {
		return cmp.Or(r.checkNothingRemoved(ctx), err)
	}
	return r.runLoadAndFinalPhase(ctx)
}

func (r *runState) runLoadAndFinalPhase(ctx context.Context) error {
	ctx, stopWatching := r.cancelOnRemoval(ctx)
	defer stopWatching()

	r.watchEvictions(ctx)
	load, err := runLoadPhase(ctx, r)
	if err != nil {
		return err
	}
	r.loadFinished.mark(r.now())
	r.evictions.Load().awaitEvictedNodes(ctx)
	return runFinalPhase(ctx, r, load)
}

// ErrNotCleanedUp marks a run whose cluster may still have a fault, or a node that is down.
var ErrNotCleanedUp = errors.New("the cluster was not cleaned up")

// saveLogsAndStop saves the logs and stops the cluster. It has its own time limit, because ctx may
// have ended.
func (r *runState) saveLogsAndStop(ctx context.Context, running bool) error {
	interrupted := ctx.Err() != nil
	graceful, release := interrupt.WithGracePeriod(ctx)
	defer release()

	r.saveLogsAndRecordCrashes(ctx, "")
	logs, cancelLogs := context.WithTimeout(graceful, r.opts.StopLimit)
	defer cancelLogs()

	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), r.opts.StopLimit)
	defer cancel()

	if running && r.recording.Dir != "" {
		r.saveLogs(logs)
		r.savePacketCaptures(ctx)
	}

	if c, ok := r.opts.Target.(io.Closer); ok { // the target may have clients of its own
		if err := panics.Catch(c.Close); err != nil {
			r.opts.Logger.Warn("target was not closed", "err", err)
		}
	}
	if r.opts.Keep && running {
		r.progress.addNote("the cluster keeps running")
	}
	if interrupted || !r.keepsClusterUntilVerdict() {
		return r.stopCluster(ctx, running)
	}

	r.recording.saveDataAndStop = func(ctx context.Context, res harness.Result) error {
		r.saveDataDirsIfFailed(ctx, res)
		return secret.Error(r.stopCluster(ctx, running), r.opts.Secrets.Mask)
	}
	return nil
}
