package suite

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/cluster/sim/wire"
	"cartwheel/harness/report"
	"cartwheel/harness/runner"
	"cartwheel/harness/target"
	"cartwheel/internal/secret"
	"cartwheel/workloads/kv"
)

// Hooks are told how a run goes. All are optional.
type Hooks struct {
	Planned  func(p harness.Plan, dir string) // before anything starts
	Progress func(p runner.Progress)          // about twice a second; never concurrently
	Note     func(text string)                // what happens before the run itself
	Logger   *slog.Logger                     // default discards
	// receives the lines of the history as they are written
	Journal io.Writer
	Packets func(wire.Tally) // of a simulated run: what its network carried
}

func (h Hooks) note(format string, args ...any) {
	if h.Note != nil {
		h.Note(fmt.Sprintf(format, args...))
	}
}

// Run does a run. An error that is ErrKnobs or [runner.ErrRefused] means that there was
// none; any other, that the harness or its cluster failed. What is known of the run is
// in the result either way.
func Run(ctx context.Context, k Knobs, h Hooks) (harness.Result, error) {
	if k.onKubernetes() {
		return send(ctx, k, h)
	}
	a, err := assemble(ctx, k, h)
	if err != nil {
		return failed(err)
	}
	return a.play(ctx, a.subject, a.knobs, h, a.options)
}

// Check says what is wrong with the knobs, without running anything.
func Check(k Knobs) error {
	if k.onKubernetes() {
		_, err := k.order(context.Background())
		return err
	}
	_, err := assemble(context.Background(), k, Hooks{})
	return err
}

// An assembly is a run but for its cluster.
type assembly struct {
	knobs   Knobs // with their defaults
	subject subject
	play    world
	options runner.Options
}

// assemble decides all but the cluster. In its knobs, references stand for secrets.
func assemble(ctx context.Context, k Knobs, h Hooks) (_ assembly, err error) {
	secrets, err := k.secrets()
	if err != nil {
		return assembly{}, err
	}
	defer func() { err = secret.Error(err, secrets.Mask) }()
	s, err := k.revealed(secrets).subject(ctx, h.Logger)
	s.secrets = secrets
	k, cerr := k.concealed(secrets, s.store.Settings)
	if err := errors.Join(err, cerr); err != nil {
		return assembly{}, err
	}
	timeChosen := k.Time != 0
	k = k.defaultsFor(s)
	verr := k.validate(s)
	if verr != nil {
		verr = fmt.Errorf("%w: %w", ErrKnobs, verr)
	}
	nodes := s.nodes(k)
	replay, rerr := k.faults(os.ReadFile, nodes)
	if rerr == nil {
		k.Nemesis, rerr = k.playing(replay)
	}
	play, werr := s.world(k)
	var workload harness.Workload
	var lerr error
	if s.store.Copies > 0 || werr == nil && verr == nil { // others have a client that is asked
		workload, lerr = s.workload(ctx, k)
	}
	pace, perr := paceOf(s.store, workload.Terms.Settings, k.Pace)
	if perr == nil {
		asked := k.Time
		if k.Time, perr = loadTime(k, timeChosen, s.store.Name, pace.Notice); timeChosen &&
			k.Time != asked {
			h.note("the load takes %v, not %v: %s detects a fault after up to %v (--notice)",
				k.Time, asked, s.store.Name, pace.Notice)
		}
	}
	faults, nerr := paced(k.Nemesis, rhythm(k.Gaps, pace))
	if rerr != nil {
		nerr = nil // there is no list to speak of
	}
	if err := errors.Join(werr, lerr, nerr, verr, rerr, perr); err != nil {
		return assembly{}, err
	}
	if err := s.hasRoles(k.Nemesis, replay, len(nodes)); err != nil {
		return assembly{}, err
	}
	workload = k.apply(workload)
	workload.Terms.Where, workload.Terms.Pace = k.where(), pace
	log := &clientLog{secrets: secrets}
	s.run = target.Run{
		Store: workload.Store, Workload: workload.Name, Terms: workload.Terms,
		Stderr: log, Mask: secrets.Mask,
	}
	s.run.Clients = (k.Concurrency + len(nodes) - 1) / len(nodes)
	if s.store.Copies == 0 {
		workload.Terms.Settings = s.storedSettings(k, workload.Terms.Settings)
	}
	o := runner.Options{
		Suite: k.Suite, Seed: k.Seed, Workload: workload, Nemesis: faults, Schedule: replay,
		Concurrency: k.Concurrency, Time: k.Time, Rate: k.Rate, Mutant: k.Mutant,
		Control: k.Control,
		Repeat:  k.Command(),
		Dir:     k.Results, Keep: k.Keep,
		Planned: log.in(h.Planned), Progress: h.Progress, Report: writeReport, Logger: h.Logger,
		Journal:    h.Journal,
		StartLimit: pace.Startup, OpTimeout: pace.Timeout, ConvergeLimit: pace.Settle,
		Mask: secrets.Mask,
	}
	if s.store.Copies == 0 {
		o.EqualLimit, o.ReadyLimit, o.Report = othersEqual, pace.Startup, s.writeReport
	}
	return assembly{k, s, play, o}, nil
}

// writeReport writes a run's page, and the list of all runs beside its folder.
func writeReport(dir string, res harness.Result, h []harness.Op) error {
	return errors.Join(report.Write(dir, res, h), report.WriteIndex(filepath.Dir(dir)))
}

// writeReport also writes the page of a store of others, if anything is known of it.
func (s subject) writeReport(dir string, res harness.Result, h []harness.Op) (err error) {
	if s.store.Doc != "" || len(s.store.Settings) > 0 || len(s.store.Published) > 0 {
		name := res.Plan.Terms.Where.Target
		if name != "" {
			name = Quoted(name)
		}
		s.store.Settings = published(s.store.Settings)
		err = report.WriteStore(dir, s.store, name, res.Plan.Terms)
	}
	return errors.Join(err, maskLogs(dir, s.secrets), writeReport(dir, res, h))
}

// othersEqual is how long the nodes of other stores may take to agree: a leader that was deposed
// first has to copy the new one.
const othersEqual = 30 * time.Second

// Nodes names the nodes of a cluster of a size, as every cluster does: n1, n2 and so on.
func Nodes(n int) []harness.NodeID {
	nodes := make([]harness.NodeID, n)
	for i := range nodes {
		nodes[i] = harness.NodeID(fmt.Sprintf("n%d", i+1))
	}
	return nodes
}

// Judge judges a stored run again: its folder or a history file. The workload is the
// stored plan's, or the named one; a part of a run of another store, such as its core-1.jsonl, is
// judged on the terms of that run. The result's folder is where the history is.
func Judge(ctx context.Context, path, workload string, budget time.Duration) (harness.Result,
	[]harness.Op, error,
) {
	find := func(p harness.Plan) (harness.Workload, error) {
		if p.Terms.Promise == "" {
			whole, err := runner.Stored(filepath.Dir(path))
			if err == nil && whole.Plan.Terms.Promise != "" {
				p.Workload, p.Terms = whole.Plan.Workload, whole.Plan.Terms
			}
		}
		name := cmp.Or(workload, p.Workload)
		switch {
		case name == "":
			return harness.Workload{},
				fmt.Errorf("%w: no plan is stored beside the history: name its workload", ErrKnobs)
		case p.Terms.Promise != "":
			w, err := kv.New(name, p.Terms)
			if err != nil {
				err = fmt.Errorf("%w: the run is of %s: %w", ErrKnobs, p.Workload, err)
			}
			return w, err
		}
		return Workload(name)
	}
	return runner.JudgeDir(ctx, path, find, budget)
}
