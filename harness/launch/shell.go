package launch

import (
	"context"
	"errors"
	"os/exec"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/engine"
	"cartwheel/harness/target"
	"cartwheel/harness/target/thirdparty"
)

func (j Job) shell(c harness.Cluster) target.Shell {
	if shell, ok := c.(target.Shell); ok {
		return shell
	}
	return localShell{j.Dir}
}

// withRunnableCommands returns the store without the commands that cannot run in this shell.
// Commands from a target file were written for a container, and a built-in store's ready command
// works only on nodes that the run started.
func (j Job) withRunnableCommands(s target.Store, shell target.Shell) target.Store {
	_, local := shell.(localShell)
	if j.Ready == "" && (local || j.Store == nil && !j.isFileTarget() && s.Pods != nil) {
		s.Ready = nil
	}
	if j.Quiescent == "" && local {
		s.Quiescent = nil
	}

	switch {
	case local:
		s.Admin = target.Admin{Withheld: errors.New(
			"the harness cannot run commands on these nodes: use --attach with containers")}
	case j.hasExternalNodes() && j.Nemesis == engine.AllNemeses && len(s.Admin.Hooks) > 0:
		s.Admin.Withheld = errors.New("hooks may change data of nodes that the run did not start: name this nemesis")
	}
	return s
}

// checkRepairCanRun refuses a run whose repair command was written for a node that it cannot enter.
func (p preparedJob) checkRepairCanRun(shell target.Shell) error {
	terms := p.Session.Terms
	if _, local := shell.(localShell); !local || terms.Repair != harness.RepairByOperator || p.Session.ChecksClient {
		return nil
	}
	if p.Test.ReplicaRepair != "" && !p.store.RepairsByHook(thirdparty.TemplateSettings(terms)) {
		return nil
	}
	return engine.Invalidf("the repair command of %s runs inside its nodes, which this run cannot enter: "+
		"pass --replica-repair with a command for this machine, or --replica-repair never", p.store.Name)
}

// A localShell runs commands on this machine, in a folder.
type localShell struct{ dir string }

func (l localShell) Exec(ctx context.Context, _ harness.NodeID, command []string) (string, int, error) {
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
