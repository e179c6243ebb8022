package docker

import (
	"context"
	"errors"
	"slices"
	"strconv"

	"cartwheel/harness"
	"cartwheel/harness/runner/monitor"
)

// withWrapperRestarts adds the restarts that the engine does not see, because a script or a
// supervisor in the container makes them.
func (c *Cluster) withWrapperRestarts(s monitor.Sources) monitor.Sources {
	s.Process = func(ctx context.Context, n harness.NodeID) (monitor.Process, error) {
		r, p, err := c.pod(n)
		if err != nil {
			return monitor.Process{}, err
		}

		w, _ := p.wrapperRestarts.Load().(wrapperRestartCounter)
		err = w.poll(ctx, r, p)
		p.wrapperRestarts.Store(w)
		return monitor.Process{IDs: []string{strconv.Itoa(w.restarts)}}, err
	}
	return s
}

// A wrapperRestartCounter counts the restarts of a store within its container. A store has
// restarted if a new socket listens on its port, and a process was replaced by one with the same
// command. Either alone is not enough: stores reopen sockets, and replace workers.
type wrapperRestartCounter struct {
	restarts int

	sockets  []string          // inodes of the listening sockets that were last seen
	started  string            // the container's start time at that check
	commands map[string]string // the commands of its processes at that check, by PID; nil if not listed
	alone    string            // the id of a container that had only one process when they were last listed
}

func (w *wrapperRestartCounter) poll(ctx context.Context, r *runningCluster, p *pod) error {
	sockets, err := p.clientPortSockets(ctx)
	known := func(inode string) bool { return slices.Contains(w.sockets, inode) }
	if err == nil && len(sockets) == 0 {
		// Do not count this as a successful check: a restart may have begun at any time since a
		// socket was last seen.
		err = errors.New("nothing listens at its port")
	}
	if err != nil || slices.ContainsFunc(sockets, known) {
		return err
	}

	id := p.storeContainer()
	before, err := r.cli.ContainerInspect(ctx, id)
	if err != nil {
		return err
	}

	// Listing processes costs a third of a restart. A store that was its container's only process has
	// no wrapper after a restart of that container either.
	if id == w.alone && before.State.StartedAt != w.started {
		w.sockets, w.started, w.commands = sockets, before.State.StartedAt, nil
		return nil
	}

	top, err := r.cli.ContainerTop(ctx, id, nil)
	if err != nil {
		return err
	}

	after, err := r.cli.ContainerInspect(ctx, id)
	if err != nil || after.State.StartedAt != before.State.StartedAt {
		return err
	}

	commands, pid := map[string]string{}, slices.Index(top.Titles, "PID")
	for _, row := range top.Processes {
		if pid >= 0 && pid < len(row) {
			commands[row[pid]] = row[len(row)-1]
		}
	}

	if after.State.StartedAt == w.started && wasProcessReplaced(w.commands, commands) {
		w.restarts++
	}
	w.sockets, w.started, w.commands, w.alone = sockets, after.State.StartedAt, commands, ""
	if len(commands) == 1 {
		w.alone = id
	}
	return nil
}

// wasProcessReplaced reports whether a process has gone, and a new one has its command.
func wasProcessReplaced(before, after map[string]string) bool {
	gone := map[string]bool{}
	for pid, command := range before {
		if _, lives := after[pid]; !lives {
			gone[command] = true
		}
	}
	for pid, command := range after {
		if _, old := before[pid]; !old && gone[command] {
			return true
		}
	}
	return false
}
