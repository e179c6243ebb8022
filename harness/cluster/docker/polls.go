package docker

import (
	"context"
	"errors"
	"net/rpc"
	"time"

	"cartwheel/harness"
	"cartwheel/nemesis/inject/polls"
)

// pollTimeoutMax limits a command whose caller has no deadline.
const pollTimeoutMax = 10 * time.Minute

// A pollSidecar runs the status commands of all nodes of a cluster, see package polls. It starts
// when it is first used.
type pollSidecar struct {
	busy      chan struct{} // a lock on the fields below
	client    *polls.Client
	hasFailed bool // it did not start, or has exited
}

// Poll is Exec for a command that changes nothing. It is much cheaper in a cluster that has
// sidecars with the power of root.
func (c *thirdPartyCluster) Poll(ctx context.Context, n harness.NodeID, command []string) (string, int, error) {
	reply, err := c.pollThroughSidecar(ctx, n, command)
	if err != nil && ctx.Err() == nil { // the engine runs the command, or says why it cannot
		return c.Exec(ctx, n, command)
	}
	return string(reply.Output), reply.Status, err
}

func (c *thirdPartyCluster) pollThroughSidecar(
	ctx context.Context, n harness.NodeID, command []string,
) (polls.Reply, error) {
	r, p, err := c.cluster.pod(n)
	if err != nil || !c.hasRootSidecars(r) {
		return polls.Reply{}, errors.ErrUnsupported
	}

	store, err := r.cli.ContainerInspect(ctx, p.storeContainer())
	if err != nil {
		return polls.Reply{}, err
	}
	hasFurtherRights := store.HostConfig.Privileged || len(store.HostConfig.CapAdd)+len(store.HostConfig.GroupAdd) > 0
	if !store.State.Running || store.State.Paused || hasFurtherRights {
		return polls.Reply{}, errors.ErrUnsupported
	}

	client, err := c.polls.connect(ctx, r.factory)
	if err != nil {
		return polls.Reply{}, err
	}

	q := polls.Request{
		Command: command, Timeout: pollTimeoutMax, Container: store.ID, Init: store.State.Pid,
		User: store.Config.User, Dir: store.Config.WorkingDir,
		Env: append([]string{"HOSTNAME=" + store.Config.Hostname}, store.Config.Env...),
	}
	if deadline, ok := ctx.Deadline(); ok {
		q.Timeout = time.Until(deadline)
	}

	reply, err := client.Run(ctx, q)
	if _, isOfCommand := errors.AsType[rpc.ServerError](err); err != nil && !isOfCommand && ctx.Err() == nil {
		c.cluster.opts.Logger.Warn("sidecar for polls exited", "err", err)
		c.polls.close()
	}
	return reply, err
}

// hasRootSidecars reports whether the cluster has disk keepers or tracers. They have the power of
// root on the engine's machine, and only then do further sidecars get it to save time.
func (c *thirdPartyCluster) hasRootSidecars(r *runningCluster) bool {
	return (r.factory.usesLoopDevices || r.tracers.haveStarted()) && c.cluster.kernel().canTrace
}

// rootSidecarSpec describes a sidecar that can enter the namespaces of any container. It has the
// further capabilities too.
func (p *podFactory) rootSidecarSpec(capabilities ...string) containerSpec {
	s := p.toolboxSpec("none")
	s.host.PidMode, s.host.UsernsMode = "host", "host"
	s.host.CapAdd = append(capabilities, "SYS_PTRACE", "SYS_ADMIN")
	s.host.SecurityOpt = append(s.host.SecurityOpt, unconfined...)
	return s
}

func (s *pollSidecar) connect(ctx context.Context, p *podFactory) (*polls.Client, error) {
	if err := lock(ctx, s.busy); err != nil {
		return nil, err
	}
	defer unlock(s.busy)

	if s.hasFailed {
		return nil, rpc.ErrShutdown
	}
	if s.client != nil {
		return s.client, nil
	}

	// The commands need a container's default capabilities, and their output may have secrets.
	spec := p.rootSidecarSpec()
	spec.host.CapDrop, spec.host.SecurityOpt, spec.host.LogConfig.Type = nil, unconfined, "none"
	conn, _, err := p.startServer(ctx, "all", "polls", spec, "polls")
	if err != nil {
		s.hasFailed = ctx.Err() == nil
		return nil, err
	}

	s.client = polls.NewClient(conn)
	return s.client, nil
}

// close makes the sidecar exit. The engine runs all further commands.
func (s *pollSidecar) close() {
	s.busy <- struct{}{}
	defer unlock(s.busy)

	if s.client != nil {
		_ = s.client.Close() // it may have been lost
	}
	s.client, s.hasFailed = nil, true
}
