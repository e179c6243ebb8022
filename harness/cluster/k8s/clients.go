package k8s

import (
	"context"
	"fmt"
	"io"
	"net/netip"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"cartwheel/harness/cluster/docker"
	"cartwheel/harness/cluster/k8s/kube"
	"cartwheel/nemesis/inject"
)

// clientPod is the pod in which clients run. Their container may have any image, so our tools are
// in a second one. Both have the same address and the same /etc/hosts.
type clientPod struct {
	pod   string
	shell inject.Shell
}

const clientsContainer = "clients"

// createClientPod creates the client pod. The pod's name serves as a lock: it is an error if a live
// run has a pod of that name. Objects left by a dead run are removed first.
func (c *baseCluster) createClientPod(ctx context.Context, name string) error {
	o := c.opts
	pod := o.podManifest(name,
		containerSpec(clientsContainer, o.Clients, []string{kube.Program, "pod", "idle"}),
		containerSpec(toolsContainer, o.Tools, []string{"bash", "-c", idleScript}))
	c.clients = &clientPod{pod: name, shell: o.podShell(name)}
	err := o.Client.Create(ctx, kube.Pods, pod, nil)
	if !apierrors.IsAlreadyExists(err) {
		return err
	}

	other, _ := o.getPod(ctx, name) // if this fails, the first error is returned
	run := kube.Run{Name: other.Labels[kube.LabelRun]}
	if run.Name == "" {
		return err
	}
	if !docker.IsOrphaned(other.Annotations) {
		return fmt.Errorf("the run %s is attached already: wait until it ends, "+
			"or end it and run 'cartwheel clean --k8s', with --all if it ran elsewhere", run.Name)
	}
	if err := o.Client.Remove(ctx, run); err != nil {
		return err
	}
	return o.Client.Create(ctx, kube.Pods, pod, nil)
}

// AsClient starts a process in the client pod, where it can reach the nodes and is subject to
// client partitions. See [kube.Client.Exec].
func (c *baseCluster) AsClient(ctx context.Context, command ...string) (io.ReadWriteCloser, error) {
	return c.opts.Client.Exec(ctx, c.clients.pod, clientsContainer, command...)
}

// sendConnectProbe attempts a connection as a probe. The result is read from the node's packet
// counters.
func (c *clientPod) sendConnectProbe(ctx context.Context, address string) {
	_, _ = c.shell.Script(ctx, `timeout 0.2 bash -c ": >/dev/tcp/${1/://}"`, address)
}

// hostsUpdateScript changes /etc/hosts by one write in place, so that no reader finds a name
// missing. The file never gets shorter, since addresses are padded.
const hostsUpdateScript = `{ grep -v " $2\$" /etc/hosts; printf '%-15s %s\n' "$1" "$2"; } >/tmp/hosts &&
cat /tmp/hosts 1<>/etc/hosts`

// setHostsEntry maps a pod's name to its current address in the client pod's hosts file.
func (c *clientPod) setHostsEntry(ctx context.Context, pod string, at netip.Addr) error {
	_, err := c.shell.Script(ctx, hostsUpdateScript, at.String(), pod)
	return err
}
