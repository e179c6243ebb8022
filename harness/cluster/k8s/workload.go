package k8s

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"

	corev1 "k8s.io/api/core/v1"

	"cartwheel/harness/cluster/k8s/kube"
)

// A Workload is a StatefulSet that a run can attach to.
type Workload struct {
	Name      string
	Pods      []string // in the order of the nodes
	Container string   // name of the store's container
	Port      int      // the store's client port

	hasPersistentVolumes bool // a new pod gets the volumes of the old one
	startsPodsInParallel bool // a new pod does not wait until others are ready
	dualStack            bool
}

// parallelPolicy is the policy of a StatefulSet whose pods do not wait for each other.
const parallelPolicy = "Parallel"

// statefulSet has the fields of apps/v1 that matter here.
type statefulSet struct {
	Spec struct {
		Replicas             int
		Ordinals             struct{ Start int }
		PodManagementPolicy  string
		Template             corev1.PodTemplateSpec
		VolumeClaimTemplates []corev1.PersistentVolumeClaim
	}
}

var referencePattern = regexp.MustCompile(`^k8s:([a-z0-9-]+)/(?:statefulsets?|sts)/([a-z0-9.-]+)$`)

// ParseReference reads k8s:NAMESPACE/statefulset/NAME.
func ParseReference(text string) (namespace, name string, err error) {
	m := referencePattern.FindStringSubmatch(text)
	if m == nil {
		return "", "", fmt.Errorf("attach to %q: write k8s:NAMESPACE/statefulset/NAME", text)
	}
	return m[1], m[2], nil
}

// Find inspects a StatefulSet, all of whose pods must be running. It changes nothing. If port is
// 0, the pods must declare exactly one port.
func Find(ctx context.Context, c *kube.Client, name string, port int) (Workload, error) {
	var set statefulSet
	if err := c.Get(ctx, kube.StatefulSets, name, &set); err != nil {
		return Workload{}, err
	}

	w, err := set.toWorkload(name, port)
	if err != nil {
		return w, fmt.Errorf("attach to %s: %w", name, err)
	}

	for _, name := range w.Pods {
		pod, err := Options{Client: c}.getPod(ctx, name)
		if err != nil {
			return w, err
		}
		if why, _ := whyNotRunning(pod); why != "" {
			return w, fmt.Errorf("pod %s does not run: %s", name, why)
		}
		w.dualStack = w.dualStack || len(pod.Status.PodIPs) > 1
	}
	return w, nil
}

// toWorkload describes the StatefulSet. The store's container is the one that declares the port, or
// else the only container.
func (s statefulSet) toWorkload(name string, port int) (Workload, error) {
	pod := s.Spec.Template.Spec
	var ports []int
	var store corev1.Container
	if len(pod.Containers) == 1 {
		store = pod.Containers[0]
	}

	for _, c := range pod.Containers {
		for _, p := range c.Ports {
			ports = append(ports, int(p.ContainerPort))
			if port == 0 || port == int(p.ContainerPort) {
				store = c
			}
		}
	}

	switch {
	case s.Spec.Replicas == 0:
		return Workload{}, errors.New("it has no pods")
	case pod.HostNetwork:
		return Workload{}, errors.New("its pods use hostNetwork, so faults would hit whole machines")
	case port == 0 && len(ports) != 1 || store.Name == "" || port < 0 || port > 65535:
		return Workload{}, fmt.Errorf("which port serves clients? Its containers declare %v: name one with --port",
			ports)
	case port == 0:
		port = ports[0]
	}

	mounted := func(claim corev1.PersistentVolumeClaim) bool {
		return slices.ContainsFunc(store.VolumeMounts, func(m corev1.VolumeMount) bool {
			return m.Name == claim.Name
		})
	}

	return Workload{
		Name:                 name,
		Pods:                 statefulSetPodNames(name, s.Spec.Ordinals.Start, s.Spec.Replicas),
		Container:            store.Name,
		Port:                 port,
		hasPersistentVolumes: slices.ContainsFunc(s.Spec.VolumeClaimTemplates, mounted),
		startsPodsInParallel: s.Spec.PodManagementPolicy == parallelPolicy,
	}, nil
}

// containerStatus returns the status of the store's container.
func (w Workload) containerStatus(pod corev1.Pod) corev1.ContainerStatus {
	for _, s := range pod.Status.ContainerStatuses {
		if s.Name == w.Container {
			return s
		}
	}
	return corev1.ContainerStatus{}
}
