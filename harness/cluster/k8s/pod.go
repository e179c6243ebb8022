package k8s

import (
	"context"
	"fmt"
	"io"
	"net/netip"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"cartwheel/harness/cluster/k8s/kube"
	"cartwheel/nemesis/inject"
)

const (
	// toolsContainer names the container of our pods in which shells run.
	toolsContainer = "tools"
	// podStartTimeout is how long a pod may take to find a machine, pull its image and start.
	podStartTimeout = 3 * time.Minute
	// idleScript is a container's first process: it reaps orphans and exits on SIGTERM.
	idleScript = `trap exit TERM; sleep infinity & wait`
)

// containerSpec describes a container that runs as root with only the given capabilities.
func containerSpec(name string, image kube.Image, command []string, rights ...corev1.Capability) corev1.Container {
	return corev1.Container{
		Name:            name,
		Image:           image.Name,
		ImagePullPolicy: image.Pull,
		Command:         command,
		SecurityContext: &corev1.SecurityContext{
			RunAsUser:    new(int64(0)),
			Capabilities: &corev1.Capabilities{Drop: []corev1.Capability{"ALL"}, Add: rights},
		},
	}
}

// podManifest describes a pod of the run.
func (o Options) podManifest(name string, containers ...corev1.Container) corev1.Pod {
	return corev1.Pod{
		ObjectMeta: o.Run.Meta(name),
		Spec: corev1.PodSpec{
			Containers:                   containers,
			RestartPolicy:                corev1.RestartPolicyNever,
			NodeSelector:                 map[string]string{corev1.LabelOSStable: "linux", corev1.LabelArchStable: o.Tools.Arch},
			AutomountServiceAccountToken: new(false),
			// A service named cartwheel would set CARTWHEEL_PORT, which is a flag of ours.
			EnableServiceLinks: new(false),
		},
	}
}

// getPod returns an empty pod if there is none of that name.
func (o Options) getPod(ctx context.Context, name string) (pod corev1.Pod, err error) {
	if err = o.Client.Get(ctx, kube.Pods, name, &pod); apierrors.IsNotFound(err) {
		err = nil
	}
	return pod, err
}

// awaitPodRunning waits until all containers of a pod of ours run, and returns its address.
func (o Options) awaitPodRunning(ctx context.Context, name string) (netip.Addr, error) {
	ctx, cancel := context.WithTimeout(ctx, podStartTimeout)
	defer cancel()

	var pod corev1.Pod
	err := kube.Await(ctx, func() (bool, error) {
		now, err := o.getPod(ctx, name)
		if err != nil {
			return false, err
		}
		pod = now
		why, final := whyNotRunning(pod)
		return why == "" || final, nil
	})

	why, _ := whyNotRunning(pod)
	switch {
	case err != nil:
		return netip.Addr{}, fmt.Errorf("wait for pod %s: %s: %w", name, why, err)
	case why != "":
		return netip.Addr{}, fmt.Errorf("pod %s does not start: %s", name, why)
	}
	return podIPv4(pod)
}

// permanentWaitReasons are the waiting reasons that do not resolve without user action
// (pkg/kubelet/images/types.go of Kubernetes).
var permanentWaitReasons = []string{"ErrImageNeverPull", "ImagePullBackOff", "InvalidImageName"}

// whyNotRunning returns why a pod is not running, or "" if it is. final means that waiting will not
// help.
func whyNotRunning(pod corev1.Pod) (why string, final bool) {
	if pod.UID == "" {
		return "it does not exist; 'kubectl get events' may tell why", false
	}

	for _, c := range pod.Status.ContainerStatuses {
		if w := c.State.Waiting; w != nil {
			return w.Reason + " " + w.Message, slices.Contains(permanentWaitReasons, w.Reason)
		}
		if t := c.State.Terminated; t != nil {
			return fmt.Sprintf("%s ended: %s %s", c.Name, t.Reason, t.Message), true
		}
	}

	if c := podCondition(pod, corev1.PodScheduled); c.Status == corev1.ConditionFalse {
		return c.Reason + " " + c.Message, false
	}
	if s := pod.Status; s.Phase != corev1.PodRunning || s.PodIP == "" {
		return string(s.Phase) + " " + s.Message, s.Phase == corev1.PodFailed
	}
	return "", false
}

func podCondition(pod corev1.Pod, kind corev1.PodConditionType) corev1.PodCondition {
	for _, c := range pod.Status.Conditions {
		if c.Type == kind {
			return c
		}
	}
	return corev1.PodCondition{}
}

func podIPv4(pod corev1.Pod) (netip.Addr, error) {
	for _, ip := range pod.Status.PodIPs {
		if a, err := netip.ParseAddr(ip.IP); err == nil && a.Is4() {
			return a, nil
		}
	}
	return netip.Addr{}, fmt.Errorf("pod %s has no IPv4 address", pod.Name)
}

// podShell returns a shell in one of our pods. before is an optional command prefix, such as
// nsenter.
func (o Options) podShell(pod string, before ...string) inject.Shell {
	return inject.NewShell(func(ctx context.Context, words ...string) (io.ReadWriteCloser, error) {
		return o.Client.Exec(ctx, pod, toolsContainer, slices.Concat(before, words)...)
	}, nil)
}

func (o Options) copyLog(ctx context.Context, pod string, part kube.LogOptions, w io.Writer) error {
	log, err := o.Client.Logs(ctx, pod, part)
	if err != nil {
		return err
	}
	defer func() { _ = log.Close() }()
	_, err = io.Copy(w, log)
	return err
}
