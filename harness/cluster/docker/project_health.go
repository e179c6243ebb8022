package docker

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"time"
)

// The engine's defaults for a health check.
const (
	healthTimeout  = 30 * time.Second
	healthInterval = 30 * time.Second
	healthRetries  = 3
)

// healthCheckTimeMin is the least time that a health check gets, whatever its own settings or the
// deadline.
const healthCheckTimeMin = 15 * time.Second

var (
	errCheckCannotRun = errors.New("the image lacks its program")
	// How dash, ash, bash and the engine report that. "|| exit 1" hides the exit status.
	commandNotFoundPattern = regexp.MustCompile(`(?m)sh: (line )?(\d+: )?\S+: (command )?not found\r?$|` +
		`exec: \\?".*(executable file not found|no such file)`)
	firstProgram = regexp.MustCompile(`^[\w./-]+ `)
)

// runHealthCheck runs the health check of a service, if there is one.
func (p *podFactory) runHealthCheck(ctx context.Context, s *Service, id string) error {
	if s == nil || s.Config.Healthcheck == nil || len(s.Config.Healthcheck.Test) < 2 ||
		slices.Contains(p.unrunnableHealthChecks, s.Name) {
		return nil
	}

	check := s.Config.Healthcheck
	command, program := check.Test[1:], ""
	if check.Test[0] == "CMD-SHELL" {
		program = firstProgram.FindString(command[0])
		command = append([]string{"/bin/sh", "-c"}, command...)
	}
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(check.Timeout, healthTimeout))
	defer cancel()

	var output bytes.Buffer
	status, err := execStreaming(ctx, p.cli, id, "", &output, &output, command)
	if err == nil && status != 0 && output.Len() == 0 && program != "" { // it may discard errors
		_, err = execStreaming(ctx, p.cli, id,
			"", io.Discard, &output, []string{"/bin/sh", "-c", "command -v " + program + "|| " + program})
	}
	if err == nil && status != 0 {
		err = fmt.Errorf("exit status %d: %s", status, strings.TrimSpace(output.String()))
	}
	if err != nil && commandNotFoundPattern.MatchString(err.Error()) {
		err = fmt.Errorf("%w: %w", errCheckCannotRun, err)
	}
	return wrapError(err, "health check")
}

// checkHealth runs a health check, which may last only a little beyond the deadline.
func (p *projectStarter) checkHealth(ctx context.Context, s *startingService) error {
	ctx, cancel := context.WithTimeout(ctx, max(time.Until(p.deadline), healthCheckTimeMin))
	defer cancel()
	return p.runHealthCheck(ctx, s.Service, s.id)
}

// awaitHealthy waits for a health check on which another service depends.
func (p *projectStarter) awaitHealthy(ctx context.Context, s *startingService) error {
	began := time.Now()
	return p.pollWhilePending(ctx, s, func() error {
		err := wrapError(p.checkHealth(ctx, s), "another service depends on it")
		// A check may fall back to another program, and a start script may install the missing one.
		if err == nil || errors.Is(err, errCheckCannotRun) && time.Since(began) > healthCheckTimeMin &&
			(s.pod == nil || p.checkListening(ctx, s) == nil) {
			return err
		}
		return pendingError{err}
	})
}

// awaitHealthyNode waits for the health check of a node that listens. Compose starts a project even
// if such a check never passes, so its author may not know that it is broken.
func (p *projectStarter) awaitHealthyNode(ctx context.Context, s *startingService) error {
	if s.pod == nil || s.healthRequired ||
		!p.opts.Project.Layout.IsBackend(s.Node) && len(p.opts.Custom.Ready(s.Node, p.peerAddresses())) > 0 {
		return nil
	}

	began := time.Now()
	return p.pollWhilePending(ctx, s, func() error {
		switch err := p.checkHealth(ctx, s); {
		case err == nil:
			return nil
		case errors.Is(err, errCheckCannotRun):
			p.unrunnableHealthChecks = append(p.unrunnableHealthChecks, s.Name)
			p.notef("warning: %s counts as ready once it answers a read (--ready names a command): %v", s.Name, err)
			return nil
		case time.Since(began) > s.unhealthyAfter():
			return fmt.Errorf("it stays unhealthy: replace its check with --ready, or raise "+
				"start_period: %w", err)
		default:
			return pendingf("it is not healthy (--ready replaces its check): %w", err)
		}
	})
}

// unhealthyAfter is how long the engine lets a health check fail.
func (s *Service) unhealthyAfter() time.Duration {
	h := s.Config.Healthcheck
	retries := time.Duration(cmp.Or(h.Retries, healthRetries))
	return max(healthCheckTimeMin, h.StartPeriod+retries*cmp.Or(h.Interval, healthInterval))
}
