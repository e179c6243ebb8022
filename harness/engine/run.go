package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"path/filepath"
	"sync"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/optional"
	"cartwheel/harness/report"
	"cartwheel/harness/runner"
	"cartwheel/harness/runner/monitor"
	"cartwheel/internal/secret"
	"cartwheel/internal/storeerror"
	"cartwheel/nemesis/crashpoint"
	"cartwheel/nemesis/episode"
)

// Env holds the parts of a run that cannot be serialized in a [Test]. Only Store is required.
type Env struct {
	Store           Store
	ExternalCluster harness.Cluster // externally managed nodes
	Faults          []harness.Fault // if not nil, they replace the test's own
	Secrets         secret.Set      // are masked in all output
	ResultsDir      string          // folder for results; empty: nothing is written
	KeepCluster     bool            // leave the cluster running

	// Runs that share ProbeCache try each unusual form of keys only once. All of them must have the
	// same store, version, client and settings.
	ProbeCache *sync.Map
	// Runs that share CrashPoints go through the store's crash points together.
	CrashPoints *crashpoint.Queue

	// If OnLeaderless is set, the run asks for the store's leader before the load, and calls the
	// function if there is none.
	OnLeaderless func()

	// Command returns the command line that repeats a test.
	Command func(Test) string
	// WriteExtraFiles writes extra files into a run's folder before its report is written.
	WriteExtraFiles func(dir string, res harness.Result) error

	OnPlanned func(p harness.Plan, dir string) // see [runner.Options], also for the next three
	Progress  func(runner.Progress)
	Journal   io.Writer
	Logger    *slog.Logger
	Note      func(text string) // reports what happens before the load
}

// A Run is a test that has been validated, and lacks only its cluster.
type Run struct {
	Test    Test // with its defaults
	Nodes   []harness.NodeID
	Layout  harness.Layout
	Env     Env
	Session Session
	Options runner.Options // without Cluster and Target
	// CreateSchema is called while a node reports a missing table or bucket. It is optional.
	CreateSchema func(context.Context) error
	// SkipsValidReport leaves a valid run without its report.
	SkipsValidReport bool

	monitor *monitor.Options // for real nodes
}

// restMax is the longest [harness.Workload.KeyIdleTime] for which the default load is prolonged.
const restMax = 5 * time.Minute

// PrepareRun checks a test and derives its run. It starts no node. All problems are reported at
// once, as [ErrInvalid].
func PrepareRun(ctx context.Context, t Test, env Env) (*Run, error) {
	info, chosenTime := env.Store.Info(), t.Time
	var nodes []harness.NodeID
	if env.ExternalCluster != nil {
		nodes = env.ExternalCluster.Nodes()
		info.Nodes, info.Layout = len(nodes), harness.LayoutOf(env.ExternalCluster)
	}

	workloads := []string{cmp.Or(t.Workload, info.Workload)} // the first that the store supports is used
	if (t.Scripted || t.Episode != "") && t.Workload == "" {
		workloads = info.ScriptWorkloads
	}

	steps, episodeErr := t.useEpisode(env.Faults != nil)
	if steps != nil {
		chosenTime = t.Time
	}

	t = t.WithDefaults(info)
	validationErr := t.validate(info, len(nodes))
	if env.ExternalCluster == nil {
		nodes = info.Layout.NodesOr(NodeNames(max(1, t.Nodes)))
	}

	addresses := make(map[harness.NodeID]string, len(nodes))
	for _, n := range info.Layout.ClientNodes(nodes) {
		if addresses[n] = ""; env.ExternalCluster != nil {
			addresses[n] = env.ExternalCluster.Address(n)
		}
	}

	var w harness.Workload
	var workloadErr error
	for _, t.Workload = range workloads {
		if w, workloadErr = env.Store.Workload(ctx, t, addresses); workloadErr == nil {
			workloadErr = t.checkTrafficFlags(w)
			break
		}
	}

	if steps != nil && workloadErr == nil {
		workloadErr = adaptToEpisode(&w, episode.DataNodes(nodes, info.Layout), info)
	}

	faults, pace := env.Faults, w.Terms.TimeLimits
	events := info.CrashRules.Events
	if env.ExternalCluster != nil { // their logs cannot be followed
		events = nil
	}

	var full, least time.Duration
	if t.RunsFaultKindsInSequence() {
		full, least = t.fullAndMinLoadTimes(w.Terms, events)
	}
	if chosenTime == 0 {
		t.Time = max(t.Time, full)
	}
	if chosenTime == 0 && w.KeyIdleTime <= restMax {
		t.Time = max(t.Time, 2*w.KeyIdleTime)
	}

	var scheduleErr error
	switch {
	case faults != nil:
	case t.Schedule != "":
		faults, t.Nemesis, scheduleErr = t.readSchedule(nodes)
	case steps == nil:
		t.Nemesis = t.nemesesWithUpgrade()
		t.Time, scheduleErr = extendedLoadTime(t, chosenTime != 0, info.Name, pace.Notice)
		t.Time = max(t.Time, least)
	}

	nemesis, nemesisErr := t.buildNemesis(w.Terms, events, env.CrashPoints)
	observed, rulesErr := t.monitorOptions(info)
	if err := errors.Join(workloadErr, episodeErr, nemesisErr, validationErr, scheduleErr, rulesErr); err != nil {
		return nil, err
	}
	if err := checkFaultRoles(env.Store, w.Terms, t.Nemesis, faults, len(nodes)); err != nil {
		return nil, err
	}

	if t.Scripted {
		// Preparing for a power loss takes time and privileges. A simulation offers one for free.
		nemesis = newOnDemandNemesis(t, nemesis, !info.CanSimulate)
	}

	t.Control, w.Terms.Where = t.Control || w.Control, t.Where
	r := &Run{Test: t, Nodes: nodes, Layout: info.Layout, Env: env, monitor: observed}
	switch {
	case chosenTime == 0 || t.Time == chosenTime:
	case t.Time == least:
		r.Notef("the load takes %v, not %v: shorter faults cannot show an outage (--fault-time)", t.Time, chosenTime)
	default:
		r.Notef("the load takes %v, not %v: %s detects a fault after up to %v (--notice)",
			t.Time, chosenTime, info.Name, pace.Notice)
	}

	if w.KeyIdleTime > t.Time && pace.Tombstones > 0 {
		r.Notef("in a load of %v few keys or none outlive their tombstones (%v): "+
			"shorten their lifetime in the store, or raise --time", t.Time, pace.Tombstones)
	}

	log := &clientLog{}
	r.Session = Session{
		Store: w.Store, Workload: w.Name, Terms: w.Terms, Stderr: log, Mask: env.Secrets.Mask,
		Clients: (t.Concurrency + len(addresses) - 1) / len(addresses), Notef: r.Notef,
		ProbeCache: env.ProbeCache,
	}

	r.Options = runner.Options{
		Suite:         t.Name,
		Seed:          t.Seed,
		Workload:      w,
		Nemesis:       nemesis,
		Schedule:      faults,
		Episode:       steps,
		Concurrency:   t.Concurrency,
		Time:          t.Time,
		Rate:          t.Rate,
		Mutant:        t.Mutant,
		Control:       t.Control,
		FaultsUntil:   t.FaultsUntil,
		OpsUntil:      t.OpsUntil,
		StartLimit:    pace.Startup,
		ReadyLimit:    pace.Startup,
		OpTimeout:     pace.Timeout,
		ConvergeLimit: pace.Settle,
		Recovery:      info.Recovery,
		Dir:           env.ResultsDir,
		Keep:          env.KeepCluster,
		Secrets:       env.Secrets,
		Report:        r.writeReports,
		Planned:       log.captureRunDir(r.saveTestOnPlanned),
		Progress:      env.Progress,
		Journal:       env.Journal,
		Logger:        env.Logger,
	}
	if t.Scripted || t.MayHaveEffect(harness.RunsTask|harness.ChangesMembers) {
		r.Options.FaultLimit = hookAndMembershipTimeout(pace)
	}
	if env.Command != nil {
		r.Options.Repeat = env.Command(t)
	}
	return r, nil
}

// NodeNames names the nodes of a cluster that a run starts: n1, n2 and so on.
func NodeNames(n int) []harness.NodeID {
	nodes := make([]harness.NodeID, n)
	for i := range nodes {
		nodes[i] = harness.NodeID(fmt.Sprintf("n%d", i+1))
	}
	return nodes
}

// Notef reports what happens before the load.
func (r *Run) Notef(format string, args ...any) {
	if r.Env.Note != nil {
		r.Env.Note(fmt.Sprintf(format, args...))
	}
}

// saveTestOnPlanned saves the test before anything starts, so that even a killed run can be
// replayed.
func (r *Run) saveTestOnPlanned(p harness.Plan, dir string) {
	if dir != "" {
		if err := r.Test.save(dir); err != nil {
			r.Notef("the test was not saved: %v", err)
		}
	}
	if r.Env.OnPlanned != nil {
		r.Env.OnPlanned(p, dir)
	}
}

func (r *Run) writeReports(dir string, res harness.Result, h *batch.History) (err error) {
	if r.SkipsValidReport && res.Verdict == harness.Valid {
		return nil
	}

	if res.SoFar != "" { // the run goes on, and has not saved the nodes' logs yet
		return WriteReport(dir, res, h)
	}

	if r.Env.WriteExtraFiles != nil {
		err = r.Env.WriteExtraFiles(dir, res)
	}
	return errors.Join(err, WriteReport(dir, res, h))
}

// WriteReport writes a run's page, and the list of all runs beside its folder.
func WriteReport(dir string, res harness.Result, h *batch.History) error {
	return errors.Join(report.Write(dir, res, h), report.WriteRunList(filepath.Dir(dir)))
}

// Limits of runs in real time, see [runner.Options].
const (
	stallAfter      = 30 * time.Second
	loadOvertimeMax = 30 * time.Second
	previewInterval = 5 * time.Second
)

// ExecuteOn executes the run on a cluster in real time. If its nodes lack a table or bucket, the
// error names the commands in prepare.
func (r *Run) ExecuteOn(ctx context.Context, c harness.Cluster, prepare []string) (harness.Result, error) {
	o, session := r.Options, r.Session
	if err := errors.Join(checkScheduleSupported(c, o.Schedule),
		rejectGatewayLocalReads(c, session.Terms)); err != nil {
		return NotStartedResult(err)
	}
	running, giveUp := context.WithCancel(ctx)
	defer giveUp()

	waiter := &readinessWaiter{note: r.Notef, giveUp: giveUp, setupCommands: prepare}
	waiter.loginSettings = r.Env.Store.Info().LoginSettings
	waiter.startedNodes = r.Env.ExternalCluster == nil
	waiter.checksClient = session.ChecksClient
	waiter.startupStated = session.Terms.TimeLimits.Startup != runner.DefaultStartup
	waiter.startupRaised = session.Terms.TimeLimits.Startup > runner.DefaultStartup
	if r.CreateSchema != nil {
		waiter.runSetup = func() error {
			ctx, cancel := context.WithTimeout(running, o.StartLimit)
			defer cancel()
			return r.CreateSchema(ctx)
		}
	}

	session.Waiting = waiter.onNotReady
	o.Cluster, o.Target = c, r.Env.Store.Connect(session)
	o.Connect = func(earlier harness.Plan) harness.Target {
		s := r.Session
		s.Workload, s.Clients = earlier.Workload, 1
		s.Terms.Prefix, s.Terms.Traffic = earlier.Terms.Prefix, earlier.Terms.Traffic
		return r.Env.Store.Connect(s)
	}

	if seeker, ok := o.Target.(optional.LeaderSeeker); ok && r.Env.OnLeaderless != nil {
		o.Inspect = func(ctx context.Context, c harness.Cluster) error {
			if seeker.LacksLeader(ctx, c) {
				r.Env.OnLeaderless()
			}
			return nil
		}
	}

	o.StallAfter, o.Overtime, o.PreviewEvery = stallAfter, loadOvertimeMax, previewInterval
	o.Monitor = r.monitor
	res, err := runner.Run(running, o)
	if e := (*NotReady)(nil); errors.As(err, &e) && !errors.Is(err, harness.ErrEnded) {
		if res.Dir != "" {
			err = fmt.Errorf("%w; %s", err, nodeLogTail(res.Dir, e.Node))
		}
		if ctx.Err() == nil {
			err = fmt.Errorf("%w%s", err, waiter.timeoutAdvice(o.StartLimit))
		}
		if waiter.mayBeMissingKey { // the target file or the store is at fault, and not the harness
			err = storeerror.MarkMismatch(err)
		}
	}
	return res, err
}

// NotStartedResult returns the result of a run that did not start.
func NotStartedResult(err error) (harness.Result, error) {
	return harness.Result{Verdict: harness.Unknown, Reasons: []string{err.Error()}}, err
}

// hookAndMembershipTimeout returns the time limit for a hook or a membership change: the store's
// startup limit, because startup also moves data. For a store without one it returns 0, the
// runner's default.
func hookAndMembershipTimeout(p harness.TimeLimits) time.Duration {
	if p.Startup == 0 {
		return 0
	}
	return max(p.Startup, time.Minute+p.Notice)
}
