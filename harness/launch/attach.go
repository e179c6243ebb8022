package launch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"strconv"
	"strings"

	"cartwheel/harness"
	"cartwheel/harness/cluster/docker"
	"cartwheel/harness/cluster/fixed"
	"cartwheel/harness/cluster/ssh"
	"cartwheel/harness/engine"
	"cartwheel/harness/target"
	"cartwheel/harness/target/thirdparty"
	"cartwheel/internal/runname"
)

// attachCluster returns the externally managed nodes, or nil. It changes nothing.
func (j Job) attachCluster(ctx context.Context, s target.Store) (c harness.Cluster, err error) {
	switch {
	case j.hasExternalNodes() && j.Image != "":
		err = errors.New("--image is for nodes that the run starts: leave it out")
	case j.SSH != "" || j.SSHConfig != "":
		c, err = j.sshCluster(ctx, s.Port)
	case len(j.Attach) > 0 && j.NodesAt != "":
		err = errors.New("--attach and --nodes-at cannot be combined")
	case Simulated(j.Cluster) && (len(j.Attach) > 0 || j.NodesAt != ""):
		err = errors.New("running nodes are not simulated: leave --cluster out")
	case j.AllowDamage != "" && (len(j.Attach) == 0 || j.attachesToPods()):
		err = errors.New("--allow-damage is for Docker running containers (--attach)")
	case j.NodesAt != "" && j.Capture != "":
		err = errors.New("--capture needs containers: it cannot be combined with --nodes-at")
	case j.Pods != nil:
		return j.Pods, nil
	case j.attachesToPods():
		err = ErrNoKubernetes
	case len(j.Attach) > 0:
		c, err = docker.Attach(ctx, docker.Attachment{
			Run: runname.Unique(), At: j.Attach, Port: cmp.Or(j.Port, s.Port), Capture: j.Capture,
			Logger: j.Logger, AllowDamage: j.AllowDamage, Damage: s.Damage, Roles: s.Roles,
		})
	case j.NodesAt != "":
		c, err = parseNodeAddresses(j.NodesAt)
	default:
		return j.ExternalNodes, nil
	}
	if err != nil && !errors.Is(err, docker.ErrNoEngine) {
		err = engine.Invalidf("%w", err)
	}
	return c, err
}

// parseNodeAddresses reads "n1=HOST:PORT,n2=HOST:PORT".
func parseNodeAddresses(list string) (harness.Cluster, error) {
	at := make(map[harness.NodeID]string)
	for part := range strings.SplitSeq(list, ",") {
		name, address, ok := strings.Cut(strings.TrimSpace(part), "=")
		if !ok {
			return nil, fmt.Errorf("nodes at %q: write NAME=HOST:PORT, with commas between", part)
		}
		_, port, err := net.SplitHostPort(address)
		if err != nil {
			return nil, fmt.Errorf("nodes at %q: %w", part, err)
		}
		if n, err := strconv.Atoi(port); err != nil || n < 1 || n > 65535 {
			return nil, fmt.Errorf("nodes at %q: port %q is not a number from 1 to 65535", part, port)
		}
		if name == "" || at[harness.NodeID(name)] != "" {
			return nil, fmt.Errorf("nodes at %q: each node needs a unique name", part)
		}
		at[harness.NodeID(name)] = address
	}
	return fixed.New(at), nil
}

func (p preparedJob) runOnExternalCluster(ctx context.Context) (harness.Result, error) {
	if p.job.attachesToPods() {
		p.Options.FaultLimit = podsFaultLimit
	}
	if hosts, ok := p.Env.ExternalNodes.(*ssh.Cluster); ok {
		hosts.SetServiceCommands(p.store.Services(thirdparty.TemplateSettings(p.Session.Terms)))
	}
	return p.runOnCluster(ctx, p.Env.ExternalNodes, p.store.Prepare)
}
