package suite

import (
	"context"
	"errors"
	"os/exec"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/target"
)

// target returns the target of a run on s.there, with the commands that can run for its nodes. For
// nodes without containers, the commands of flags run on this machine. Those of a file do not,
// because they were written for a container.
func (s subject) target(k Knobs) harness.Target {
	if shell, ok := s.there.(target.Shell); ok {
		s.run.Shell = shell
		if k.Ready == "" && k.Store == nil && !k.byFile() && s.store.Pods != nil {
			s.store.Ready = nil // that of a built-in store relies on how a run starts its nodes
		}
		return s.store.Target(s.run)
	}
	s.run.Shell = localShell{k.Dir}
	if k.Ready == "" {
		s.store.Ready = nil
	}
	if k.Quiescent == "" {
		s.store.Quiescent = nil
	}
	return s.store.Target(s.run)
}

// A localShell runs commands on this machine, in a folder.
type localShell struct{ dir string }

func (l localShell) Exec(ctx context.Context, _ harness.NodeID, command []string) (string, int,
	error,
) {
	c := exec.CommandContext(ctx, command[0], command[1:]...)
	c.Dir, c.WaitDelay = l.dir, time.Second // its children may hold the output open
	output, err := c.CombinedOutput()
	if ctx.Err() != nil {
		return string(output), 0, ctx.Err()
	}
	if errors.As(err, new(*exec.ExitError)) || errors.Is(err, exec.ErrWaitDelay) {
		return string(output), c.ProcessState.ExitCode(), nil
	}
	return string(output), 0, err
}
