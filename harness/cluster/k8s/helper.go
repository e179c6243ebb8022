package k8s

import (
	"context"
	_ "embed"
	"fmt"
	"io"
	"strings"
	"sync"

	corev1 "k8s.io/api/core/v1"

	"cartwheel/harness/cluster/k8s/kube"
	"cartwheel/nemesis/inject"
)

//go:embed helper.sh
var helperScript string

// A faultHelper is the pod that injects faults on one machine. An ephemeral container in the
// store's pod would not work: it cannot be removed, and a container's first process ignores SIGSTOP
// and SIGKILL from its own namespace (pid_namespaces(7)).
type faultHelper struct {
	pod   string
	shell inject.Shell

	start    sync.Once // guards what follows
	err      error
	lifeline io.Closer // when this stream closes, the helper undoes its faults and exits
}

// ensureHelperOn returns the helper of a machine, and starts it if there is none.
func (c *Attached) ensureHelperOn(ctx context.Context, machine string) (*faultHelper, error) {
	c.mu.Lock()
	h := c.helpers[machine]
	if h == nil {
		name := fmt.Sprintf("%s-helper-%d", c.opts.Run.Name, len(c.helpers)+1)
		h = &faultHelper{pod: name, shell: c.opts.podShell(name)}
		c.helpers[machine] = h
	}
	c.mu.Unlock()

	h.start.Do(func() {
		h.err = c.opts.Client.Create(ctx, kube.Pods, c.opts.helperPod(h.pod, machine), nil)
		if h.err == nil {
			_, h.err = c.opts.awaitPodRunning(ctx, h.pod)
		}
		if h.err == nil {
			h.lifeline, h.err = c.opts.Client.Exec(ctx, h.pod, toolsContainer,
				"bash", "-c", helperScript, "helper.sh", "watch")
		}
	})
	return h, h.err
}

func (o Options) helperPod(name, machine string) corev1.Pod {
	// Kubernetes expands $(NAME) in commands and variables, and turns $$ into $.
	literal := strings.NewReplacer("$", "$$").Replace
	box := containerSpec(toolsContainer, o.Tools, []string{"bash", "-c", literal(helperScript), "helper.sh", "serve"},
		"SYS_ADMIN", "SYS_PTRACE", "KILL", "NET_ADMIN", "NET_RAW")
	box.Env = []corev1.EnvVar{
		{Name: "PROCESS", Value: literal(processScript)},
		{Name: "REMOVE_RULES", Value: literal(inject.RemoveRulesScript())},
	}

	// The default SELinux and AppArmor profiles deny access to the processes of other containers.
	box.SecurityContext.SELinuxOptions = &corev1.SELinuxOptions{Type: "spc_t"}
	box.SecurityContext.AppArmorProfile = &corev1.AppArmorProfile{Type: corev1.AppArmorProfileTypeUnconfined}
	pod := o.podManifest(name, box)
	pod.Spec.NodeName, pod.Spec.HostPID = machine, true
	pod.Spec.Tolerations = []corev1.Toleration{{Operator: corev1.TolerationOpExists}}
	return pod
}

// stopAndUndoFaults tells the helper to undo its faults. It would also do so on exit, but could not
// report errors then.
func (h *faultHelper) stopAndUndoFaults(ctx context.Context) error {
	if h.lifeline == nil {
		return nil
	}
	defer h.shell.Close()
	defer func() { _ = h.lifeline.Close() }()
	if _, err := h.shell.Script(ctx, helperScript, "undo"); err != nil {
		return fmt.Errorf("the faults of %s may still be active: %w", h.pod, err)
	}
	return nil
}
