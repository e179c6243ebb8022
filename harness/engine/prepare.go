package engine

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/runner"
	"cartwheel/nemesis/episode"
)

// PrepareRun checks a test of a store, and derives its run. It starts no node. All problems are
// reported at once, as [ErrInvalid].
func PrepareRun(ctx context.Context, store Store, t Test, env Env) (*Run, error) {
	p := &preparation{Run: &Run{Test: t, Store: store, Env: env}, info: store.Info(), faults: env.Faults}
	episodeErr := p.setDefaults()
	if err := p.validate(ctx, episodeErr); err != nil {
		return nil, err
	}
	p.noteLoadTime()
	p.construct()
	return p.Run, nil
}

// A preparation holds a run, and what the steps of [PrepareRun] pass on to each other.
type preparation struct {
	*Run
	info StoreInfo

	episode    *episode.Episode // nil: the test has none
	workloads  []string         // the first that the store supports is used
	chosenTime time.Duration    // of the load, as the user or the episode has set it; 0: neither has

	clientNodes map[harness.NodeID]string // their addresses, which are empty until they are started
	workload    harness.Workload
	faults      []harness.Fault // a fixed schedule; nil: the nemesis plans one
	nemesis     harness.Nemesis
	loadTimeMin time.Duration // for one fault of each kind, if the kinds take turns
}

// setDefaults fills in the test, and names its nodes. The error is about the test's episode, which
// has defaults of its own.
func (p *preparation) setDefaults() (episodeErr error) {
	t, external := &p.Test, p.Env.ExternalNodes
	if external != nil {
		p.Nodes = external.Nodes()
		p.info.Nodes, p.info.Layout = len(p.Nodes), harness.LayoutOf(external)
	}

	p.workloads = []string{cmp.Or(t.Workload, p.info.Workload)}
	if (t.Scripted || t.Episode != "") && t.Workload == "" {
		p.workloads = p.info.ScriptWorkloads
	}

	p.episode, episodeErr = t.useEpisode(p.faults != nil)
	if p.episode != nil && p.episode.ChecksRedundancy() { // it only reads and writes
		p.workloads = p.workloads[len(p.workloads)-1:]
	}
	p.chosenTime = t.Time
	*t = t.WithDefaults(p.info)

	p.Layout = p.info.Layout
	if external == nil {
		p.Nodes = p.Layout.NodesOr(NodeNames(max(1, t.Nodes)))
	}

	p.clientNodes = make(map[harness.NodeID]string)
	for _, n := range p.Layout.ClientNodes(p.Nodes) {
		p.clientNodes[n] = ""
		if external != nil {
			p.clientNodes[n] = external.Address(n)
		}
	}
	return episodeErr
}

// validate checks the numbers of the test, and looks up its names.
func (p *preparation) validate(ctx context.Context, episodeErr error) error {
	t, running, events := &p.Test, 0, p.info.CrashRules.Events
	if p.Env.ExternalNodes != nil {
		running, events = len(p.Nodes), nil // their logs cannot be followed
	}

	numbersErr := t.validate(p.info, running)
	workloadErr := p.findWorkload(ctx)
	scheduleErr := p.setScheduleAndLoadTime(events)

	var nemesisErr, rulesErr error
	p.nemesis, nemesisErr = t.buildNemesis(p.workload.Terms, events, p.Env.CrashPoints)
	p.monitor, rulesErr = t.monitorOptions(p.info)
	if err := errors.Join(workloadErr, episodeErr, nemesisErr, numbersErr, scheduleErr, rulesErr); err != nil {
		return err
	}
	return checkFaultRoles(p.Store, p.workload.Terms, t.Nemesis, p.faults, len(p.Nodes))
}

func (p *preparation) findWorkload(ctx context.Context) (err error) {
	for _, p.Test.Workload = range p.workloads {
		if p.workload, err = p.Store.Workload(ctx, p.Test, p.clientNodes); err == nil {
			err = p.Test.checkTrafficFlags(p.workload)
			break
		}
	}
	if err != nil || p.episode == nil {
		return err
	}
	return p.adaptToEpisode()
}

// keyIdleTimeMax is the longest [harness.Workload.KeyIdleTime] for which the default load is
// prolonged.
const keyIdleTimeMax = 5 * time.Minute

// setScheduleAndLoadTime reads the test's schedule, if it has one, and prolongs the load as far as
// the workload and the faults need.
func (p *preparation) setScheduleAndLoadTime(events map[string]string) (err error) {
	t, w := &p.Test, p.workload
	var fullTime time.Duration
	if t.RunsFaultKindsInSequence() {
		fullTime, p.loadTimeMin = t.fullAndMinLoadTimes(w.Terms, events)
	}
	if p.chosenTime == 0 {
		t.Time = max(t.Time, fullTime)
		if w.KeyIdleTime <= keyIdleTimeMax {
			t.Time = max(t.Time, 2*w.KeyIdleTime)
		}
	}

	switch {
	case p.faults != nil:
	case t.Schedule != "":
		p.faults, t.Nemesis, err = t.readSchedule(p.Nodes)
	case p.episode == nil:
		t.Nemesis = t.nemesesWithUpgrade()
		t.Time, err = extendedLoadTime(*t, p.chosenTime != 0, p.info.Name, w.Terms.TimeLimits.Notice)
		t.Time = max(t.Time, p.loadTimeMin)
	}
	return err
}

// noteLoadTime tells the user if the load is longer than chosen, or too short for the workload.
func (p *preparation) noteLoadTime() {
	load, limits := p.Test.Time, p.workload.Terms.TimeLimits
	switch {
	case p.chosenTime == 0 || load == p.chosenTime:
	case load == p.loadTimeMin:
		p.Notef("the load takes %v, not %v: shorter faults cannot show an outage (--fault-time)", load, p.chosenTime)
	default:
		p.Notef("the load takes %v, not %v: %s detects a fault after up to %v (--notice)",
			load, p.chosenTime, p.info.Name, limits.Notice)
	}

	if p.workload.KeyIdleTime > load && limits.Tombstones > 0 {
		p.Notef("in a load of %v few keys or none outlive their tombstones (%v): "+
			"shorten their lifetime in the store, or raise --time", load, limits.Tombstones)
	}
}

// construct gives a valid run its session and the options of its runner.
func (p *preparation) construct() {
	if p.Test.Scripted {
		// Preparing for a power loss takes time and privileges. A simulation offers one for free.
		p.nemesis = newOnDemandNemesis(p.Test, p.nemesis, !p.info.CanSimulate)
	}
	p.Test.Control = p.Test.Control || p.workload.Control
	p.workload.Terms.Where = p.Test.Where

	t, w, env, log := p.Test, p.workload, p.Env, &clientLog{}
	p.Session = Session{
		Store: w.Store, Workload: w.Name, Terms: w.Terms, Stderr: log, Mask: env.Secrets.Mask,
		Clients: (t.Concurrency + len(p.clientNodes) - 1) / len(p.clientNodes), Notef: p.Notef,
		ProbeCache: env.ProbeCache,
	}

	limits := w.Terms.TimeLimits
	p.Options = runner.Options{
		Suite:         t.Name,
		Seed:          t.Seed,
		Workload:      w,
		Nemesis:       p.nemesis,
		Schedule:      p.faults,
		Episode:       p.episode,
		Concurrency:   t.Concurrency,
		Time:          t.Time,
		Rate:          t.Rate,
		Mutant:        t.Mutant,
		Control:       t.Control,
		FaultsUntil:   t.FaultsUntil,
		OpsUntil:      t.OpsUntil,
		StartLimit:    limits.Startup,
		ReadyLimit:    limits.Startup,
		OpTimeout:     limits.Timeout,
		ConvergeLimit: limits.Settle,
		Recovery:      p.info.Recovery,
		Dir:           env.Results,
		Keep:          env.Keep,
		Secrets:       env.Secrets,
		Report:        p.writeReports,
		Planned:       log.captureRunDir(p.saveTestOnPlanned),
		Progress:      env.Progress,
		Journal:       env.Journal,
		Logger:        env.Logger,
	}
	if t.Scripted || t.MayHaveEffect(harness.RunsTask|harness.ChangesMembers) {
		p.Options.FaultLimit = hookAndMembershipTimeout(limits)
	}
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

// NodeNames names the nodes of a cluster that a run starts: n1, n2 and so on.
func NodeNames(n int) []harness.NodeID {
	nodes := make([]harness.NodeID, n)
	for i := range nodes {
		nodes[i] = harness.NodeID(fmt.Sprintf("n%d", i+1))
	}
	return nodes
}
