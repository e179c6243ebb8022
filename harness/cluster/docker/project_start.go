package docker

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"cartwheel/harness"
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
	servicePoll   = 250 * time.Millisecond
	healthTimeout = 30 * time.Second // the engine's default
)

// A member is a service that is being started. Each channel is closed when the condition with its
// index holds.
type member struct {
	*Service
	id      string
	pod     *pod // nil unless it is a node
	reached [Completed + 1]chan struct{}
	awaited bool // another service needs it to be healthy
}

// startProject starts all services in the order of their dependencies. The containers of nodes have
// been created. It returns when all set-up containers have succeeded.
func (p *plan) startProject(ctx context.Context, pods map[harness.NodeID]*pod) (err error) {
	all := map[string]*member{}
	for i := range p.opts.Project.Services {
		m := &member{Service: &p.opts.Project.Services[i]}
		if m.pod = pods[m.Node]; m.pod != nil {
			m.id, m.pod.term = m.pod.store(), m.Config.StopSignal
		} else {
			r := p.named(m.Service, p.serviceConfig(m.Service))
			m.id, err = p.create(ctx, peer{node: harness.NodeID(m.Name)}, "service", r)
		}
		if err == nil {
			err = p.copyInto(ctx, m.id, m.Copies)
		}
		if err != nil {
			return fmt.Errorf("service %s: %w", m.Name, err)
		}
		for c := range m.reached {
			m.reached[c] = make(chan struct{})
		}
		all[m.Name] = m
	}
	for _, m := range all {
		for name, c := range m.Needs {
			all[name].awaited = all[name].awaited || c == Healthy
		}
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
			return wrap(p.startMember(together, m), "service %s", m.Name)
		})
	}
	return cmp.Or(eg.Wait(), ctx.Err())
}

func (p *plan) startMember(ctx context.Context, m *member) error {
	if err := p.run(ctx, m.id); err != nil {
		return err
	}
	close(m.reached[Started])
	if m.awaited {
		healthy := func() error { return p.healthy(ctx, m.Service, m.id) }
		if err := p.watch(ctx, m, healthy); err != nil {
			return err
		}
		close(m.reached[Healthy])
	}
	switch {
	case m.Setup:
		err := p.watch(ctx, m, func() error {
			return errors.New("it counts as a set-up container, and has not exited; if it is meant " +
				"to keep running, add \"restart: unless-stopped\" to it, or leave it out with --without")
		})
		if err == nil {
			close(m.reached[Completed])
		}
		return err
	case m.pod != nil:
		return p.watch(ctx, m, func() error { return p.awaitListening(ctx, m.pod) })
	}
	return nil
}

// watch waits until check succeeds, or a set-up container has. It applies the restart policy.
func (p *plan) watch(ctx context.Context, m *member, check func() error) error {
	var last error
	for {
		state, err := p.cli.ContainerInspect(ctx, m.id)
		switch {
		case err != nil:
			return errors.Join(last, err)
		case state.State.Running:
			if last = check(); last == nil || errors.Is(last, harness.ErrSetup) {
				return last
			}
		case m.Setup && state.State.ExitCode == 0:
			return nil
		case !m.Restart:
			return stillRuns(ctx, p.cli, m.id)
		default:
			last = stillRuns(ctx, p.cli, m.id)
			if err := p.run(ctx, m.id); err != nil {
				return errors.Join(last, err)
			}
		}
		if err := pause(ctx, servicePoll); err != nil {
			return errors.Join(last, err)
		}
	}
}

// healthy runs the health check of a service, if there is one.
func (p *plan) healthy(ctx context.Context, s *Service, id string) error {
	if s == nil || s.Config.Healthcheck == nil || len(s.Config.Healthcheck.Test) < 2 {
		return nil
	}
	check := s.Config.Healthcheck
	command := check.Test[1:]
	if check.Test[0] == "CMD-SHELL" {
		command = append([]string{"/bin/sh", "-c"}, command...)
	}
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(check.Timeout, healthTimeout))
	defer cancel()
	var output bytes.Buffer
	status, err := stream(ctx, p.cli, id, "", &output, &output, command)
	if err != nil || status == 0 {
		return wrap(err, "health check")
	}
	said := strings.TrimSpace(output.String())
	err = fmt.Errorf("health check: exit status %d: %s", status, said)
	// The engine gives the same statuses if the container ends meanwhile.
	if (status == notExecutable || status == notFound) && strings.Contains(said, "not found") {
		return fmt.Errorf("%w: %w", harness.ErrSetup, err)
	}
	return err
}
