package docker

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/docker/docker/api/types/mount"

	"cartwheel/nemesis/inject"
)

// An Observation is what a container did while its project started.
type Observation struct {
	Exited  bool     // with status 0
	Overdue bool     // it was still busy at the deadline, without listening
	Ports   []int    // TCP ports on which others can reach it
	Written []string // paths that a node has created or written
}

// Observe starts [Options.Project] as a trial, and removes it. It returns what the nodes and the
// guessed services did, by name. Here a node may also exit with 0, or not listen on its port.
func Observe(ctx context.Context, o Options) (map[string]Observation, error) {
	if o.Project == nil || o.Custom == nil {
		return nil, errors.New("only a project can be observed")
	}

	trial := *o.Project
	trial.Startup = max(cmp.Or(trial.Startup, defaultStartup), 2*portsSettleTime)
	trial.observed, o.Project = map[string]Observation{}, &trial
	c, err := New(o)
	if err == nil {
		err = c.Start(ctx)
	}
	if err != nil {
		return nil, err
	}
	return trial.observed, c.Stop(ctx)
}

// portsSettleTime is how long a service may take to open a further port.
const portsSettleTime = 5 * time.Second

// awaitSteadyState waits until a service exits, listens or is idle. Until then it may be forming
// the cluster, and a load on separate nodes would blame the store.
//
// A service is idle if it runs a command such as "sleep infinity" or "tail -f". A script that still
// sleeps between its steps after the time for the start is probably an unfinished set-up, and ends
// the run. The load does not wait any longer for a service that is doing anything else by then.
func (p *projectStarter) awaitSteadyState(ctx context.Context, s *startingService) error {
	var changed time.Time
	var before processActivity
	var unfinished bool
	var does string
	err := p.pollWhilePending(ctx, s, func() error {
		open, err := p.reachablePorts(ctx, s)
		if err != nil {
			return err
		}
		if !slices.Equal(open, s.observation.Ports) {
			s.observation.Ports, changed = open, time.Now()
		}

		if does = fmt.Sprint("listens on ", open); len(open) > 0 {
			if slices.Contains(open, s.Port) || time.Since(changed) > portsSettleTime || p.isOverdue() {
				return nil
			}
			return pendingf("it %s so far", does)
		}

		// Not every engine can list processes. The service then counts as busy.
		top, _ := p.cli.ContainerTop(ctx, s.id, []string{"-e", "-o", "pid,ppid,args"})
		now := classifyProcesses(top.Processes)
		switch unfinished = unfinished || now == activityDelayed; {
		case now == activityEndless && before == activityEndless:
			does = "will not exit"
			return nil
		case p.isOverdue() && !unfinished && s.Guessed:
			s.observation.Overdue = true
			does = fmt.Sprintf("has not exited within %v (--startup)", p.limit)
			return nil
		}

		before = now
		return pendingf("it neither listens nor exits (--service names the nodes, and --without " +
			"leaves it out)")
	})
	if err == nil && !s.observation.Exited && (!p.trial || len(s.observation.Ports) == 0) {
		p.notef("%s %s, so the test does not wait for it", s.Name, does)
	}
	return err
}

// A processActivity is what the processes of a container are doing.
type processActivity int

const (
	activityBusy    processActivity = iota
	activityDelayed                 // a script sleeps, and has further steps
	activityEndless                 // they only keep the container running, or repeat something forever
)

var (
	wrapperProcess = regexp.MustCompile(`^(\S*/)?((ba|da|a|z)?sh|(docker-|dumb-)init|tini)( |$)`)
	sleepProcess   = regexp.MustCompile(`^(\S*/)?sleep `)
	idleProcess    = regexp.MustCompile(`^(\S*/)?(sleep (inf\w*|\d{4,}s?|\d+[hd])|tail .*-[fF].*|` +
		`cat|(ba|da|a|z)?sh( -[il]+)?)$`)
	endlessLoop = regexp.MustCompile(`\bwhile (true|:|sleep [\w.]+)\W+do\b`)
	loopExit    = regexp.MustCompile(`\b(break|exit|exec)\b`)
)

// classifyProcesses classifies processes, each given as its id, its parent's id and its command
// line.
func classifyProcesses(processes [][]string) processActivity {
	if len(processes) == 0 || len(processes[0]) != 3 {
		return activityBusy
	}

	var steps, loop string // of a script that ends in an endless loop
	for _, p := range processes {
		at := endlessLoop.FindStringIndex(p[2])
		if at != nil && !loopExit.MatchString(p[2][at[0]:]) {
			steps, loop = p[2][:at[0]], p[2][at[0]:]
		}
	}

	result := activityEndless
	for _, p := range processes {
		parent := slices.ContainsFunc(processes, func(c []string) bool { return c[1] == p[0] })
		sleeps := sleepProcess.MatchString(p[2])
		switch {
		case parent && wrapperProcess.MatchString(p[2]), idleProcess.MatchString(p[2]):
		case sleeps && len(processes) == 1:
		case sleeps && strings.Contains(loop, p[2]) && !strings.Contains(steps, p[2]):
		case sleeps:
			return activityDelayed
		default:
			result = activityBusy
		}
	}
	return result
}

// reachablePorts returns the TCP ports on which others can reach a service.
func (p *podFactory) reachablePorts(ctx context.Context, s *startingService) ([]int, error) {
	if s.pod != nil {
		return listOpenPorts(ctx, s.pod.Inspector)
	} else if s.host == "" {
		return nil, nil
	}

	inspector := inject.NewInspector(containerOpener(p.cli, s.host))
	defer inspector.Close()
	return listOpenPorts(ctx, inspector)
}

// recordTrialObservation stores what a trial has shown of a service.
func (p *projectStarter) recordTrialObservation(ctx context.Context, s *startingService) (err error) {
	if s.pod != nil && len(s.observation.Ports) > 0 {
		s.observation.Written, err = p.writtenFiles(ctx, s)
	}
	if s.pod != nil || s.Guessed {
		p.opts.Project.observed[s.Name] = s.observation
	}
	return wrapError(err, "list the files that it wrote")
}

// writtenFiles lists what a node has written since its start, in its container and in its volumes.
func (p *podFactory) writtenFiles(ctx context.Context, s *startingService) (names []string, err error) {
	store, err := p.cli.ContainerInspect(ctx, s.id)
	if err != nil {
		return nil, err
	}

	changes, err := p.cli.ContainerDiff(ctx, s.id)
	if err != nil {
		return nil, err
	}

	cs, skip := p.toolboxSpec("none"), map[string]bool{}
	cs.host.CapAdd, cs.host.ReadonlyRootfs = []string{"DAC_OVERRIDE"}, false
	for _, v := range store.Mounts {
		if skip[v.Destination] = true; v.Type == mount.TypeVolume {
			cs.host.Mounts = append(cs.host.Mounts,
				mount.Mount{Type: v.Type, Source: v.Name, Target: "/mnt" + v.Destination})
		}
	}

	for _, c := range s.Copies {
		skip[c.Target] = true
	}

	for _, c := range changes {
		names, skip[path.Dir(c.Path)] = append(names, c.Path), true
	}

	if len(cs.host.Mounts) > 0 {
		id, err := p.startSidecar(ctx, s.Node, "volumes", cs)
		if err != nil {
			return nil, err
		}
		found, err := execInContainer(ctx, p.cli, id, "", "find", "/mnt", "-ignore_readdir_race", "-type", "f",
			"-newermt", "@"+strings.TrimSpace(s.startedAt), "-printf", `/%P\0`)
		if err != nil {
			return nil, err
		}
		names = append(names, strings.Split(found, "\x00")...)
	}
	return slices.DeleteFunc(names, func(name string) bool { return name == "" || skip[name] }), nil
}
