package engine

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/finding/doubt"
	"cartwheel/harness/history/batch"
	"cartwheel/harness/optional"
	"cartwheel/harness/report"
	"cartwheel/harness/runner"
	"cartwheel/harness/runner/monitor"
	"cartwheel/internal/storeerror"
)

// A Run is a test that has been validated, and lacks only its cluster.
type Run struct {
	Test    Test // with its defaults
	Nodes   []harness.NodeID
	Layout  harness.Layout
	Store   Store
	Env     Env
	Session Session
	Options runner.Options // without Cluster and Target
	// CreateSchema is called while a node reports a missing table or bucket. It is optional.
	CreateSchema func(context.Context) error
	// WriteExtraFiles writes extra files into the run's folder before its report. It is optional.
	WriteExtraFiles func(dir string, res harness.Result) error
	// SkipsValidReport leaves a valid run without its report.
	SkipsValidReport bool

	monitor *monitor.Options // for real nodes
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
	if r.Env.Planned != nil {
		r.Env.Planned(p, dir)
	}
}

func (r *Run) writeReports(dir string, res harness.Result, h *batch.History) (err error) {
	if r.SkipsValidReport && res.Verdict == harness.Valid {
		return nil
	}

	if res.SoFar != "" { // the run goes on, and has not saved the nodes' logs yet
		return WriteReport(dir, res, h)
	}

	if r.WriteExtraFiles != nil {
		err = r.WriteExtraFiles(dir, res)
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
	waiter.loginSettings = r.Store.Info().LoginSettings
	waiter.startedNodes = r.Env.ExternalNodes == nil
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
	o.Cluster, o.Target = c, r.Store.Connect(session)
	o.Connect = func(earlier harness.Plan) harness.Target {
		s := r.Session
		s.Workload, s.Clients = earlier.Workload, 1
		s.Terms.Prefix, s.Terms.Traffic = earlier.Terms.Prefix, earlier.Terms.Traffic
		return r.Store.Connect(s)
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
	o.Monitor, r.monitor.Usual = r.monitor, r.Env.UsualErrors
	res, err := runner.Run(running, o)
	if e, ok := errors.AsType[*NotReady](err); ok && !errors.Is(err, harness.ErrEnded) {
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
	if err != nil && len(res.AllDoubts) > 0 && res.AllDoubts[0].Kind == doubt.NotStarted {
		err = NotStartedError{err}
	}
	return res, err
}

// A NotStartedError is that of a run whose verdict is unknown because its store never served. The
// harness has not failed.
type NotStartedError struct{ error }

// Unwrap returns the cause.
func (e NotStartedError) Unwrap() error { return e.error }

// NotStartedResult returns the result of a run that did not start.
func NotStartedResult(err error) (harness.Result, error) {
	return harness.Result{Verdict: harness.Unknown, Reasons: []string{err.Error()}}, err
}
