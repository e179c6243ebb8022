package launch

import (
	"context"
	"errors"
	"os/exec"
	"sync"
	"syscall"
	"time"

	"cartwheel/harness"
	"cartwheel/harness/engine"
	"cartwheel/harness/target/thirdparty"
)

func (j Job) shell(c harness.Cluster) engine.Shell {
	if shell, ok := c.(engine.Shell); ok {
		return shell
	}
	return &localShell{dir: j.Dir}
}

// useShell gives the run its shell, and removes the store's commands that cannot run in it.
// Commands from a target file were written for a container, and a built-in store's ready command
// works only on nodes that the run started.
func (p preparedJob) useShell(shell engine.Shell) {
	p.Session.Shell = shell
	s, isThirdParty := p.Store.(thirdparty.Store)
	if !isThirdParty {
		return
	}

	j := p.job
	_, local := shell.(*localShell)
	if j.Ready == "" && (local || j.Store == nil && !j.isFileTarget() && p.store.Pods != nil) {
		s.Ready = nil
	}
	if j.Quiescent == "" && local {
		s.Quiescent = nil
	}

	switch {
	case local:
		s.Admin = thirdparty.Admin{Withheld: errors.New(
			"the harness cannot run commands on these nodes: use --attach with containers")}
	case j.hasExternalNodes() && j.Nemesis == engine.AllNemeses && len(s.Admin.Hooks) > 0:
		s.Admin.Withheld = errors.New("hooks may change data of nodes that the run did not start: name this nemesis")
	}
	p.Store = s
}

// checkRepairCanRun refuses a run whose repair command was written for a node that it cannot enter.
func (p preparedJob) checkRepairCanRun(shell engine.Shell) error {
	terms := p.Session.Terms
	if _, local := shell.(*localShell); !local || terms.Repair != harness.RepairByOperator || p.Session.ChecksClient {
		return nil
	}
	if p.Test.ReplicaRepair != "" && !p.store.RepairsByHook(thirdparty.TemplateSettings(terms)) {
		return nil
	}
	return engine.Invalidf("the repair command of %s runs inside its nodes, which this run cannot enter: "+
		"pass --replica-repair with a command for this machine, or --replica-repair never", p.store.Name)
}

// A localShell runs commands on this machine, in a folder. A command that is cut short is killed
// with its children. The children of any other command run until Close, because a repair may go on
// in the background.
type localShell struct {
	dir string

	mu         sync.Mutex
	killGroups []func()
}

func (l *localShell) Exec(ctx context.Context, _ harness.NodeID, command []string) (string, int, error) {
	c := exec.CommandContext(ctx, command[0], command[1:]...)
	c.Dir, c.WaitDelay = l.dir, time.Second // its children may hold the output open
	c.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	c.Cancel = func() error { return syscall.Kill(-c.Process.Pid, syscall.SIGKILL) }

	output, err := c.CombinedOutput()
	if c.Process != nil {
		l.watchGroup(c.Process.Pid)
	}
	if ctx.Err() != nil {
		return string(output), 0, ctx.Err()
	}
	if _, ok := errors.AsType[*exec.ExitError](err); ok || errors.Is(err, exec.ErrWaitDelay) {
		return string(output), c.ProcessState.ExitCode(), nil
	}
	return string(output), 0, err
}

// watchGroup adds a watcher to a process group that still has members. The watcher kills the group
// when its input ends, so also if the harness dies. Until then it keeps the group's ID from being
// reused.
func (l *localShell) watchGroup(id int) {
	watcher := exec.Command("/bin/sh", "-c", "read -r _; kill -s KILL 0")
	watcher.SysProcAttr = &syscall.SysProcAttr{Setpgid: true, Pgid: id}
	input, err := watcher.StdinPipe()
	if err != nil || watcher.Start() != nil { // no process can join a group that has ended
		return
	}

	l.mu.Lock()
	defer l.mu.Unlock()
	l.killGroups = append(l.killGroups, func() {
		_ = input.Close()  // nothing is buffered
		_ = watcher.Wait() // it has killed itself
	})
}

// Close kills the processes that commands have left behind.
func (l *localShell) Close() {
	l.mu.Lock()
	killGroups := l.killGroups
	l.killGroups = nil
	l.mu.Unlock()

	for _, kill := range killGroups {
		kill()
	}
}
