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

// A startingService is a service that is being started. Each channel is closed when the condition
// with its index holds.
type startingService struct {
	*Service
	id             string
	pod            *pod   // nil unless it is a node
	host           string // a toolbox in its network namespace; empty if its ports do not matter
	reached        [Completed + 1]chan struct{}
	healthRequired bool   // another service needs it to be healthy
	startedAt      string // in a trial: the engine's Unix time before its first start
	observation    Observation
	exits          int  // how often it has exited, and was started again
	awaitsPeers    bool // it listens, and only waits until the other nodes do
}

// A projectStarter is one start of a project's services.
type projectStarter struct {
	*podFactory
	trial    bool
	limit    time.Duration
	deadline time.Time
	noteMu   sync.Mutex
	loops    exitLoops
}

// A pendingError is a reason to keep waiting for a service.
type pendingError struct{ error }

func pendingf(format string, args ...any) error { return pendingError{fmt.Errorf(format, args...)} }

func (p *projectStarter) notef(format string, args ...any) {
	p.noteMu.Lock()
	defer p.noteMu.Unlock()
	if project := p.opts.Project; project != nil && project.Note != nil {
		project.Note(fmt.Sprintf(format, args...))
	}
}

func (p *projectStarter) isOverdue() bool { return time.Now().After(p.deadline) }

// startProject starts all services in the order of their dependencies. The containers of nodes have
// been created. It returns when all set-up containers have succeeded, and the nodes are healthy.
func (p *podFactory) startProject(ctx context.Context, pods map[harness.NodeID]*pod) error {
	project, all := p.opts.Project, map[string]*startingService{}
	for i := range project.Services {
		ss := &startingService{Service: &project.Services[i]}
		if err := p.createService(ctx, ss, pods); err != nil {
			return fmt.Errorf("service %s: %w", ss.Name, err)
		}
		all[ss.Name] = ss
	}

	for _, ss := range all {
		for name, c := range ss.Needs {
			all[name].healthRequired = all[name].healthRequired || c == Healthy
		}
	}

	limit := cmp.Or(project.Startup, defaultStartup)
	start := &projectStarter{
		podFactory: p, trial: project.observed != nil, limit: limit, deadline: time.Now().Add(limit),
	}
	eg, together := errgroup.WithContext(ctx)
	for _, ss := range all {
		eg.Go(func() error {
			for name, c := range ss.Needs {
				select {
				case <-all[name].reached[c]:
				case <-together.Done():
					return nil // the service that it waits for has the error
				}
			}
			return wrapError(start.startService(together, ss), "service %s", ss.Name)
		})
	}

	if err := cmp.Or(eg.Wait(), ctx.Err()); err != nil {
		return err
	}

	finish := start.awaitHealthyNode // only now, because health may depend on the set-up
	if start.trial {
		finish = start.recordTrialObservation
	}

	for _, s := range project.Services {
		if err := finish(ctx, all[s.Name]); err != nil {
			return fmt.Errorf("service %s: %w", s.Name, err)
		}
	}
	return nil
}

func (p *podFactory) createService(ctx context.Context, s *startingService, pods map[harness.NodeID]*pod) (err error) {
	for c := range s.reached {
		s.reached[c] = make(chan struct{})
	}
	if s.pod = pods[s.Node]; s.pod != nil {
		s.id, s.host, s.pod.stopSignal = s.pod.storeContainer(), s.pod.host, s.Config.StopSignal
		return p.copyInto(ctx, s.id, s.Copies)
	}

	cs, name := p.serviceSpec(s.Service), harness.NodeID(s.Name)
	switch {
	case pods[s.Joins] != nil:
		cs.host.NetworkMode = container.NetworkMode("container:" + pods[s.Joins].host)
	case s.Guessed:
		s.host, err = p.startSidecar(ctx, name, "network", p.withServiceNetwork(s.Service, p.toolboxSpec("")))
		if err != nil {
			return err
		}
		cs.host.NetworkMode = container.NetworkMode("container:" + s.host)
	default:
		cs = p.withServiceNetwork(s.Service, cs)
	}

	if s.id, err = p.createContainer(ctx, peer{node: name}, "service", cs); err != nil {
		return err
	}
	return p.copyInto(ctx, s.id, s.Copies)
}

func (p *projectStarter) startService(ctx context.Context, s *startingService) (err error) {
	if p.trial && s.pod != nil {
		if s.startedAt, err = s.pod.Shell.Run(ctx, "", "date", "+%s.%N"); err != nil {
			return err
		}
	}
	if err := p.startContainer(ctx, s.id); err != nil {
		return err
	}

	close(s.reached[Started])
	if s.healthRequired {
		if err := p.awaitHealthy(ctx, s); err != nil {
			return err
		}
		close(s.reached[Healthy])
	}

	switch {
	case s.Guessed || p.trial && s.pod != nil:
		err = p.awaitSteadyState(ctx, s)
	case s.Setup:
		err = p.pollWhilePending(ctx, s, func() error {
			return pendingf("it is a set-up container, and has not exited (--without leaves it out)")
		})
	case s.pod != nil:
		err = p.pollWhilePending(ctx, s, func() error { return p.checkListening(ctx, s) })
	}

	if err == nil {
		close(s.reached[Completed])
	}
	return err
}

// checkListening checks that a node has opened its port for clients.
func (p *projectStarter) checkListening(ctx context.Context, s *startingService) error {
	switch open, err := p.reachablePorts(ctx, s); {
	case err != nil || slices.Contains(open, s.Port):
		return err
	case len(p.opts.Custom.Once) > 0: // it may need those commands first
		return p.awaitListening(ctx, s.pod)
	case p.opts.Project == nil:
		return pendingf("it does not listen on port %d, or only on a loopback address", s.Port)
	case len(open) > 0:
		return pendingf("it listens on %v, but not on port %d (--port names the port for clients, "+
			"--service the nodes, and roles in a target file the nodes that serve no clients)", open, s.Port)
	}
	return pendingf("it does not listen on port %d, or only on a loopback address (--service names "+
		"the nodes)", s.Port)
}

// pollWhilePending repeats a check while it is pending, up to the deadline. It applies the restart
// policy, and also ends when a set-up container has succeeded.
func (p *projectStarter) pollWhilePending(ctx context.Context, s *startingService, check func() error) error {
	var noted sync.Once
	for began := time.Now(); ; {
		overdue, lastErr := p.isOverdue(), check()
		isHopeless := p.loops.observe(s) && p.limit <= patientStartupAbove
		state, err := p.cli.ContainerInspect(ctx, s.id) // an exit explains a failed check
		switch {
		case err != nil:
			return errors.Join(lastErr, err)
		case state.State.Running && !errors.As(lastErr, new(pendingError)):
			return lastErr
		case state.State.Running && overdue:
			return fmt.Errorf("after %v (--startup): %w; its output:\n%s",
				p.limit, lastErr, cmp.Or(lastOutput(ctx, p.cli, s.id), "(none)"))
		case state.State.Running:
		case state.State.ExitCode == 0 && (s.Setup || p.trial && s.pod != nil):
			s.observation = Observation{Exited: true}
			return nil
		case isHopeless:
			return fmt.Errorf("it has exited %d times, and no other service is still starting (--startup 10m "+
				"waits longer): %w", s.exits+1, checkStillRunning(ctx, p.cli, s.id))
		case overdue && p.opts.Project == nil:
			return fmt.Errorf("after restarts for %v (--startup): %w", p.limit, checkStillRunning(ctx, p.cli, s.id))
		case overdue || !s.Restart && (s.pod == nil || !p.opts.restartsOnStartupExit()):
			return errors.Join(checkStillRunning(ctx, p.cli, s.id),
				errors.New("--service names the nodes, and --without leaves a service out"))
		default:
			s.exits++
			lastErr = fmt.Errorf("it has exited with status %d, and starts again", state.State.ExitCode)
			if err := p.startContainer(ctx, s.id); err != nil {
				return errors.Join(lastErr, err)
			}
		}

		waited := time.Since(began)
		if first, _, _ := strings.Cut(lastErr.Error(), "\n"); waited > waitNoteAfter {
			noted.Do(func() { p.notef("waiting for %s: %s", s.Name, first) })
		}

		// Checks cost CPU time, which a slow start needs for itself.
		if !ctxtime.Sleep(ctx, min(servicePoll+waited/10, time.Second)) {
			return errors.Join(lastErr, ctx.Err())
		}
	}
}
