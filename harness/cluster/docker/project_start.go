package docker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/docker/docker/api/types/container"
	"golang.org/x/sync/errgroup"

	"cartwheel/harness"
	"cartwheel/internal/ctxtime"
)

// A Condition is what a service waits for in another one before it starts.
type Condition int

// The conditions of depends_on in a compose file.
const (
	Started Condition = iota
	Healthy
	Completed
)

const (
	servicePoll    = 250 * time.Millisecond
	defaultStartup = 5 * time.Minute
	waitNoteAfter  = 10 * time.Second // then the user learns what the start waits for
)

// A member is a service that is being started. Each channel is closed when the condition with its
// index holds.
type member struct {
	*Service
	id      string
	pod     *pod   // nil unless it is a node
	host    string // a toolbox in its network namespace; empty if its ports do not matter
	reached [Completed + 1]chan struct{}
	awaited bool   // another service needs it to be healthy
	began   string // in a trial: the engine's Unix time before its first start
	seen    Observation
}

// A projectStart is one start of a project's services.
type projectStart struct {
	*plan
	trial    bool
	limit    time.Duration
	deadline time.Time
	noting   sync.Mutex
}

// A pendingError is a reason to keep waiting for a service.
type pendingError struct{ error }

func pendingf(format string, args ...any) error { return pendingError{fmt.Errorf(format, args...)} }

func (p *projectStart) notef(format string, args ...any) {
	p.noting.Lock()
	defer p.noting.Unlock()
	if project := p.opts.Project; project != nil && project.Note != nil {
		project.Note(fmt.Sprintf(format, args...))
	}
}

func (p *projectStart) overdue() bool { return time.Now().After(p.deadline) }

// startProject starts all services in the order of their dependencies. The containers of nodes have
// been created. It returns when all set-up containers have succeeded, and the nodes are healthy.
func (p *plan) startProject(ctx context.Context, pods map[harness.NodeID]*pod) error {
	project, all := p.opts.Project, map[string]*member{}
	for i := range project.Services {
		m := &member{Service: &project.Services[i]}
		if err := p.createMember(ctx, m, pods); err != nil {
			return fmt.Errorf("service %s: %w", m.Name, err)
		}
		all[m.Name] = m
	}
	for _, m := range all {
		for name, c := range m.Needs {
			all[name].awaited = all[name].awaited || c == Healthy
		}
	}
	limit := cmp.Or(project.Startup, defaultStartup)
	start := &projectStart{
		plan: p, trial: project.observed != nil, limit: limit, deadline: time.Now().Add(limit),
	}
	eg, together := errgroup.WithContext(ctx)
	for _, m := range all {
		eg.Go(func() error {
			for name, c := range m.Needs {
				select {
				case <-all[name].reached[c]:
				case <-together.Done():
					return nil // the service that it waits for has the error
				}
			}
			return wrap(start.startMember(together, m), "service %s", m.Name)
		})
	}
	if err := cmp.Or(eg.Wait(), ctx.Err()); err != nil {
		return err
	}
	finish := start.awaitHealthyNode // only now, because health may depend on the set-up
	if start.trial {
		finish = start.record
	}
	for _, s := range project.Services {
		if err := finish(ctx, all[s.Name]); err != nil {
			return fmt.Errorf("service %s: %w", s.Name, err)
		}
	}
	return nil
}

func (p *plan) createMember(ctx context.Context, m *member, pods map[harness.NodeID]*pod,
) (err error) {
	for c := range m.reached {
		m.reached[c] = make(chan struct{})
	}
	if m.pod = pods[m.Node]; m.pod != nil {
		m.id, m.host, m.pod.term = m.pod.store(), m.pod.host, m.Config.StopSignal
		return p.copyInto(ctx, m.id, m.Copies)
	}
	r, name := p.serviceConfig(m.Service), harness.NodeID(m.Name)
	switch {
	case pods[m.Joins] != nil:
		r.host.NetworkMode = container.NetworkMode("container:" + pods[m.Joins].host)
	case m.Guessed:
		m.host, err = p.startAside(ctx, name, "network", p.named(m.Service, p.toolbox("")))
		if err != nil {
			return err
		}
		r.host.NetworkMode = container.NetworkMode("container:" + m.host)
	default:
		r = p.named(m.Service, r)
	}
	if m.id, err = p.create(ctx, peer{node: name}, "service", r); err != nil {
		return err
	}
	return p.copyInto(ctx, m.id, m.Copies)
}

func (p *projectStart) startMember(ctx context.Context, m *member) (err error) {
	if p.trial && m.pod != nil {
		if m.began, err = m.pod.Shell.Run(ctx, "", "date", "+%s.%N"); err != nil {
			return err
		}
	}
	if err := p.run(ctx, m.id); err != nil {
		return err
	}
	close(m.reached[Started])
	if m.awaited {
		if err := p.awaitHealthy(ctx, m); err != nil {
			return err
		}
		close(m.reached[Healthy])
	}
	switch {
	case m.Guessed || p.trial && m.pod != nil:
		err = p.awaitRole(ctx, m)
	case m.Setup:
		err = p.watch(ctx, m, func() error {
			return pendingf("it is a set-up container, and has not exited (--without leaves it out)")
		})
	case m.pod != nil:
		err = p.watch(ctx, m, func() error { return p.listens(ctx, m) })
	}
	if err == nil {
		close(m.reached[Completed])
	}
	return err
}

// listens checks that a node has opened its port for clients.
func (p *projectStart) listens(ctx context.Context, m *member) error {
	switch open, err := p.openPorts(ctx, m); {
	case err != nil || slices.Contains(open, m.Port):
		return err
	case len(p.opts.Custom.Once) > 0: // it may need those commands first
		return p.awaitListening(ctx, m.pod)
	case p.opts.Project == nil:
		return pendingf("it does not listen on port %d, or only on a loopback address", m.Port)
	case len(open) > 0:
		return pendingf("it listens on %v, but not on port %d (--port names the port for clients, "+
			"--service the nodes, and roles in a target file the nodes that serve no clients)", open, m.Port)
	}
	return pendingf("it does not listen on port %d, or only on a loopback address (--service names "+
		"the nodes)", m.Port)
}

// watch repeats a check while it is pending, up to the deadline. It applies the restart policy, and
// also ends when a set-up container has succeeded.
func (p *projectStart) watch(ctx context.Context, m *member, check func() error) error {
	var noted sync.Once
	for began := time.Now(); ; {
		overdue, last := p.overdue(), check()
		state, err := p.cli.ContainerInspect(ctx, m.id) // an exit explains a failed check
		switch {
		case err != nil:
			return errors.Join(last, err)
		case state.State.Running && !errors.As(last, new(pendingError)):
			return last
		case state.State.Running && overdue:
			return fmt.Errorf("after %v (--startup): %w; its output:\n%s", p.limit, last,
				cmp.Or(lastOutput(ctx, p.cli, m.id), "(none)"))
		case state.State.Running:
		case state.State.ExitCode == 0 && (m.Setup || p.trial && m.pod != nil):
			m.seen = Observation{Exited: true}
			return nil
		case overdue && p.opts.Project == nil:
			return fmt.Errorf("after restarts for %v (--startup): %w", p.limit, stillRuns(ctx, p.cli, m.id))
		case overdue || !m.Restart && (m.pod == nil || !p.opts.restartsAtStart()):
			return errors.Join(stillRuns(ctx, p.cli, m.id), errors.New(
				"--service names the nodes, and --without leaves a service out"))
		default:
			last = fmt.Errorf("it has exited with status %d, and starts again", state.State.ExitCode)
			if err := p.run(ctx, m.id); err != nil {
				return errors.Join(last, err)
			}
		}
		waited := time.Since(began)
		if first, _, _ := strings.Cut(last.Error(), "\n"); waited > waitNoteAfter {
			noted.Do(func() { p.notef("waiting for %s: %s", m.Name, first) })
		}
		// Checks cost CPU time, which a slow start needs for itself.
		if !ctxtime.Sleep(ctx, min(servicePoll+waited/10, time.Second)) {
			return errors.Join(last, ctx.Err())
		}
	}
}
